/** What a tally says about availability, beyond its downtime and its counts. */
import { expect, test } from 'vitest';
import { buildWriteHistogram, chooseOutageRules, markLostWrites, tallyWrites } from '../../source/ledger/tally.ts';
import type { WriteAttempt } from '../../source/model/drills/ledger.ts';

type History = Parameters<typeof tallyWrites>[0];

const ownTrouble = { cause: 'credentials', text: 'the token has expired' } as const;

function ack(at: number, more: Partial<WriteAttempt> = {}): WriteAttempt {
  const id = `${more.member ?? 'a'}${at}`;
  return { id, member: 'a', sentAt: at, endedAt: at, outcome: 'acked', isToOldPrimary: false, why: null, ...more };
}

const fail = (at: number, more: Partial<WriteAttempt> = {}) =>
  ack(at, { id: `failed${at}`, outcome: 'failed', ...more });

/** Returns one acknowledgement every 50 ms, including both ends. */
const serve = (from: number, to: number, member = 'a'): WriteAttempt[] =>
  Array.from({ length: (to - from) / 50 + 1 }, (_, index) => ack(from + 50 * index, { member }));

/** The fault comes at 1 s. The final read finds the acknowledged writes of `kept`, and none of `lost`. */
function tally(kept: readonly WriteAttempt[], more: Partial<History> = {}, lost: readonly WriteAttempt[] = []) {
  const read = new Set(kept.filter(({ outcome }) => outcome === 'acked').map(({ id }) => id));
  return tallyWrites({ attempts: [...kept, ...lost], read, injectedAt: 1_000, from: 0, to: 9_000, ...more });
}

const failover = [...serve(0, 1_000), ...serve(3_000, 9_000, 'b')];

test('a failover has one outage, whose times count from the fault', () => {
  expect(tally(failover).availability).toEqual({
    outages: [{ startMs: 0, durationMs: 2_000, unavailableMs: 2_000, isOngoing: false, errors: 0, why: null }],
    unavailableMs: 2_000,
    lostSpanMs: 0,
    recoveredMs: 2_000,
    ending: 'steady',
  });
  expect(tally(serve(0, 1_000), { read: null }).availability).toMatchObject({ lostSpanMs: null, recoveredMs: null });
});

test('a read that proves nothing leaves the loss unknown, but not the downtime', () => {
  const lossUnknown = { cause: 'removed', text: 'the keys were evicted' } as const;
  for (const read of [new Set<string>(), null]) {
    const expected = { outageMs: 2_000, lost: [], writes: { lost: null, lossUnknown } };
    expect(tally(failover, { read, lossUnknown })).toMatchObject(expected);
  }
});

test('the span of lost writes is the longest series of one member', () => {
  const kept = [ack(0), ack(1_500), ...serve(2_000, 9_000, 'b')];
  const lost = [ack(2_320), ack(1_100), ack(1_200), ack(1_600), ack(1_700)];
  const { availability, lost: found } = tally(kept, {}, lost);
  expect(availability.lostSpanMs).toBe(720);
  expect(availability.outages.map(({ unavailableMs }) => unavailableMs)).toEqual([1_100, 300]);
  expect(found.map(({ ackedAt }) => ackedAt)).toEqual([1_100, 1_200, 1_600, 1_700, 2_320]);
});

test('at most 100 outages are reported, but all are kept', () => {
  const sparse = Array.from({ length: 102 }, (_, index) => ack(1_000 + 300 * index));
  const { outages, availability } = tally(sparse, { to: 31_300 });
  expect([outages.length, availability.outages.length]).toEqual([101, 100]);
});

test.each<[string, WriteAttempt[], Partial<History>, number]>([
  ['the rate', [], { perSecond: 10 }, 500],
  ['the usual gap', [ack(600), ack(0), ack(200), ack(400)], {}, 1_000],
  ['a single gap', [ack(100), ack(400)], {}, 1_500],
  ['acknowledgements alone', [ack(0), fail(100), fail(200), ack(300)], {}, 1_500],
  ['the time before the fault', [ack(0), ack(100), ack(1_000), ack(5_000)], {}, 500],
  ["the lower minimum of a user's fault", [], { perSecond: 1_000, isUserFault: true }, 30],
])('the tolerated gap follows %s', (_, attempts, more, toleratedGapMs) => {
  expect(chooseOutageRules(attempts, { injectedAt: 1_000, from: 0, to: 9_000, ...more })).toMatchObject({
    toleratedGapMs,
  });
});

test.each<[string, WriteAttempt, Partial<History>, number]>([
  ['the only writer', fail(5_010, { member: 'b' }), {}, 1],
  ['one of several writers', fail(5_010, { member: 'b' }), { isMultiWriter: true }, 0],
  ['the old primary', fail(5_010, { isToOldPrimary: true }), {}, 0],
  ['a member that was overtaken meanwhile', fail(3_000, { endedAt: 3_010 }), {}, 0],
  ['a member that was overtaken at that moment', fail(2_990, { endedAt: 3_000 }), {}, 0],
  ['a member that was overtaken before', fail(3_001, { endedAt: 3_010 }), {}, 1],
  ['a member that is overtaken later', fail(2_000), {}, 1],
  ['the successor itself', fail(2_990, { member: 'b', endedAt: 3_010 }), {}, 1],
])('an error of %s', (_, failure, more, count) => {
  const { outages } = tally([...failover, failure], more);
  expect(outages.reduce((sum, { errors }) => sum + errors, 0)).toBe(count);
});

test("one writer's frequent errors are no outage while the others acknowledge", () => {
  const failures = serve(0, 9_000).map(({ sentAt }) => fail(sentAt + 10, { member: 'b' }));
  expect(tally([...serve(0, 9_000), ...failures], { isMultiWriter: true }).outages).toEqual([]);
});

