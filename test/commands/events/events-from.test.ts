import { truncateSync } from 'node:fs';
import { expect, test } from 'vitest';
import { recordedLines } from '../../../source/commands/events/events-from.ts';
import { eventsJson } from '../../../source/commands/events/events-text.ts';
import { eventAt, newPath, recorderAt, seenAt } from '../../monitor/recordings.ts';

test('a recording’s events are printed with a warning for unreadable parts, and --since counts back from its end', async () => {
  const path = newPath();
  const { recorder, publish } = recorderAt(path);
  publish(seenAt(0), eventAt(0, 'watching'));
  publish(seenAt(600_000), eventAt(540_000, 'redis1 killed'));
  const { bytes } = recorder;
  publish(seenAt(601_000));
  await recorder.stop();
  truncateSync(path, bytes + 5);

  const said: string[] = [];
  const told = (since?: string) =>
    recordedLines(path, { since, format: eventsJson, say: (line) => said.push(line) }).map(
      (line) => (JSON.parse(line) as { text: string }).text,
    );
  expect(told()).toEqual(['watching', 'redis1 killed']);
  expect(said).toEqual([expect.stringMatching(/^Its last 5 bytes are left out/)]);
  expect(told('5m')).toEqual(['redis1 killed']);
});
