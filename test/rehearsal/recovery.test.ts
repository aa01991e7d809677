/** Simulated applications on a simulated clock. */
import { beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { classifyConnectionUse } from '../../source/application/connection-use.ts';
import { measureAppDowntime, startAppProbe } from '../../source/application/probe.ts';
import { pause } from '../../source/base/wait.ts';
import { confirmRecovery, startRecoveryChecks } from '../../source/rehearsal/recovery.ts';

const request = { url: 'http://app/' };
const options = { limitMs: 10_000, hasExited: () => false, signal: new AbortController().signal };
const refused = { code: 'app.wrong-status', text: 'HTTP 500' };
const timeout = { code: 'app.timeout', text: 'no answer' };

beforeEach(() => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
});

/** It has one core, and also finishes the requests that their client has given up. */
function simulateWorker(costMs: (request: number) => number) {
  let busyUntil = 0;
  let requests = 0;
  return async () => {
    busyUntil = Math.max(busyUntil, performance.now()) + costMs(requests++);
    const waitMs = busyUntil - performance.now();
    await pause(Math.min(waitMs, options.limitMs));
    return waitMs > options.limitMs ? timeout : null;
  };
}

async function probeFor(durationMs: number, costMs: (request: number) => number) {
  const injectedAt = performance.now();
  const probe = startAppProbe(request, simulateWorker(costMs));
  await vi.advanceTimersByTimeAsync(durationMs);
  probe.stop();
  return measureAppDowntime(probe, { injectedAt, writableAt: null });
}

test.each([
  [5, 300],
  [300, 100],
  [1_500, 20],
])('an application that needs %i ms gets %i checks in 30 s, and fails none', async (costMs, requests) => {
  expect(await probeFor(30_000, () => costMs)).toMatchObject({ requests, failed: 0, backMs: 0 });
});

test('the checks that queue up during a stall do not prolong it', async () => {
  const { outageMs } = await probeFor(30_000, (number) => (number === 5 ? 8_000 : 300));
  expect(outageMs).toBeGreaterThanOrEqual(8_000);
  expect(outageMs).toBeLessThan(11_000);
});

test('answers that a fault has made slow are failures, even after a slow first one', async () => {
  const result = await probeFor(30_000, (number) => (number === 0 || number > 5 ? 2_000 : 10));
  expect(result).toMatchObject({ backMs: null, code: 'app.timeout' });
});

test('a machine that becomes busy during a rehearsal causes no hang', async () => {
  const send = simulateWorker((number) => (number < 3 ? 200 : 1_500));
  const result = startRecoveryChecks([{ request, send }], options).waitForRecovery();
  await vi.advanceTimersByTimeAsync(30_000);
  expect(await result).toBeNull();
});

test.each<[string, (request: number) => boolean, object | null, number]>([
  ['works', () => false, null, 1],
  ['fails once', (number) => number === 0, null, 25],
  ['fails one request in five', (number) => number % 5 === 0, refused, 110],
])('after a cut, an application %s', async (_, fails, failure, maxRequests) => {
  let requests = 0;
  const result = confirmRecovery([{ request, send: async () => (fails(requests++) ? refused : null) }], options);
  await vi.advanceTimersByTimeAsync(30_000);
  expect(await result).toBe(failure);
  expect(requests).toBeLessThanOrEqual(maxRequests);
});

test.each([5, 900])('one unanswered request is a hang, while the others take %i ms', async (costMs) => {
  let requests = 0;
  const send = () => (requests++ === 1 ? pause(options.limitMs).then(() => timeout) : pause(costMs).then(() => null));
  const result = startRecoveryChecks([{ request, send }], options).waitForRecovery();
  await vi.advanceTimersByTimeAsync(30_000);
  expect(await result).toBe(timeout);
});

test.each([
  [9, false, 'per-request'],
  [9, true, 'mixed'],
  [1, false, 'pooled'],
])('%i connections for ten requests; another stays open: %s', (opened, hasLasting, use) => {
  expect(classifyConnectionUse({ requests: 10, opened, hasLasting })).toBe(use);
});
