import { expect, test } from 'vitest';
import { buildWriteHistogram, tallyWrites } from '../../source/ledger/tally.ts';
import type { WriteAttempt } from '../../source/model/drills/ledger.ts';

type AttemptFields = Partial<WriteAttempt> & { readonly id: string };

const attempt = (tallied: AttemptFields): WriteAttempt => ({
  member: 'a',
  sentAt: (tallied.endedAt ?? 2) - 2,
  endedAt: null,
  outcome: 'acked',
  isToOldPrimary: false,
  why: null,
  ...tallied,
});

/** Returns one acknowledged attempt every 50 ms in [from, to). */
const acks = (member: string, from: number, to: number, more: Partial<WriteAttempt> = {}): WriteAttempt[] =>
  Array.from({ length: Math.ceil((to - from) / 50) }, (_, index) => {
    const endedAt = from + 50 * index;
    return attempt({ id: `${member}${endedAt}`, member, endedAt, ...more });
  });

const ids = (attempts: readonly WriteAttempt[]) => new Set(attempts.map(({ id }) => id));

test('in a clean failover, the outage is the gap between the last and the next acknowledgement', () => {
  const attempts = [...acks('a', 0, 1000), ...acks('a', 1000, 3000, { outcome: 'failed' }), ...acks('b', 3020, 4000)];
  const read = ids(attempts.filter(({ outcome }) => outcome === 'acked'));
  const tallied = tallyWrites({ attempts, read, injectedAt: 980, from: 0, to: 4000 });
  expect(tallied).toMatchObject({ outageMs: 3020 - 950, writableAt: 3020, twoPrimariesMs: 0, lost: [] });
  expect(tallied.writes).toMatchObject({ attempted: 80, acked: 40, failed: 40, lost: 0, unexpected: 0, recovered: 0 });
});

test('an error of the dead leader that arrives after its successor has answered adds no downtime', () => {
  const succeeded = [
    ...acks('a', 0, 1000),
    attempt({ id: 'first', member: 'b', endedAt: 3000 }),
    ...acks('b', 3200, 5000),
  ];
  const late = attempt({ id: 'late', outcome: 'failed', sentAt: 2990, endedAt: 3010 });
  const attempts = [...succeeded, ...acks('a', 1000, 2990, { outcome: 'failed' }), late];
  const tallied = tallyWrites({ attempts, read: ids(succeeded), injectedAt: 980, from: 0, to: 5000 });
  expect(tallied.outageMs).toBe(3000 - 950);
});

test('intermittent writes count as recovered from the first acknowledgement, unless the last gap never ends', () => {
  const attempts = [...acks('a', 0, 1000), ...acks('a', 1100, 3000), ...acks('a', 6000, 7000)];
  const tallied = { attempts, read: ids(attempts), injectedAt: 1020, from: 0 };
  expect(tallyWrites({ ...tallied, to: 7000, isIntermittent: true })).toMatchObject({
    outageMs: 6000 - 2950,
    writableAt: 1100,
  });
  expect(tallyWrites({ ...tallied, to: 7000 })).toMatchObject({ outageMs: 6000 - 2950, writableAt: 6000 });
  expect(tallyWrites({ ...tallied, to: 17_000, isIntermittent: true })).toMatchObject({
    outageMs: 17_000 - 6950,
    writableAt: null,
  });
});

test.each([
  ['a late stall', [...acks('a', 0, 22_000), ...acks('a', 22_400, 30_000)], 450, 1000],
  ['a gap after healing', [...acks('a', 0, 26_000), ...acks('a', 29_000, 30_000)], 3050, 1000],
  [
    'a gap after a failover',
    [...acks('a', 0, 1000), ...acks('b', 3000, 26_000), ...acks('b', 29_000, 30_000)],
    3050,
    3000,
  ],
])('%s counts as downtime, but is not the recovery from the fault', (_, attempts, outageMs, writableAt) => {
  const times = { from: 0, injectedAt: 980, healingAt: 25_000, to: 30_000 };
  expect(tallyWrites({ attempts, read: ids(attempts), ...times })).toMatchObject({ outageMs, writableAt });
});

