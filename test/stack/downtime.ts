import { checkSpeedGoal, expectWithinMs } from '../helpers/time-limits.ts';

/** A leader that is lost is replaced after 18 s at the earliest: the lease of 20 s, less one loop of Patroni. */
const belowLeaseMs = 15_000;

/** Expects the downtime of a switchover, as opposed to that of a failover. */
export function expectSwitchoverDowntime(name: string, ms: number): void {
  expectWithinMs(ms, belowLeaseMs);
  checkSpeedGoal(name, ms, 5_000);
}

/**
 * Returns how precisely a client that writes every 50 ms can place an outage, in ms. Each end of the outage is uncertain
 * by the longest time that the client went without an acknowledgement at any other point, which grows with the load.
 */
export function samplingErrorMs(acks: readonly number[]): number {
  const gaps = acks.map((at, index) => at - (acks[index - 1] ?? at));
  const [, longestBesideOutage = 0] = gaps.toSorted((a, b) => b - a);
  return 2 * Math.max(0, longestBesideOutage - 50);
}
