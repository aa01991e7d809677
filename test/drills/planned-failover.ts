import { expect } from 'vitest';
import type { DrillReport } from '../../source/model/drills/report.ts';
import { resultOf } from '../helpers/drill.ts';
import { checkSpeedGoal, expectWithinMs } from '../helpers/time-limits.ts';

/** A lease of 20 s that is renewed every 2 s cannot expire sooner. */
const minLeaseLeftMs = 18_000;

/** Asserts that the Patroni leader handed over without data loss, and without waiting for its lease to expire. */
export function expectPlannedFailover(report: DrillReport): void {
  expect(report, report.why).toMatchObject({ verdict: 'passed', healed: true });
  const { phases, outageMs, writes, leaderBefore, leaderAfter } = resultOf(report, 'patroni');
  expectWithinMs(phases.writableMs, minLeaseLeftMs);
  checkSpeedGoal(`writable after ${report.drill}`, phases.writableMs, 5_000);
  checkSpeedGoal(`downtime of ${report.drill}`, outageMs, 5_000);
  expect(writes).toMatchObject({ lost: 0, unexpected: 0 });
  expect(leaderAfter).not.toBe(leaderBefore);
}