test('without a final read, data loss is unknown', () => {
  const attempts = [...acks('a', 0, 1000), ...acks('b', 3000, 4000)];
  const tallied = tallyWrites({ attempts, read: null, injectedAt: 980, from: 0, to: 4000 });
  expect(tallied).toMatchObject({ outageMs: null, writableAt: 3000, lost: [] });
  expect(tallied.writes).toMatchObject({ lost: null, unexpected: null, recovered: null, acked: 40 });
});

test('acknowledged writes that did not survive count as data loss, not as availability', () => {
  const kept = [...acks('a', 0, 1000), ...acks('b', 5000, 6000)];
  const stale = acks('a', 1000, 5000, { isToOldPrimary: true });
  const tallied = tallyWrites({ attempts: [...kept, ...stale], read: ids(kept), injectedAt: 990, from: 0, to: 6000 });
  expect(tallied).toMatchObject({ outageMs: 5000 - 950, writableAt: 5000 });
  expect(tallied.writes.lost).toBe(80);
  expect(tallied.lost).toHaveLength(80);
  expect(tallied.lost[0]).toEqual({ id: 'a1000', member: 'a', ackedAt: 1000 });
  expect(tallied.writes.viaOldPrimary).toEqual({ attempted: 80, acked: 80, failed: 0, indeterminate: 0 });
});

test('a split brain lasts from the new master’s first acknowledgement to the old master’s last', () => {
  const old = acks('a', 0, 5000);
  const fresh = acks('b', 2020, 8000);
  const tallied = tallyWrites({ attempts: [...old, ...fresh], read: ids(fresh), injectedAt: 2000, from: 0, to: 8000 });
  expect(tallied.twoPrimariesMs).toBe(4950 - 2020);
  expect(tallied.writes.lost).toBe(old.length);
});

test('a switchover and a switch back are not a split brain', () => {
  const attempts = [...acks('a', 0, 1000), ...acks('b', 2000, 3000), ...acks('a', 4000, 5000, {})];
  expect(tallyWrites({ attempts, read: ids(attempts), injectedAt: 990, from: 0, to: 5000 }).twoPrimariesMs).toBe(0);
});

test('there is no split brain if every member accepts writes', () => {
  const attempts = ['a', 'b', 'c'].flatMap((member) => acks(member, 0, 3000));
  expect(tallyWrites({ attempts, read: ids(attempts), injectedAt: 1000, from: 0, to: 3000 }).twoPrimariesMs).toBe(0);
});

test('a late acknowledgement from the old primary, after the new one accepts writes, shows a split brain', () => {
  const stale = attempt({ id: 'z', member: 'a', sentAt: 1000, endedAt: 4010, isToOldPrimary: true });
  const kept = [...acks('a', 0, 1000), ...acks('b', 3000, 5000)];
  const tallied = tallyWrites({ attempts: [...kept, stale], read: ids(kept), injectedAt: 990, from: 0, to: 5000 });
  expect(tallied.twoPrimariesMs).toBe(1010);
  expect(tallied.lost).toEqual([{ id: 'z', member: 'a', ackedAt: 4010 }]);
  expect(tallied.writes.viaOldPrimary).toMatchObject({ attempted: 1, acked: 1 });
});

test('if writes never resume, the outage lasts until writing ends and there is no recovery time', () => {
  const attempts = acks('a', 0, 1000);
  const tallied = tallyWrites({ attempts, read: ids(attempts), injectedAt: 990, from: 0, to: 9000 });
  expect(tallied).toMatchObject({ outageMs: 8050, writableAt: null });
});

test('if no write survived, the outage is unknown', () => {
  const attempts = acks('a', 0, 1000);
  const tallied = tallyWrites({ attempts, read: new Set(), injectedAt: 990, from: 0, to: 2000 });
  expect(tallied).toMatchObject({ outageMs: null, writableAt: null });
  expect(tallied.writes.lost).toBe(20);
});

test('if writes never stop, the recovery time is the next acknowledgement', () => {
  const attempts = acks('a', 0, 3000);
  const tallied = tallyWrites({ attempts, read: ids(attempts), injectedAt: 1010, from: 0, to: 3000 });
  expect(tallied).toMatchObject({ outageMs: 50, writableAt: 1050 });
});

