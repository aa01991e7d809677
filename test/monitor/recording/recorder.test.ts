import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { expect, test } from 'vitest';
import type { StackError } from '../../../source/base/errors.ts';
import { createRecorderFile } from '../../../source/monitor/recording/recorder-file.ts';
import { healthySnapshotAfter, openTestRecording, recorderAt, tempRecordingPath } from '../recordings.ts';

test('after SIGKILL, everything except the last second of the recording is readable', { timeout: 20_000 }, async () => {
  const path = tempRecordingPath();
  const child = spawn(process.execPath, [join(import.meta.dirname, '../../helpers/recorder-to-kill.ts'), path], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const ended = once(child, 'exit');
  const served: number[] = [];
  for await (const line of createInterface(child.stdout)) {
    served.push(Number(line));
    if (served.length === 40) child.kill('SIGKILL');
  }
  await ended;
  const { past } = openTestRecording(path);
  const [first = 0, last = 0] = [served[0], served.at(-1)];
  expect(last - first).toBeGreaterThan(1_500);
  expect(past.range?.from).toBe(first);
  const readable: number[] = [];
  for (let at = past.range?.from ?? null; at !== null; at = past.adjacentTime(at, 1)) readable.push(at);
  const kept = served.filter((at) => at <= last - 1_000);
  expect(kept.length).toBeGreaterThan(10);
  expect(readable.slice(0, kept.length)).toEqual(kept);
  expect(readable.map((at) => past.snapshotAt(at)?.at)).toEqual(readable);
});

test('written data is synced to disk within a second, and no sync runs without new data', async () => {
  const path = tempRecordingPath();
  const fail = (error: StackError) => expect.unreachable(error.message);
  const synced: string[] = [];
  const file = createRecorderFile(path, fail, async () => void synced.push(readFileSync(path, 'utf8')));
  file.append(Buffer.from('first'));
  await expect.poll(() => synced, { timeout: 4_000 }).toEqual(['first']);
  await file.close();
  expect(synced).toEqual(['first']);
});

test('a write backlog overflow during close is reported, and the file is closed only once', async () => {
  const closings: Promise<void>[] = [];
  const file = createRecorderFile(tempRecordingPath(), () => void closings.push(file.close()));
  file.append(Buffer.from('first'));
  closings.push(file.close());
  file.append(Buffer.alloc(17 * 2 ** 20));
  expect(closings).toHaveLength(2);
  await Promise.all(closings);
});

test.each([
  ['removed', (path: string) => rmSync(path)],
  ['moved', (path: string) => renameSync(path, `${path}.old`)],
])('a file that is %s during recording ends the recording with one error', async (_, displaceFile) => {
  const path = tempRecordingPath();
  const errors: StackError[] = [];
  const { recorder, publish } = recorderAt(path, { onEnd: (error) => void errors.push(error) });
  publish(healthySnapshotAfter(0));
  displaceFile(path);
  await expect
    .poll(() => errors, { timeout: 4_000 })
    .toMatchObject([{ code: 'precondition.recording-stopped', message: expect.stringContaining(path) }]);
  const { bytes } = recorder;
  publish(healthySnapshotAfter(1_000));
  expect(recorder.bytes).toBe(bytes);
  await recorder.stop();
  expect(errors.length).toBe(1);
});
