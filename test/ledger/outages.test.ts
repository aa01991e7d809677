import { expect, test } from 'vitest';
import { assessAvailability } from '../../source/ledger/outages.ts';
import type { TimedAttempt } from '../../source/model/drills/outage.ts';

const ownTrouble = { cause: 'credentials', text: 'the token has expired' } as const;

function success(at: number, more: Partial<TimedAttempt> = {}): TimedAttempt {
  return { sentAt: at, endedAt: at, outcome: 'acked', why: null, ...more };
}

const error = (at: number, more: Partial<TimedAttempt> = {}) => success(at, { outcome: 'failed', ...more });
const unanswered = (at: number) => success(at, { outcome: 'indeterminate', isUnanswered: true });
const untested = (at: number) => error(at, { ownTrouble });

/** Returns one success every 100 ms, including both ends. */
const serve = (from: number, to: number): TimedAttempt[] =>
  Array.from({ length: (to - from) / 100 + 1 }, (_, index) => success(from + 100 * index));

/** Also checks that the order of the attempts does not matter. */
function assess(attempts: readonly TimedAttempt[], to = 6_000) {
  const rules = { faultAt: 1_000, to, toleratedGapMs: 250, steadyMs: 1_000 };
  const availability = assessAvailability(attempts, rules);
  expect(assessAvailability(attempts.toReversed(), rules)).toEqual(availability);
  return availability;
}

const listSpans = (attempts: readonly TimedAttempt[], to?: number): string[] =>
  assess(attempts, to).outages.map(({ start, end, errors }) => `${start}-${end}: ${errors}`);

test('a service that always answers has no outage, and has recovered at the fault', () => {
  expect(assess(serve(0, 6_000))).toEqual({
    downtimeGaps: [expect.objectContaining({ start: 1_000, end: 1_100 })],
    outages: [],
    untested: [],
    downtimeMs: 100,
    firstSuccessAt: 1_000,
    recoveredAt: 1_000,
    ending: 'steady',
  });
});

test.each<[string, TimedAttempt[], string[]]>([
  ['a silence of the tolerated length', [...serve(0, 2_000), ...serve(2_250, 6_050)], []],
  ['a longer silence', [...serve(0, 2_000), ...serve(2_251, 6_051)], ['2000-2251: 0']],
  ['a silence that ends at the fault', [success(0), ...serve(1_000, 6_000)], []],
  ['an error before the fault', [...serve(0, 6_000), error(950, { endedAt: 990 })], []],
  ['an error at the start of the first gap', [...serve(0, 6_000), error(1_000)], ['1000-1100: 1']],
  ['an error at the end of a gap', [...serve(0, 6_000), error(2_100)], ['2000-2100: 1']],
  ['two errors', [...serve(0, 6_000), error(2_050), error(4_050)], ['2000-2100: 1', '4000-4100: 1']],
  ['the late error of an old request', [...serve(0, 6_000), error(1_750, { endedAt: 2_050 })], []],
  ['the error of a recent request', [...serve(0, 6_000), error(1_751, { endedAt: 2_050 })], ['2000-2100: 1']],
  ['an error after the last moment', [...serve(0, 6_000), error(6_000, { endedAt: 6_000 })], ['5900-6000: 1']],
  ['a silence after the last moment', [...serve(0, 6_000), success(7_000)], []],
])('the outages of %s', (_, attempts, expected) => {
  expect(listSpans(attempts)).toEqual(expected);
});

test.each<[string, TimedAttempt[], string, number | null]>([
  ['is silent for the last second', serve(0, 5_000), 'down', null],
  ['is silent for less', [...serve(0, 5_000), success(5_001)], 'unsteady', null],
  ['has answered for a second', [...serve(0, 2_000), ...serve(5_000, 6_000)], 'steady', 5_000],
  ['has answered for a second after an error', [...serve(0, 6_000), error(4_950)], 'steady', 5_000],
  ['has answered for less', [...serve(0, 2_000), ...serve(5_100, 6_000)], 'unsteady', null],
  ['has returned twice', [...serve(0, 1_000), success(2_000), success(3_000), ...serve(4_000, 6_000)], 'steady', 4_000],
  ['fails again', [...serve(0, 1_000), success(2_000), ...serve(3_000, 4_000)], 'down', null],
  ['fails a late request', [...serve(0, 6_000), error(5_500, { endedAt: 5_950 })], 'unsteady', null],
  ['is hidden by our own trouble', [...serve(0, 2_000), untested(2_100)], 'unknown', null],
  ['fails before our own trouble', [...serve(0, 2_000), error(2_100), untested(4_000)], 'unknown', null],
  ['fails after our own trouble', [...serve(0, 2_000), untested(2_100), error(4_000)], 'down', null],
  ['answers after our own trouble', [...serve(0, 2_000), untested(2_100), success(6_000)], 'steady', 1_000],
])('the ending if the service %s', (_, attempts, ending, recoveredAt) => {
  expect(assess(attempts)).toMatchObject({ ending, recoveredAt });
});

test.each([
  [900, 1_200],
  [1_000, 700],
])('two failing gaps that are %i ms apart are a downtime of %i ms', (apartMs, downtimeMs) => {
  const secondAt = 2_500 + apartMs;
  const successes = [...serve(0, 2_000), ...serve(2_500, secondAt), ...serve(secondAt + 700, 6_000)];
  expect(assess([...successes, error(2_100), error(secondAt + 100)]).downtimeMs).toBe(downtimeMs);
});

