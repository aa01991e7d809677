import { beforeEach, describe, expect, test, vi } from 'vitest';
import { createAdaptivePolling, reportFingerprint } from '../../source/monitor/adaptive-polling.ts';
import { createPollScheduler } from '../../source/monitor/poll-scheduler.ts';
import { assessSnapshot } from '../../source/stack/assess.ts';
import * as h from '../helpers/snapshots.ts';

const healthyReport = assessSnapshot(h.healthySnapshot());
const degradedReport = assessSnapshot(h.withChanges(h.healthySnapshot(), h.stopped('redis2')));
const intervalMs = 1_000;

describe('adaptive polling', () => {
  test('fast polling starts when a verdict changes, and ends 2 s after the stack is healthy', () => {
    const polling = createAdaptivePolling();
    polling.onReport(healthyReport, 0);
    expect(polling.nextDelayMs(0, intervalMs)).toBe(intervalMs);
    polling.onReport(degradedReport, 1_000);
    expect(polling.nextDelayMs(1_000, intervalMs)).toBe(150);
    polling.onReport(degradedReport, 20_000);
    expect(polling.nextDelayMs(20_000, intervalMs)).toBe(150);
    polling.onReport(healthyReport, 30_000);
    expect(polling.nextDelayMs(31_900, intervalMs)).toBe(150);
    polling.onReport(healthyReport, 32_000);
    expect(polling.nextDelayMs(32_000, intervalMs)).toBe(intervalMs);
  });

  test('fast polling lasts at most a minute, even if the stack stays degraded', () => {
    const polling = createAdaptivePolling();
    polling.onReport(healthyReport, 0);
    for (let at = 1_000; at < 3_600_000; at += 1_000) polling.onReport(degradedReport, at);
    expect(polling.nextDelayMs(62_000, intervalMs)).toBe(intervalMs);
    expect(polling.nextDelayMs(3_600_000, intervalMs)).toBe(intervalMs);
  });

  test('fast polling starts again on a later event', () => {
    const polling = createAdaptivePolling();
    polling.onReport(healthyReport, 0);
    polling.onReport(degradedReport, 1_000);
    polling.onReport(degradedReport, 600_000);
    polling.startFastPolling(700_000);
    expect(polling.nextDelayMs(700_100, intervalMs)).toBe(150);
  });

  test('fast polling is limited to a tenth of the time when failures keep recurring', () => {
    const polling = createAdaptivePolling();
    let fast = 0;
    for (let at = 0; at < 4 * 3_600_000; at += 1_000) {
      if (at % 10_000 === 0) polling.startFastPolling(at);
      polling.onReport(degradedReport, at);
      if (at > 3_600_000 && polling.nextDelayMs(at, intervalMs) === 150) fast += 1_000;
    }
    expect(fast / (3 * 3_600_000)).toBeLessThan(0.12);
    expect(fast).toBeGreaterThan(0);
  });

  test('fast polling is never slower than the normal interval', () => {
    const polling = createAdaptivePolling();
    polling.startFastPolling(0);
    expect(polling.nextDelayMs(0, 100)).toBe(100);
  });
});

test('an election triggers fast polling even with the budget spent, but not repeatedly', () => {
  const polling = createAdaptivePolling();
  const isFast = (at: number): boolean => polling.nextDelayMs(at, intervalMs) < intervalMs;
  let at = 0;
  do {
    at += 1_000;
    polling.startFastPolling(at);
  } while (isFast(at));
  polling.startFastPolling(at, true);
  expect(isFast(at + 1_000)).toBe(true);
  polling.startFastPolling(at + 2_000, true);
  expect(isFast(at + 2_100)).toBe(false);
});

test('reports that differ only in metrics have the same fingerprint, but a stopped member changes it', () => {
  const later = assessSnapshot({ ...h.healthySnapshot(), at: h.now + 400 });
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
    scheduler.startFastPolling();
    expect(scheduler.isFast()).toBe(true);
    vi.advanceTimersByTime(3_000);
    expect(rounds.length).toBeGreaterThanOrEqual(19);
    expect(rounds[0]).toMatchObject({ quick: true });
    expect(Math.round((rounds[0]?.at ?? 0) - begun)).toBe(2_650);
    const full = rounds.filter(({ quick }) => !quick);
    expect(full.length).toBeGreaterThanOrEqual(2);
    expect(full.length).toBeLessThanOrEqual(4);
    scheduler.stop();
    scheduler.startFastPolling();
    vi.advanceTimersByTime(5_000);
    expect(rounds.at(-1)?.at).toBeLessThanOrEqual(begun + 5_500);
  });
});
