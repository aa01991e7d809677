import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { placeTicksBetweenPolls, shortenToTick } from '../../source/base/tick.ts';

beforeEach(() => {
  vi.useFakeTimers({ toFake: ['performance'] });
  placeTicksBetweenPolls(performance.now());
});
afterEach(() => void vi.useRealTimers());

test.each([
  { sincePollMs: 0, ms: 1_000, expected: 500 },
  { sincePollMs: 700, ms: 1_000, expected: 800 },
  { sincePollMs: 700, ms: 5_000, expected: 4_800 },
  { sincePollMs: 700, ms: 500, expected: 300 },
  { sincePollMs: 503, ms: 1_000, expected: 997 },
  { sincePollMs: 499, ms: 1_000, expected: 1_000 },
  { sincePollMs: 700, ms: 20, expected: 20 },
])('$sincePollMs ms after a poll, a delay of $ms ms becomes $expected ms', ({ sincePollMs, ms, expected }) => {
  vi.advanceTimersByTime(sincePollMs);
  expect(shortenToTick(ms)).toBe(expected);
});