test('a gap before the injection does not count as an outage', () => {
  const attempts = [...acks('a', 0, 500), ...acks('a', 1500, 3000)];
  expect(tallyWrites({ attempts, read: ids(attempts), injectedAt: 2000, from: 0, to: 3000 }).outageMs).toBe(50);
});

test('an old primary that acknowledges once more after the injection does not end the outage', () => {
  const attempts = [...acks('a', 0, 1060), ...acks('b', 4000, 5000)];
  const tallied = tallyWrites({ attempts, read: ids(attempts), injectedAt: 1010, from: 0, to: 5000 });
  expect(tallied).toMatchObject({ outageMs: 4000 - 1050, writableAt: 4000 });
});

test('surviving indeterminate writes count as recovered, and surviving failed or unknown ids as unexpected', () => {
  const attempts = [
    attempt({ id: 'kept', endedAt: 10 }),
    attempt({ id: 'maybe', endedAt: 20, outcome: 'indeterminate' }),
    attempt({ id: 'gone', endedAt: 20, outcome: 'indeterminate' }),
    attempt({ id: 'under way', endedAt: null, outcome: null, sentAt: 30 }),
    attempt({ id: 'refused', endedAt: 40, outcome: 'failed' }),
  ];
  const read = new Set(['kept', 'maybe', 'under way', 'refused', 'unknown']);
  const { writes } = tallyWrites({ attempts, read, injectedAt: 5, from: 0, to: 50 });
  expect(writes).toMatchObject({ attempted: 5, acked: 1, failed: 1, indeterminate: 3 });
  expect(writes).toMatchObject({ lost: 0, recovered: 2, unexpected: 2 });
});

test('for random histories, every attempt has one outcome and every acknowledged write is either lost or kept', () => {
  let seed = 7;
  const random = (below: number) => {
    seed = (seed * 48271) % 2147483647;
    return seed % below;
  };
  for (let history = 0; history < 200; history += 1) {
    const attempts = Array.from({ length: random(60) }, (_, index) => {
      const outcome = ([null, 'acked', 'failed', 'indeterminate'] as const)[random(4)] ?? null;
      const sentAt = random(5000);
      const endedAt = outcome === null ? null : sentAt + random(1000);
      return attempt({
        id: `w${index}`,
        member: `m${random(3)}`,
        sentAt,
        endedAt,
        outcome,
        isToOldPrimary: random(4) === 0,
      });
    });
    const read = new Set(attempts.filter(() => random(2) === 0).map(({ id }) => id));
    const tallied = tallyWrites({ attempts, read, injectedAt: random(5000), from: 0, to: 6000 });
    const { attempted, acked, failed, indeterminate, lost } = tallied.writes;
    expect(acked + failed + indeterminate).toBe(attempted);
    expect(lost).toBe(attempts.filter(({ id, outcome }) => outcome === 'acked' && !read.has(id)).length);
    expect(tallied.lost.every(({ id }) => !read.has(id))).toBe(true);
    expect(tallied.outageMs ?? 0).toBeGreaterThanOrEqual(0);
    expect(tallied.twoPrimariesMs).toBeGreaterThanOrEqual(0);
    const lane = buildWriteHistogram(
      attempts.map((attempt) => ({ ...attempt, isToOldPrimary: false })),
      { from: 0, sliceMs: 250, injectedAt: 0 },
    );
    expect(lane.acked.reduce((sum, count) => sum + count, 0)).toBe(acked);
    expect(lane.failed.reduce((sum, count) => sum + count, 0)).toBe(failed);
    expect(new Set([lane.acked.length, lane.failed.length, lane.indeterminate.length]).size).toBe(1);
  }
});

test('the write chart places acknowledgements at their arrival time, and other attempts at their send time', () => {
  const attempts = [
    attempt({ id: '1', sentAt: 90, endedAt: 110 }),
    attempt({ id: '2', sentAt: 95, endedAt: 1095, outcome: 'indeterminate' }),
    attempt({ id: '3', sentAt: 390, endedAt: 391, outcome: 'failed' }),
    attempt({ id: '4', sentAt: 395, outcome: null }),
  ];
  expect(buildWriteHistogram(attempts, { from: 0, sliceMs: 100, injectedAt: 250 })).toEqual({
    sliceMs: 100,
    fromMs: -250,
    acked: [0, 1, 0, 0],
    failed: [0, 0, 0, 1],
    indeterminate: [1, 0, 0, 0],
  });
});

