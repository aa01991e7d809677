/** A Redis command fails on one key, and succeeds on others. */
import { describe, expect, test } from 'vitest';
import { saveRecovery } from '../../../source/evidence/recoveries.ts';
import { loadRecording } from './recording.ts';
import { isolateSavedState, replay } from './replay.ts';

isolateSavedState();

const recording = loadRecording('wrong-key-type');
const web = recording.containers.find(({ container }) => container.service === 'web')?.container;
const toTime = (second: number): number => recording.snapshot.at + second * 1_000;
const listSeconds = (count: number, step = 1): readonly number[] =>
  Array.from({ length: count }, (_, index) => index * step);

describe.each([
  ['WRONGTYPE', 'Operation against a key holding the wrong kind of value'],
  ['NOPERM', 'No permissions to access a key'],
])('%s', (code, message) => {
  const error = `ReplyError: ${code} ${message}`;
  const failedRequest = [error, 'POST /jobs 500'];

  /** Runs `status` at a second. LPUSH succeeds three times in each second. With each failure, web logs `lines`. */
  async function judge(
    second: number,
    failures: readonly number[],
    lines: readonly string[] = [],
    idleFrom = Infinity,
  ) {
    const cache = listSeconds(200).map((now) => {
      const failed = failures.filter((at) => at <= now).length;
      const value = {
        commands: { LPUSH: { succeeded: 3 * Math.min(now, idleFrom), failed } },
        errors: { [code]: failed },
      };
      return { at: toTime(now), value };
    });
    const log = failures.flatMap((at) => lines.map((text) => `${new Date(toTime(at)).toISOString()} ${text}`));
    const snapshot = { ...recording.snapshot, at: toTime(second) };
    const { verdict } = await replay({ ...recording, snapshot, logs: { [web?.id ?? '']: log }, readings: { cache } });
    return verdict;
  }

  test('successes turn failed requests into a note, and no longer do so once a failure has followed them', async () => {
    const failures = listSeconds(6, 30);
    const failing = { level: 'degraded', reasons: [{ code: 'containers.requests-failing', member: 'web' }] };
    const noted = { level: 'ok', reasons: [{ code: 'containers.last-failure', member: 'web' }] };
    expect(await judge(65, failures, failedRequest)).toMatchObject(failing);
    expect(await judge(80, failures, failedRequest)).toMatchObject(noted);
    expect(await judge(95, failures, failedRequest)).toMatchObject(failing);
    expect(await judge(110, failures, failedRequest)).toMatchObject(failing);
  });

  test('a repeated request that succeeds leaves no note', async () => {
    await saveRecovery(web as never, toTime(70));
    expect(await judge(80, listSeconds(3, 30), failedRequest)).toMatchObject({ level: 'ok', reasons: [] });
  });

  test('errors that no client logs are unknown while they go on', async () => {
    const failures = listSeconds(60);
    expect(await judge(30, failures)).toMatchObject({
      level: 'unknown',
      reasons: [{ code: 'containers.outcome-unknown', member: 'cache', text: expect.stringContaining(code) }],
    });
    expect((await judge(90, failures)).reasons).toEqual([]);
  });

  test('they stay unknown after they have stopped, for as long as the command does not succeed', async () => {
    await judge(30, listSeconds(60), [], 59);
    for (const second of [190, 86_400])
      expect(await judge(second, listSeconds(60), [], 59)).toMatchObject({
        level: 'unknown',
        reasons: [{ code: 'containers.outcome-unknown', isLastKnown: true }],
      });
  });

  test('errors that a client logs get no second finding', async () => {
    expect((await judge(30, listSeconds(60), [error])).reasons).toMatchObject([{ member: 'web' }]);
  });
});
