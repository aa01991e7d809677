import { beforeEach, describe, expect, test, vi } from 'vitest';
import { createAdaptivePolling, reportFingerprint } from '../../source/monitor/adaptive-polling.ts';
import { createPollScheduler } from '../../source/monitor/poll-scheduler.ts';
import { report } from '../../source/stack/assess.ts';
import * as h from '../helpers/snapshots.ts';

const healthyReport = report(h.healthySnapshot());
const degradedReport = report(h.having(h.healthySnapshot(), h.stopped('redis2')));
const intervalMs = 1_000;

describe('adaptive polling', () => {
  test('fast polling starts when a verdict changes, and ends 2 s after the stack is healthy', () => {
    const polling = createAdaptivePolling();
    polling.look(healthyReport, 0);
    expect(polling.next(0, intervalMs)).toBe(intervalMs);
    polling.look(degradedReport, 1_000);
    expect(polling.next(1_000, intervalMs)).toBe(150);
    polling.look(degradedReport, 20_000);
    expect(polling.next(20_000, intervalMs)).toBe(150);
    polling.look(healthyReport, 30_000);
    expect(polling.next(31_900, intervalMs)).toBe(150);
    polling.look(healthyReport, 32_000);
    expect(polling.next(32_000, intervalMs)).toBe(intervalMs);
  });

  test('fast polling lasts at most a minute, even if the stack stays degraded', () => {
    const polling = createAdaptivePolling();
    polling.look(healthyReport, 0);
    for (let at = 1_000; at < 3_600_000; at += 1_000) polling.look(degradedReport, at);
    expect(polling.next(62_000, intervalMs)).toBe(intervalMs);
    expect(polling.next(3_600_000, intervalMs)).toBe(intervalMs);
  });

  test('fast polling starts again on a later event', () => {
    const polling = createAdaptivePolling();
    polling.look(healthyReport, 0);
    polling.look(degradedReport, 1_000);
    polling.look(degradedReport, 600_000);
    polling.wake(700_000);
    expect(polling.next(700_100, intervalMs)).toBe(150);
  });

  test('fast polling is limited to a tenth of the time when failures keep recurring', () => {
    const polling = createAdaptivePolling();
    let fast = 0;
    for (let at = 0; at < 4 * 3_600_000; at += 1_000) {
      if (at % 10_000 === 0) polling.wake(at);
      polling.look(degradedReport, at);
      if (at > 3_600_000 && polling.next(at, intervalMs) === 150) fast += 1_000;
    }
    expect(fast / (3 * 3_600_000)).toBeLessThan(0.12);
    expect(fast).toBeGreaterThan(0);
  });

  test('fast polling is never slower than the normal interval', () => {
    const polling = createAdaptivePolling();
    polling.wake(0);
    expect(polling.next(0, 100)).toBe(100);
  });
});

test('an election triggers fast polling even with the budget spent, but not repeatedly', () => {
  const polling = createAdaptivePolling();
  const isFast = (at: number): boolean => polling.next(at, intervalMs) < intervalMs;
  let at = 0;
  do {
    at += 1_000;
    polling.wake(at);
  } while (isFast(at));
  polling.wake(at, true);
  expect(isFast(at + 1_000)).toBe(true);
  polling.wake(at + 2_000, true);
  expect(isFast(at + 2_100)).toBe(false);
});

test('reports that differ only in metrics have the same fingerprint, but a stopped member changes it', () => {
  const later = report({ ...h.healthySnapshot(), at: h.now + 400 });
  expect(reportFingerprint(later)).toBe(reportFingerprint(healthyReport));
  expect(reportFingerprint(degradedReport)).not.toBe(reportFingerprint(healthyReport));
});

describe('the poll scheduler', () => {
  beforeEach(() => {
    vi.useFakeTimers();
    return () => vi.useRealTimers();
  });

  test('quick polls are added during fast polling, while full polls keep the normal interval', () => {
    const rounds: { quick: boolean; at: number }[] = [];
    const scheduler = createPollScheduler(intervalMs, (quick) => rounds.push({ quick, at: performance.now() }));
    const begun = performance.now();
    scheduler.start();
    vi.advanceTimersByTime(2_500);
    expect(rounds.map(({ quick, at }) => [quick, Math.round(at - begun)])).toEqual([
      [false, 0],
      [false, 1_000],
      [false, 2_000],
    ]);
    rounds.length = 0;
    scheduler.wake();
    expect(scheduler.isFast()).toBe(true);
    vi.advanceTimersByTime(3_000);
    expect(rounds.length).toBeGreaterThanOrEqual(19);
    expect(rounds[0]).toMatchObject({ quick: true });
    expect(Math.round((rounds[0]?.at ?? 0) - begun)).toBe(2_650);
    const full = rounds.filter(({ quick }) => !quick);
    expect(full.length).toBeGreaterThanOrEqual(2);
    expect(full.length).toBeLessThanOrEqual(4);
    scheduler.stop();
    scheduler.wake();
    vi.advanceTimersByTime(5_000);
    expect(rounds.at(-1)?.at).toBeLessThanOrEqual(begun + 5_500);
  });
});