test('our own trouble is no attempt, and is named before a stall', () => {
  const untested = [fail(1_050, { ownTrouble }), fail(4_050, { ownTrouble })];
  const successes = [...serve(0, 1_000), ...serve(2_000, 4_000), ...serve(4_500, 6_000), ...serve(7_050, 9_000)];
  const { writes, availability, outageMs } = tally([...successes, ...untested, ack(7_000, { stalledMs: 900 })]);
  expect(writes.failed).toBe(0);
  expect(outageMs).toBe(1_000);
  expect(availability.ownTrouble).toEqual({ ...ownTrouble, minOutageMs: 100, untestedMs: 1_500 });
  expect(availability.outages).toMatchObject([{ durationMs: 1_000, minMs: 100 }]);
});

test('a later stall does not replace the cause that blurred an outage', () => {
  const blurred = [fail(1_050), fail(1_500, { ownTrouble }), ...serve(3_000, 6_000)];
  const stalled = [ack(7_000, { stalledMs: 900 }), ...serve(7_050, 9_000)];
  expect(tally([...serve(0, 1_000), ...blurred, ...stalled]).availability.ownTrouble?.cause).toBe('credentials');
});

const recovery = [...serve(0, 1_000), ...serve(5_000, 7_000)];

test.each<[string, WriteAttempt[], boolean]>([
  ['never resume', serve(0, 1_000), false],
  ['resume for good', failover, false],
  ['resume, and stop again', recovery, true],
  ['stop with an error just before the end', [...serve(0, 1_000), ...serve(2_000, 8_900), fail(8_950)], true],
  ['stall for a second at the end', [...recovery, ...serve(7_050, 8_000)], false],
  ['are hidden by our own trouble at the end', [...recovery, fail(7_050), fail(8_000, { ownTrouble })], false],
  ['fail once in the last second', [...failover, fail(8_060, { member: 'b' })], true],
  ['fail once before the last second', [...failover, fail(8_010, { member: 'b' })], false],
  ['fail only in the last second', [...serve(0, 9_000), fail(8_510)], false],
  ['resume after a stall, and fail at the end', [...serve(0, 1_000), ...serve(1_500, 8_900), fail(8_950)], true],
  ['fail for the first time at the end', [...serve(0, 8_900), fail(8_950)], false],
])('whether it is a relapse if writes %s', (_, attempts, hasRelapsed) => {
  expect(tally(attempts).hasRelapsed).toBe(hasRelapsed);
});

test.each<[string, WriteAttempt[], Partial<History>, number | null]>([
  ['a second, final outage', recovery, {}, null],
  ['a short, final outage', serve(0, 8_500), {}, null],
  ['a stall 5 s after the fault', [...serve(0, 6_000), ...serve(7_000, 9_000)], {}, 7_000],
  ['a later stall', [...serve(0, 6_050), ...serve(7_050, 9_000)], {}, 1_000],
  ['a later, longer gap', [...serve(0, 6_050), ...serve(7_100, 9_000)], {}, 7_100],
  ['a gap that begins with the healing', [...serve(0, 2_000), ...serve(4_000, 9_000)], { healingAt: 2_000 }, 1_000],
])('the time of the recovery with %s', (_, attempts, more, writableAt) => {
  expect(tally(attempts, more).writableAt).toBe(writableAt);
});

test.each([
  [1_000, 3],
  [null, 4],
])('with a fault at %s ms, %i attempts have reached an old primary', (injectedAt, attempted) => {
  const inFlight = ack(900, { endedAt: null, outcome: null });
  const attempts = [ack(999), ack(1_000), ack(1_001), inFlight].map((sent) => ({ ...sent, isToOldPrimary: true }));
  expect(tally(attempts, { injectedAt }).writes.viaOldPrimary.attempted).toBe(attempted);
});

test.each([
  [1_000, 200],
  [null, 0],
])('with a fault at %s ms, two members that both acknowledge are a split brain of %i ms', (injectedAt, expected) => {
  const attempts = [...serve(0, 1_200), ...serve(1_000, 2_000, 'b')];
  expect(tally(attempts, { injectedAt }).twoPrimariesMs).toBe(expected);
});

const chart = { from: 1_000, to: 1_400, sliceMs: 100, injectedAt: 1_100 };

test('the write chart omits our own trouble, and what precedes its start', () => {
  const attempts = [ack(950), ack(1_000), fail(1_150, { ownTrouble }), fail(1_250, { isToOldPrimary: true })];
  const { acked, failed } = buildWriteHistogram(attempts, chart);
  expect({ acked, failed }).toEqual({ acked: [1, 0, 0, 0], failed: [0, 0, 1, 0] });
});

test("the write chart shows the old primary until another member's first write after the fault", () => {
  const old = [1_150, 1_250, 1_350].map((at) => ack(at, { isToOldPrimary: true }));
  const attempts = [ack(1_050, { member: 'b' }), ...old, ack(1_250, { member: 'b' })];
  expect(buildWriteHistogram(attempts, chart).acked).toEqual([1, 1, 2, 0]);
});

test('the write chart marks each lost write in the slice of its acknowledgement', () => {
  const lost = [ack(900), ack(1_210), ack(1_220), ack(1_300), ack(1_400)];
  const lane = buildWriteHistogram([ack(1_000)], chart);
  expect(markLostWrites(lane, tally([ack(1_000)], {}, lost), chart.injectedAt)).toEqual({
    ...lane,
    lost: [0, 0, 2, 1],
  });
  expect(markLostWrites(lane, tally([ack(1_000)]), chart.injectedAt)).toEqual(lane);
});
