import { expect, test } from 'vitest';
import { parseTimeInput } from '../../source/logs/time-input.ts';

process.env.TZ = 'UTC';
const now = Date.parse('2026-11-23T21:04:11.500Z');
const iso = (typed: string) => {
  const moment = parseTimeInput(typed, now);
  return moment === null ? null : new Date(moment.ms).toISOString();
};

test('a time of day means its most recent occurrence', () => {
  expect(iso('21:04')).toBe('2026-11-23T21:04:00.000Z');
  expect(iso('21:04:11')).toBe('2026-11-23T21:04:11.000Z');
  expect(iso('9:00:00.25')).toBe('2026-11-23T09:00:00.250Z');
  expect(iso('21:05')).toBe('2026-11-22T21:05:00.000Z');
});

test('a duration counts back from now', () => {
  expect(iso('-10m')).toBe('2026-11-23T20:54:11.500Z');
  expect(iso('10m')).toBe('2026-11-23T20:54:11.500Z');
  expect(iso(' -1h30m ')).toBe('2026-11-23T19:34:11.500Z');
  expect(iso('-1d5s')).toBe('2026-11-22T21:04:06.500Z');
});

test('an ISO time uses its own zone, or local time if it has none', () => {
  expect(iso('2026-11-23T21:04:11Z')).toBe('2026-11-23T21:04:11.000Z');
  expect(iso('2026-11-23 21:04:11.123456789+01:00')).toBe('2026-11-23T20:04:11.123Z');
  expect(iso('2026-11-23T21:04+0100')).toBe('2026-11-23T20:04:00.000Z');
  expect(iso('2026-11-23')).toBe('2026-11-23T00:00:00.000Z');
});

test('fractional seconds keep nanosecond precision, like log timestamps', () => {
  expect(parseTimeInput('2026-11-23T21:04:11.123456789Z', now)?.ns).toBe(456_789);
  expect(parseTimeInput('2026-11-23T21:04:11.1234Z', now)?.ns).toBe(400_000);
  expect(parseTimeInput('9:00:00.25', now)?.ns).toBe(0);
});

test('any other input is rejected with null', () => {
  for (const typed of [
    '',
    '10',
    '10m 5s',
    '-',
    '-m',
    '24:00',
    '12:60',
    '9:5',
    'now',
    '2026-13-40',
    '2026-11-23T',
    '1',
    'Mar 3',
  ]) {
    expect([typed, parseTimeInput(typed, now)]).toEqual([typed, null]);
  }
});