test('the write chart extends to its end time even without attempts', () => {
  const lane = buildWriteHistogram([attempt({ id: '1', endedAt: 50 })], {
    from: 0,
    to: 350,
    sliceMs: 100,
    injectedAt: 40,
  });
  expect(lane).toMatchObject({ acked: [1, 0, 0, 0], failed: [0, 0, 0, 0], indeterminate: [0, 0, 0, 0] });
});

test('once another member acknowledges, attempts on the old primary are omitted from the write chart', () => {
  const attempts = [
    ...acks('a', 0, 100),
    attempt({ id: 'x', sentAt: 150, endedAt: 150, outcome: 'failed', isToOldPrimary: true }),
    ...acks('b', 200, 300),
    attempt({ id: 'y', sentAt: 240, endedAt: 241, outcome: 'failed', isToOldPrimary: true }),
  ];
  const lane = buildWriteHistogram(attempts, { from: 0, sliceMs: 100, injectedAt: 90 });
  expect(lane).toMatchObject({ acked: [2, 0, 2], failed: [0, 1, 0] });
});

test.each([
  ['acked', false],
  ['failed', true],
] as const)('after an outage, a slow last write that is %s is a relapse: %s', (outcome, hasRelapsed) => {
  const last = attempt({ id: 'last', sentAt: 9000, endedAt: outcome === 'acked' ? 10_500 : 9400, outcome });
  const attempts = [...acks('a', 0, 1000), ...acks('a', 5000, 9000), last];
  expect(tallyWrites({ attempts, read: null, injectedAt: 980, from: 0, to: 9500 })).toMatchObject({ hasRelapsed });
});

test.each([
  ['is most of a silence', 2900, [], 150],
  ['is a small part of a silence', 600, [], undefined],
  ['comes with an error', 2900, acks('a', 1000, 1050, { outcome: 'failed' }), undefined],
])('the lower bound of an outage, if our own stall %s', (_, stalledMs, errors, minMs) => {
  const attempts = [...acks('a', 0, 1000), ...errors, ...acks('a', 4000, 4050, { stalledMs })];
  const { outageMs, availability } = tallyWrites({ attempts, read: ids(attempts), injectedAt: 980, from: 0, to: 4000 });
  expect([outageMs, availability.ownTrouble?.minOutageMs]).toEqual([3050, minMs]);
});

test.each([
  [5_000, null],
  [1_500, 2_050],
])('beside an outage of 2 s, an untested gap of %i ms makes the downtime %s', (gapMs, outageMs) => {
  const ownTrouble = { cause: 'credentials', text: 'the token has expired' } as const;
  const succeeded = [...acks('a', 0, 1000), ...acks('b', 3000, 10_000), ...acks('b', 10_000 + gapMs, 25_000)];
  const failed = acks('a', 1000, 3000, { outcome: 'failed' });
  const untested = acks('b', 10_000, 10_000 + gapMs, { outcome: 'failed', ownTrouble });
  const attempts = [...succeeded, ...failed, ...untested].sort((a, b) => a.sentAt - b.sentAt);
  expect(tallyWrites({ attempts, read: ids(succeeded), injectedAt: 980, from: 0, to: 25_000 }).outageMs).toBe(outageMs);
});

test('a server that leaves all our connections waiting is down for that time', () => {
  const first = attempt({ id: 'first', endedAt: 9000, heldBack: { start: 1000, end: 8990 } });
  const attempts = [...acks('a', 0, 1000), first, ...acks('a', 9050, 15_000)];
  const tallied = tallyWrites({ attempts, read: ids(attempts), injectedAt: 980, from: 0, to: 15_000 });
  expect(tallied).toMatchObject({ outageMs: 9000 - 950, serviceOutages: [{ start: 950, end: 9000 }] });
});
