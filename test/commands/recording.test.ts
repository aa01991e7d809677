import { writeFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import type { CommandDependencies } from '../../source/commands/command-dependencies.ts';
import { recordCommand } from '../../source/commands/recording/record.ts';
import { parseRecordingTime } from '../../source/commands/recording/recording-at.ts';
import { printRecordedStatus } from '../../source/commands/recording/recording-status.ts';
import { assessSnapshot } from '../../source/stack/assess.ts';
import { now, stopped, withChanges } from '../helpers/snapshots.ts';
import { healthySnapshotAfter, recorderAt, tempRecordingPath } from '../monitor/recordings.ts';

const range = { from: now, to: now + 3_600_000 };
const clock = (at: number): string => new Date(at).toTimeString().slice(0, 8);

test.each([
  ['+90s', now + 90_000],
  ['+1m30s', now + 90_000],
  ['+0s', now],
  ['5m', now + 3_300_000],
  [clock(now + 61_000), now + 61_000],
  [new Date(now + 61_250).toISOString(), now + 61_250],
])('--at %s resolves to a time in the recording', (typed, at) => {
  expect(parseRecordingTime(typed, range)).toBe(at);
});

test('a time of day within the recording’s first second resolves to its start', () => {
  expect(parseRecordingTime(clock(now), { from: now + 730, to: now + 60_000 })).toBe(now + 730);
});

test.each(['', 'yesterday', '+21:10', '90', '+', '25:00'])('--at %j is rejected with the accepted formats', (typed) => {
  expect(() => parseRecordingTime(typed, range)).toThrow(
    expect.objectContaining({ code: 'usage.invalid-value', message: expect.stringMatching(/--at ".*\+90s /) }),
  );
});

test.each(['+2h', '2h', '2020-01-01'])(
  '--at %s is outside the recording, and the error shows the valid range',
  (typed) => {
    expect(() => parseRecordingTime(typed, range)).toThrow(
      expect.objectContaining({
        code: 'usage.outside-recording',
        message: expect.stringMatching(/2026-01-1\d .* to 2026-01-1\d /),
      }),
    );
  },
);

/** Records a stack that loses a member after one second. */
async function recorded() {
  const path = tempRecordingPath();
  const { recorder, publish } = recorderAt(path);
  const served = [
    healthySnapshotAfter(0),
    withChanges(healthySnapshotAfter(1_000), stopped('etcd3')),
    withChanges(healthySnapshotAfter(2_000), stopped('etcd3')),
  ];
  for (const snapshot of served) publish(snapshot);
  await recorder.stop();
  return { path, served };
}

async function printed(path: string, at?: string, json = true) {
  const texts: string[] = [];
  const write = async (more: string) => void texts.push(more);
  const warnings: string[] = [];
  const options = {
    json,
    color: false,
    width: 100,
    ascii: false,
    write,
    print: (line: string) => void warnings.push(line),
  };
  return { code: await printRecordedStatus(path, { at, wait: false }, options), text: texts.join(''), warnings };
}

test('status on a recording prints the report of that time and exits with its verdict', async () => {
  const { path, served } = await recorded();
  for (const [at, index, code] of [
    ['+0s', 0, 0],
    ['+1s', 1, 1],
    [undefined, 2, 1],
  ] as const) {
    const result = await printed(path, at);
    expect(result).toMatchObject({ code, warnings: [] });
    expect(result.text).toBe(`${JSON.stringify(assessSnapshot(served[index] ?? healthySnapshotAfter(0)), null, 2)}\n`);
  }
  expect((await printed(path, '+1s', false)).text).toMatch(/^DEGRADED /);
});

test('status for a gap in the recording warns that it shows the last earlier report', async () => {
  const path = tempRecordingPath();
  const { recorder, publish } = recorderAt(path);
  for (const ms of [0, 1_000, 8 * 3_600_000]) publish(healthySnapshotAfter(ms));
  await recorder.stop();
  const { warnings, text } = await printed(path, '+3h');
  expect(warnings).toEqual([expect.stringMatching(/:12 to .*:11\b/)]);
  expect(JSON.parse(text)).toEqual(assessSnapshot(healthySnapshotAfter(1_000)));
  expect((await printed(path, '+3s')).warnings).toEqual([]);
});

test('recording to the name demo is refused, because replay could not open it', async () => {
  const dependencies = { flags: {}, args: ['demo'], env: {} } as unknown as CommandDependencies;
  await expect(recordCommand(dependencies)).rejects.toMatchObject({
    code: 'usage.reserved-name',
    message: expect.stringContaining('./demo'),
  });
});

test('an invalid file, or --wait with --from, is reported as an error', async () => {
  const path = tempRecordingPath();
  writeFileSync(path, 'something else');
  await expect(printed(path)).rejects.toMatchObject({ code: 'precondition.not-a-recording' });
  const options = { json: true, color: false, width: 100, ascii: false, write: async () => {}, print: () => {} };
  await expect(printRecordedStatus(path, { at: undefined, wait: true }, options)).rejects.toMatchObject({
    code: 'usage.conflicting-flags',
    message: expect.stringMatching(/--wait .*--from/),
  });
});
