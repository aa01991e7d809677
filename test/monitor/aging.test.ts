import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { emptyReading, nextStatusChangeAt } from '../../source/base/reading.ts';
import type { Monitor } from '../../source/monitor/types.ts';
import { details, fakeEngine } from '../helpers/fake-engine.ts';
import { answer, names, watch } from './redis-monitor.ts';

let monitor: Monitor;
beforeEach(() => void vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'Date', 'performance'] }));
afterEach(async () => {
  await monitor.stop();
  vi.useRealTimers();
});

const intervalMs = 10_000;

async function start(query = answer): Promise<void> {
  monitor = watch(fakeEngine(names.map((name) => details(name))), query, { intervalMs });
  monitor.start();
  await vi.advanceTimersByTimeAsync(1_000);
}

test('while every member answers, the process sleeps between polls', async () => {
  await start();
  const until = Date.now() + 3 * intervalMs;
  let wakeUps = 0;
  for (; Date.now() < until; wakeUps++) await vi.advanceTimersToNextTimerAsync();
  // These are the polls and the engine's pings. A running countdown would add 300.
  expect(wakeUps).toBeLessThan(20);
  expect(monitor.store.get()?.report.verdict.level).toBe('ok');
});

test('an answer that is overdue is published between two polls', async () => {
  let isHung = false;
  await start((name) => (isHung && name === 'redis2' ? new Promise(() => {}) : answer(name)));
  const readReading = () => monitor.store.get()?.snapshot.redis?.[1]?.reading;
  const overdueAt = nextStatusChangeAt(readReading() ?? emptyReading, Date.now(), intervalMs);
  isHung = true;

  await vi.advanceTimersByTimeAsync((overdueAt ?? 0) - Date.now() - 1);
  expect(readReading()?.status).toBe('ok');
  await vi.advanceTimersByTimeAsync(2);
  expect(readReading()?.status).toBe('stale');
});