test('silences without a failed attempt do not add up', () => {
  expect(assess([...serve(0, 2_000), success(2_500), ...serve(3_200, 6_000)]).downtimeMs).toBe(700);
});

test.each<[string, number[], string[]]>([
  ['two', [2_010, 2_020], []],
  ['three of 13', [2_010, 2_020, 2_030], []],
  ['five of 15', [2_010, 2_020, 2_030, 2_040, 2_050], ['2000-2100: 1']],
  ['five of 15, long after others', [1_010, 1_020, 4_010, 4_020, 4_030, 4_040, 4_050], ['4000-4100: 1']],
  ['four of 14, long after others', [1_010, 1_020, 4_010, 4_020, 4_030, 4_040], []],
])('the outages if %s attempts in a second are unanswered', (_, times, expected) => {
  expect(listSpans([...serve(0, 6_000), ...times.map(unanswered)])).toEqual(expected);
});

test('two unanswered attempts are no outage, even among few others', () => {
  expect(listSpans([success(1_000), unanswered(1_010), unanswered(1_020), ...serve(1_100, 6_000)])).toEqual([]);
});

test('three unanswered attempts of ten are an outage, whatever our own trouble adds', () => {
  const successes = [...serve(1_000, 1_600), ...serve(1_850, 6_050)];
  const attempts = [...successes, ...[1_610, 1_620, 1_630].map(unanswered)];
  expect(listSpans(attempts)).toEqual(['1600-1850: 1']);
  expect(listSpans([...attempts, untested(1_150)])).toEqual(['1600-1850: 1']);
});

test('frequent unanswered attempts in long gaps are silences that add up', () => {
  const ignored = [1_100, 1_200, 1_300, 1_700, 1_800].map(unanswered);
  const attempts = [success(1_000), success(1_500), ...serve(2_000, 6_000), ...ignored];
  expect(listSpans(attempts)).toEqual(['1000-1500: 0', '1500-2000: 0']);
  expect(assess(attempts).downtimeMs).toBe(1_000);
});

test('unanswered attempts in a short last gap are no outage yet', () => {
  expect(listSpans([success(1_000), ...[1_010, 1_020, 1_030].map(unanswered)], 1_100)).toEqual([]);
});

/** The service answers until 2 s, and from `closing` on. */
const assessGap = (between: readonly TimedAttempt[], closing = success(4_000)) =>
  assess([...serve(0, 2_000), ...between, closing, ...serve(4_100, 6_000)]);

test('a gap that only our own trouble explains is untested, and no downtime', () => {
  expect(assessGap([untested(2_100)])).toMatchObject({
    outages: [],
    untested: [{ start: 2_000, end: 4_000, ownTrouble }],
    downtimeMs: 100,
  });
});

test.each([
  [2_250, 0],
  [2_251, 1],
])('our own trouble between 2000 and %i ms leaves %i gaps untested', (end, count) => {
  const attempts = [...serve(0, 2_000), untested(2_100), ...serve(end, end + 3_800)];
  expect(assess(attempts).untested).toHaveLength(count);
});

test.each<[string, TimedAttempt[], TimedAttempt, number, string | null]>([
  ['hides the start', [untested(2_100), error(3_000)], success(4_000), 1_000, 'credentials'],
  ['hides the end', [error(2_100), untested(3_200)], success(4_000), 1_200, 'credentials'],
  ['hides both', [untested(2_100), error(2_500), untested(3_000)], success(4_000), 500, 'credentials'],
  ['lies between two errors', [error(2_100), untested(3_000), error(3_900)], success(4_000), 2_000, null],
  ['hides a tolerated time', [error(2_100), untested(3_750)], success(4_000), 2_000, null],
  ['hides a little more', [error(2_100), untested(3_749)], success(4_000), 1_749, 'credentials'],
  ['precedes a slow answer', [untested(2_100)], success(4_000, { sentAt: 3_000 }), 1_000, 'credentials'],
  [
    'is between an error and a slow answer',
    [error(2_100), untested(2_500)],
    success(4_000, { sentAt: 3_000 }),
    2_000,
    null,
  ],
  ['precedes a prompt answer', [error(2_100), untested(2_500)], success(4_000, { sentAt: 3_750 }), 500, 'credentials'],
  ['comes with the answered attempt', [untested(3_000)], success(4_000, { sentAt: 3_000 }), 1_000, 'credentials'],
  ['begins while an attempt waits', [untested(3_500)], success(4_000, { sentAt: 3_000 }), 2_000, null],
  ['is a used-up budget', [], success(4_000, { heldBack: { start: 2_100, end: 3_990 } }), 100, 'connection-budget'],
  ['is an earlier budget', [], success(4_000, { heldBack: { start: 1_500, end: 2_000 } }), 2_000, null],
  ['is a stall of half the gap', [], success(4_000, { stalledMs: 1_000 }), 1_000, 'stall'],
  ['is a shorter stall', [], success(4_000, { stalledMs: 999 }), 2_000, null],
  [
    'is followed by a stall',
    [untested(2_100)],
    success(4_000, { sentAt: 3_000, stalledMs: 1_900 }),
    1_000,
    'credentials',
  ],
])('the lower bound of an outage if our own trouble %s', (_, between, closing, minMs, cause) => {
  const { outages, downtimeMs } = assessGap(between, closing);
  expect(outages).toMatchObject([{ start: 2_000, end: 4_000, minMs, ownTrouble: cause && { cause } }]);
  expect(downtimeMs).toBe(2_000);
});
