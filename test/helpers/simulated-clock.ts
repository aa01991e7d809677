/** Puts every kind of timer that paws-top uses on a simulated clock. */

import { AsyncLocalStorage } from 'node:async_hooks';
import { syncBuiltinESMExports } from 'node:module';
import timers from 'node:timers/promises';
import { vi } from 'vitest';
import { placeTicksBetweenPolls } from '../../source/base/tick.ts';
import { pause } from '../../source/base/wait.ts';

/** Work that takes longer than this is assumed never to end. */
const maxSimulatedMs = 3_600_000;

const simulation = new AsyncLocalStorage<true>();

/** Unit test files share a process. A poll that an earlier one has left running must not move the simulated clock. */
function installFakeTimers(now: number): void {
  const real = { setTimeout, setInterval };
  vi.useFakeTimers({
    now,
    toFake: ['setTimeout', 'clearTimeout', 'setInterval', 'clearInterval', 'Date', 'performance'],
  });
  placeTicksBetweenPolls(performance.now());
  for (const name of ['setTimeout', 'setInterval'] as const) {
    const selective = new Proxy(globalThis[name], {
      apply: (fake, _, args) => Reflect.apply(simulation.getStore() ? fake : real[name], undefined, args),
    });
    Reflect.set(globalThis, name, selective);
  }
}

async function sleep<Value>(ms = 1, value?: Value, options?: { signal?: AbortSignal | undefined }): Promise<Value> {
  await pause(ms, options?.signal);
  if (options?.signal?.aborted) throw new DOMException('The operation was aborted', 'AbortError');
  return value as Value;
}

function abortAfter(ms: number): AbortSignal {
  const controller = new AbortController();
  setTimeout(() => controller.abort(new DOMException('The operation timed out', 'TimeoutError')), ms);
  return controller.signal;
}

/** Runs `work`, and skips to the next timer whenever it waits. Real sockets and processes would therefore time out. */
export async function runOnSimulatedClock<Result>(work: () => Promise<Result>, now = Date.now()): Promise<Result> {
  installFakeTimers(now);
  // Vitest replaces only the global timers.
  const spies = [
    vi.spyOn(timers, 'setTimeout').mockImplementation(sleep),
    vi.spyOn(AbortSignal, 'timeout').mockImplementation(abortAfter),
  ];
  syncBuiltinESMExports();
  try {
    const running = simulation.run(true, work);
    await simulation.run(true, advanceUntilSettled, running);
    return await running;
  } finally {
    for (const spy of spies) spy.mockRestore();
    vi.useRealTimers();
    syncBuiltinESMExports();
  }
}

async function advanceUntilSettled(running: Promise<unknown>): Promise<void> {
  const deadline = performance.now() + maxSimulatedMs;
  let isSettled = false;
  void Promise.allSettled([running]).then(() => {
    isSettled = true;
  });
  await timers.setImmediate();
  while (!isSettled) {
    if (performance.now() > deadline) throw new Error('the work has not ended after an hour of simulated time');
    vi.advanceTimersToNextTimer();
    await timers.setImmediate();
  }
}
