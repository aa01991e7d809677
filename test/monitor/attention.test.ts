import { beforeEach, describe, expect, test, vi } from 'vitest';
import { createAttention, shapeOf } from '../../source/monitor/attention.ts';
import { createRhythm } from '../../source/monitor/rhythm.ts';
import { report } from '../../source/stack/assess.ts';
import * as h from '../helpers/snapshots.ts';

const well = report(h.healthySnapshot());
const ailing = report(h.having(h.healthySnapshot(), h.stopped('redis2')));
const usual = 1_000;

describe('attention', () => {
  test('fast polling starts when a verdict changes, and ends 2 s after the stack is healthy', () => {
    const attention = createAttention();
    attention.look(well, 0);
    expect(attention.next(0, usual)).toBe(usual);
    attention.look(ailing, 1_000);
    expect(attention.next(1_000, usual)).toBe(150);
    attention.look(ailing, 20_000);
    expect(attention.next(20_000, usual)).toBe(150);
    attention.look(well, 30_000);
    expect(attention.next(31_900, usual)).toBe(150);
    attention.look(well, 32_000);
    expect(attention.next(32_000, usual)).toBe(usual);
  });

  test('fast polling lasts at most a minute, even if the stack stays degraded', () => {
    const attention = createAttention();
    attention.look(well, 0);
    for (let at = 1_000; at < 3_600_000; at += 1_000) attention.look(ailing, at);
    expect(attention.next(62_000, usual)).toBe(usual);
    expect(attention.next(3_600_000, usual)).toBe(usual);
  });

  test('fast polling starts again on a later event', () => {
    const attention = createAttention();
    attention.look(well, 0);
    attention.look(ailing, 1_000);
    attention.look(ailing, 600_000);
    attention.wake(700_000);
    expect(attention.next(700_100, usual)).toBe(150);
  });

  test('fast polling is limited to a tenth of the time when failures keep recurring', () => {
    const attention = createAttention();
    let fast = 0;
    for (let at = 0; at < 4 * 3_600_000; at += 1_000) {
      if (at % 10_000 === 0) attention.wake(at);
      attention.look(ailing, at);
      if (at > 3_600_000 && attention.next(at, usual) === 150) fast += 1_000;
    }
    expect(fast / (3 * 3_600_000)).toBeLessThan(0.12);
    expect(fast).toBeGreaterThan(0);
  });

  test('fast polling is never slower than the normal interval', () => {
    const attention = createAttention();
    attention.wake(0);
    expect(attention.next(0, 100)).toBe(100);
  });
});

test('an election triggers fast polling even with the budget spent, but not repeatedly', () => {
  const attention = createAttention();
  const isClose = (at: number): boolean => attention.next(at, usual) < usual;
  let at = 0;
  do {
    at += 1_000;
    attention.wake(at);
  } while (isClose(at));
  attention.wake(at, true);
  expect(isClose(at + 1_000)).toBe(true);
  attention.wake(at + 2_000, true);
  expect(isClose(at + 2_100)).toBe(false);
});

test('reports that differ only in metrics have the same fingerprint, but a stopped member changes it', () => {
  const later = report({ ...h.healthySnapshot(), at: h.now + 400 });
  expect(shapeOf(later)).toBe(shapeOf(well));
  expect(shapeOf(ailing)).not.toBe(shapeOf(well));
});

describe('rounds', () => {
  beforeEach(() => {
    vi.useFakeTimers();
    return () => vi.useRealTimers();
  });

  test('quick polls are added during fast polling, while full polls keep the normal interval', () => {
    const rounds: { quick: boolean; at: number }[] = [];
    const rhythm = createRhythm(usual, (quick) => rounds.push({ quick, at: performance.now() }));
    const begun = performance.now();
    rhythm.start();
    vi.advanceTimersByTime(2_500);
    expect(rounds.map(({ quick, at }) => [quick, Math.round(at - begun)])).toEqual([
      [false, 0],
      [false, 1_000],
      [false, 2_000],
    ]);
    rounds.length = 0;
    rhythm.wake();
    expect(rhythm.isFast()).toBe(true);
    vi.advanceTimersByTime(3_000);
    expect(rounds.length).toBeGreaterThanOrEqual(19);
    expect(rounds[0]).toMatchObject({ quick: true });
    expect(Math.round((rounds[0]?.at ?? 0) - begun)).toBe(2_650);
    const full = rounds.filter(({ quick }) => !quick);
    expect(full.length).toBeGreaterThanOrEqual(2);
    expect(full.length).toBeLessThanOrEqual(4);
    rhythm.stop();
    rhythm.wake();
    vi.advanceTimersByTime(5_000);
    expect(rounds.at(-1)?.at).toBeLessThanOrEqual(begun + 5_500);
  });
});
