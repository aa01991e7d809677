import { expect, test } from 'vitest';
import { nextStatusChangeAt, readingAgeMs, toReading } from '../../source/base/reading.ts';

const answered = { value: 'leader', at: 10_000, tookMs: 3, problem: null };
const timeout = { kind: 'timeout', message: 'no answer', cause: null, tookMs: 1_000 } as const;
const refused = { ...timeout, kind: 'refused' } as const;
const at = (now: number, attempts: Parameters<typeof toReading<string>>[0] = answered, present = true) =>
  toReading(attempts, now, 1_000, present).status;

test('a reading is ok, then stale, then failed, depending on its age in poll intervals', () => {
  expect([10_000, 11_500, 11_501, 12_500, 12_501].map((now) => at(now))).toEqual([
    'ok',
    'ok',
    'stale',
    'stale',
    'failed',
  ]);
});

test('a timeout makes a reading stale immediately, and a refused connection makes it failed', () => {
  expect(at(10_100, { ...answered, problem: timeout })).toBe('stale');
  expect(at(10_100, { ...answered, problem: refused })).toBe('failed');
});

test('before the first response a reading is stale, and failed after an error', () => {
  const never = { value: null, at: null, tookMs: null, problem: null };
  expect(at(10_000, never)).toBe('stale');
  expect(at(10_000, { ...never, problem: timeout })).toBe('failed');
});

test('the reading of an absent member is absent and keeps its last value', () => {
  expect(toReading(answered, 10_000, 1_000, false)).toMatchObject({ status: 'absent', value: 'leader' });
});

test('the predicted time of the next status change is exact, and null once the reading has failed', () => {
  for (const now of [10_000, 11_000, 11_600, 12_400]) {
    const next = nextStatusChangeAt(answered, now, 1_000);
    expect(next).not.toBeNull();
    expect(at(next ?? 0)).not.toBe(at(now));
    expect(at((next ?? 0) - 1)).toBe(at(now));
  }
  expect(nextStatusChangeAt(answered, 12_501, 1_000)).toBeNull();
});

test('a clock that went backwards gives no negative age', () => {
  expect(readingAgeMs(toReading(answered, 9_000, 1_000, true), 9_000)).toBe(0);
});
