import { truncateSync } from 'node:fs';
import { expect, test } from 'vitest';
import { formatRecordedEvents } from '../../../source/commands/events/events-recorded.ts';
import { jsonEventFormat } from '../../../source/commands/events/events-text.ts';
import { eventAt, healthySnapshotAfter, recorderAt, tempRecordingPath } from '../../monitor/recordings.ts';

test('a recording’s events are printed with a warning for unreadable parts, and --since counts back from its end', async () => {
  const path = tempRecordingPath();
  const { recorder, publish } = recorderAt(path);
  publish(healthySnapshotAfter(0), eventAt(0, 'watching'));
  publish(healthySnapshotAfter(600_000), eventAt(540_000, 'redis1 killed'));
  const { bytes } = recorder;
  publish(healthySnapshotAfter(601_000));
  await recorder.stop();
  truncateSync(path, bytes + 5);

  const warnings: string[] = [];
  const eventTexts = (since?: string) =>
    formatRecordedEvents(path, { since, format: jsonEventFormat, print: (line) => warnings.push(line) }).map(
      (line) => (JSON.parse(line) as { text: string }).text,
    );
  expect(eventTexts()).toEqual(['watching', 'redis1 killed']);
  expect(warnings).toEqual([expect.stringMatching(/\b5 bytes\b/)]);
  expect(eventTexts('5m')).toEqual(['redis1 killed']);
});
