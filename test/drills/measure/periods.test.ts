import { expect, test } from 'vitest';
import type { ServerSighting } from '../../../source/drills/measure/client.ts';
import { classifyServerChange, findReadOutages, findSlowPeriods } from '../../../source/drills/measure/periods.ts';
import { tallyWrites } from '../../../source/ledger/tally.ts';
import type { WriteAttempt } from '../../../source/model/drills/ledger.ts';

const span = { injectedAt: 1_000, to: 10_000 };

function attempt(sentAt: number, endedAt: number, why: string | null = null): WriteAttempt {
  const outcome = why === null ? 'acked' : 'failed';
  return { id: `${sentAt}`, member: 'a', sentAt, endedAt, outcome, isToOldPrimary: false, why };
}
const timesBetween = (from: number, to: number): number[] =>
  Array.from({ length: (to - from) / 50 + 1 }, (_, index) => from + 50 * index);
const acksBetween = (from: number, to: number) => timesBetween(from, to).map((at) => attempt(at - 5, at));
const idsOf = (attempts: readonly WriteAttempt[]) => new Set(attempts.map(({ id }) => id));
const tally = (attempts: readonly WriteAttempt[], read: ReadonlySet<string> | null) =>
  tallyWrites({ attempts, read, ...span, from: 0, isUserFault: true });

test('every outage is listed: one with errors however short, and a long one without', () => {
  const acks = [...acksBetween(0, 2_000), ...acksBetween(2_100, 5_000), ...acksBetween(7_000, 9_950)];
  const found = tally([...acks, attempt(2_045, 2_050, 'refused')], idsOf(acks));
  expect(found).toMatchObject({
    outages: [
      { startMs: 1_000, durationMs: 100, unavailableMs: 100, isOngoing: false, errors: 1, why: 'refused' },
      { startMs: 4_000, durationMs: 2_000, unavailableMs: 2_000, isOngoing: false, errors: 0, why: null },
    ],
    outageMs: 2_000,
    writableAt: 7_000,
  });
});

test('a timeout, the late failure of an old request and a failure before the command are no outage', () => {
  const acks = acksBetween(0, 9_950);
  const failures = [
    { ...attempt(5_010, 5_020, 'no answer'), isUnanswered: true },
    attempt(2_000, 8_020, 'reset'),
    attempt(410, 420, 'reset'),
  ];
  expect(tally([...acks, ...failures], idsOf(acks))).toMatchObject({ outages: [], outageMs: 50 });
});

test('if every earlier write was lost, the outage starts with the command', () => {
  const survivors = acksBetween(4_000, 9_950);
  const { outages } = tally([...acksBetween(0, 3_000), ...survivors], idsOf(survivors));
  expect(outages).toMatchObject([{ startMs: 0, durationMs: 3_000, unavailableMs: 1_000 }]);
});

test('a stall at the end is over if the write in flight is acknowledged', () => {
  expect(tally([...acksBetween(0, 9_700), attempt(9_750, 10_100)], null)).toMatchObject({
    outages: [{ durationMs: 400, isOngoing: false }],
    writableAt: 10_100,
  });
});

test('an outage that lasts until the end has no recovery', () => {
  expect(tally(acksBetween(0, 3_000), null)).toMatchObject({
    outages: [{ startMs: 2_000, durationMs: 7_000, isOngoing: true }],
    writableAt: null,
  });
});

test('a short gap between reads is an outage only if a read failed in it', () => {
  const times = [...timesBetween(0, 2_000), ...timesBetween(2_200, 9_950)];
  expect(findReadOutages({ acked: times, failed: [] }, [], span, 50)).toEqual([]);
  expect(findReadOutages({ acked: times, failed: [2_100] }, [], span, 50)).toEqual([
    { startMs: 1_000, durationMs: 200, isOngoing: false },
  ]);
});

test('slow writes that overlap are one period', () => {
  const slow = [attempt(2_000, 2_400), attempt(2_300, 3_000), attempt(5_000, 5_300)];
  expect(findSlowPeriods([...acksBetween(0, 1_900), ...slow], span)).toEqual([
    { startMs: 1_000, durationMs: 1_000, slowestMs: 700 },
    { startMs: 4_000, durationMs: 300, slowestMs: 300 },
  ]);
});

const before: ServerSighting = {
  server: { name: 'a', instance: '1', uptimeMs: 90_000, isWritable: true },
  firstAt: 0,
  // A pooler held the last write back until the next server was up.
  lastAt: 4_990,
  aliveAt: 2_000,
};

test.each([
  ['b', 500, 'unknown'],
  ['b', -1_000, 'unknown'],
  ['b', 3_000, 'changed'],
  ['b', 60_000, 'changed'],
  ['a', 500, 'restarted'],
  ['a', 60_000, 'changed'],
])(
  'a server at the address %s that has been up for %i ms, after a gap of 3 s, is classified as %s',
  (name, uptimeMs, expected) => {
    const server = { name, instance: '2', uptimeMs, isWritable: true };
    expect(classifyServerChange([before, { server, firstAt: 5_000, lastAt: 9_000, aliveAt: 8_900 }], server)).toBe(
      expected,
    );
  },
);

test('a server has stayed only if it identified itself at the end', () => {
  const anonymous = { ...before.server, instance: null };
  expect(classifyServerChange([before], before.server)).toBe('stayed');
  expect(classifyServerChange([before], null)).toBe('unknown');
  expect(classifyServerChange([{ ...before, server: anonymous }], anonymous)).toBe('unknown');
});
