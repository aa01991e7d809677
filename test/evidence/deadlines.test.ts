import { expect, test } from 'vitest';
import { createDeadlineTracker } from '../../source/evidence/judge/deadlines.ts';
import type { RecurringLogLine } from '../../source/model/evidence.ts';
import type { Snapshot } from '../../source/model/snapshot.ts';
import { assessSnapshot } from '../../source/stack/assess.ts';
import { patroniInspection } from '../../source/systems/patroni/inspection/inspection.ts';
import { sentinelInspection } from '../../source/systems/redis/inspection/sentinel.ts';
import { matchingCode } from '../helpers/code-matchers.ts';
import * as h from '../helpers/snapshots.ts';

const healthy = h.healthySnapshot();
const leader = assessSnapshot(healthy).patroni?.leader ?? '';
const leaderDown = h.withChanges(healthy, h.stopped(leader));
const { ttlMs, loopWaitMs, retryTimeoutMs } = h.patroniSettings;
const deadlineMs = ttlMs + 2 * loopWaitMs + retryTimeoutMs;

const inspections = new Map([
  ['patroni', patroniInspection],
  ['sentinel', sentinelInspection],
] as const);

type Poll = readonly [snapshot: Snapshot, offsetMs: number];

/** Follows the snapshots, each at its offset in ms, and returns the steps that are overdue at the end. */
function overdueAfter(polls: readonly Poll[], logLines: readonly RecurringLogLine[] = []) {
  const tracker = createDeadlineTracker();
  const states = polls.map(([snapshot, ms]) => ({
    snapshot: { ...snapshot, at: h.now + ms },
    report: assessSnapshot(snapshot),
  }));
  for (const state of states) tracker.follow(state);
  return states.slice(-1).flatMap((state) => tracker.findOverdue(state, inspections, logLines));
}
const leaderDownFor = (ms: number) => [0, ms].map((at): Poll => [leaderDown, at]);

test("a step is overdue once it has outlasted the deadline from Patroni's timings", () => {
  expect(overdueAfter(leaderDownFor(deadlineMs))).toEqual([]);
  expect(overdueAfter(leaderDownFor(deadlineMs + 1))).toMatchObject([{ code: 'patroni.leader-down', member: leader }]);
});

test('a Sentinel is overdue once it has not discovered the replicas for 20 s', () => {
  const undiscovered = h.withChanges(
    healthy,
    h.withMemberStatus('sentinel', 'sentinel2', ({ masters }) => ({
      masters: masters.map((each) => ({ ...each, replicas: [] })),
    })),
  );
  const after = (ms: number) => overdueAfter([0, ms].map((at): Poll => [undiscovered, at]));
  expect(after(20_000)).toEqual([]);
  expect(after(20_001)).toMatchObject([{ code: 'sentinel.undiscovered-replica', member: 'sentinel2' }]);
});

test('the time starts again after a recovery', () => {
  expect(overdueAfter([...leaderDownFor(1), [healthy, 2], [leaderDown, 3], [leaderDown, deadlineMs + 1]])).toEqual([]);
});

test("the reason quotes the members' log for as long as polling shows it", () => {
  const line = {
    system: 'patroni',
    member: 'patroni3',
    line: 'ERROR: failed to update leader lock',
  } as RecurringLogLine;
  const overdue = overdueAfter(leaderDownFor(deadlineMs + 1), [line]);
  const evidence = {
    at: h.now,
    entryPoints: [],
    limits: [],
    recurringLogLines: [],
    unchecked: [],
    reasons: [],
    overdue,
  };
  expect(assessSnapshot({ ...leaderDown, evidence }).verdict.reasons).toContainEqual(
    matchingCode('patroni.leader-down', line.line),
  );
  expect(assessSnapshot({ ...healthy, evidence }).verdict).toEqual({ level: 'ok', reasons: [] });
});
