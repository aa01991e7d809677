import { expect, test, vi } from 'vitest';
import { StackError } from '../../source/base/errors.ts';
import { pause, pollUntil, repeatUntil, waitUntil, withTimeout } from '../../source/base/wait.ts';

const never = new Promise<never>(() => {});
const quickly = { intervalMs: 1, timeoutMs: 20 };

test('a pause ends when its signal aborts, also if it was aborted before', async () => {
  const stop = new AbortController();
  const paused = pause(3_600_000, stop.signal);
  stop.abort();
  await expect(Promise.all([paused, pause(3_600_000, stop.signal)])).resolves.toHaveLength(2);
});

test('a timeout gives the result of the work, or else what its handler returns or throws', async () => {
  const failure = new Error('late');
  const fail = () => {
    throw failure;
  };
  expect(await withTimeout(Promise.resolve(1), 3_600_000, fail)).toBe(1);
  expect(await withTimeout(never, 1, () => null)).toBeNull();
  await expect(withTimeout(never, 1, fail)).rejects.toBe(failure);
});

test('work gets a signal that aborts when it is late or has failed, but not when it has succeeded', async () => {
  const signals: AbortSignal[] = [];
  const run = (outcome: Promise<number>, ms: number) => {
    const work = (signal: AbortSignal): Promise<number> => {
      signals.push(signal);
      return outcome;
    };
    return withTimeout(work, ms, () => 'late').catch(() => 'failed');
  };

  expect(await run(never, 1)).toBe('late');
  expect(await run(Promise.reject(new Error('reset')), 3_600_000)).toBe('failed');
  expect(await run(Promise.resolve(1), 3_600_000)).toBe(1);
  expect(signals.map(({ aborted }) => aborted)).toEqual([true, true, false]);
});

test('a condition is checked at least once, and not after an abort', async () => {
  expect(await waitUntil(() => true, { ...quickly, timeoutMs: 0 })).toBe(true);
  expect(await waitUntil(() => false, quickly)).toBe(false);
  expect(await waitUntil(() => true, { ...quickly, signal: AbortSignal.abort() })).toBe(false);
});

test('repeating returns the result that is accepted, or the last one on timeout or abort', async () => {
  let count = 0;
  const next = (): number => ++count;
  const intervalMs = vi.fn((_pauses: number) => 1);
  expect(await repeatUntil(next, (result) => result === 3, { intervalMs, timeoutMs: 3_600_000 })).toBe(3);
  expect(intervalMs.mock.calls).toEqual([[0], [1]]);
  expect(await repeatUntil(next, () => false, { intervalMs, timeoutMs: 0 })).toBe(4);
  expect(await repeatUntil(next, () => false, { intervalMs, timeoutMs: 3_600_000, signal: AbortSignal.abort() })).toBe(
    5,
  );
});

test('polling retries after an unreachable member and names the last error on timeout', async () => {
  const cause = new StackError('refused', 'no connection');
  const polling = pollUntil(() => Promise.reject(cause), { ...quickly, what: 'it answers' });
  await expect(polling).rejects.toMatchObject({ code: 'timeout.condition', cause });
});

test.each([new StackError('rejected', 'no'), new TypeError('our own mistake')])(
  'polling stops at %s',
  async (error) => {
    await expect(pollUntil(() => Promise.reject(error), { ...quickly, what: 'it answers' })).rejects.toBe(error);
  },
);
