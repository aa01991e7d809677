import { setTimeout as sleep } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { pause, waitUntil, whenAborted, withTimeout } from '../../source/base/wait.ts';
import { runOnSimulatedClock } from './simulated-clock.ts';

test.each<[string, (ms: number) => Promise<unknown>]>([
  ['pause', pause],
  ['withTimeout', (ms) => withTimeout(new Promise(() => {}), ms, () => null)],
  ["Node's promise of a timeout", (ms) => sleep(ms)],
  ['AbortSignal.timeout', (ms) => whenAborted(AbortSignal.timeout(ms))],
])('%s follows the simulated clock, and the real one afterwards', async (_, wait) => {
  const elapsedMs = await runOnSimulatedClock(async () => {
    const startedAt = Date.now();
    await wait(60_000);
    return Date.now() - startedAt;
  });
  expect(elapsedMs).toBe(60_000);
  await wait(1);
});

test('a poll that began earlier does not move the simulated clock', async () => {
  let polls = 0;
  const polling = waitUntil(() => ++polls === 5, { intervalMs: 1, timeoutMs: Number.POSITIVE_INFINITY });
  expect(await runOnSimulatedClock(() => polling.then(() => Date.now()), 0)).toBe(0);
});
