import type { DrillPlan, Measured } from './types.ts';

/** What is broken is mended by somebody else so long after the last moment at which it should have been. ms */
const grace = 30_000;
/** The least: the shortest lease that Patroni accepts and 5 s; also a second vote of the Sentinels. ms */
const leastHoldDown = 25_000;

/** Where there is nothing to mend, writes that never come back must end the drill all the same. ms */
export const noHoldMs = 60_000;

type Timed = Pick<DrillPlan, 'drill' | 'predictions'>;

const longest = (plan: Timed): number =>
  Math.max(0, ...Object.values(plan.predictions).map((prediction) => prediction.maxMs));

/** When the last of several faults comes, from the first. ms */
const lastMs = (plan: DrillPlan): number => Math.max(0, ...plan.breaks.map(({ afterMs = 0 }) => afterMs));

/**
 * How long a drill waits for a system's writes before it heals. A failover may be slower than predicted and still meet its
 * target, and healing sooner would let the old leader win the election. Where only healing brings writes back, waiting for the
 * target would make the drill miss it. ms
 */
export function recoveryWaitMs(plan: Timed, system: Measured): number {
  const { hold, expects } = plan.drill;
  const { targetMs = 0, outage } = expects[system] ?? {};
  if (hold === 'none') return Math.max(noHoldMs, targetMs);
  const needsHealing = outage === 'until-healed' || plan.predictions[system]?.untilHealed === true;
  return Math.max(leastHoldDown, longest(plan), needsHealing ? 0 : targetMs);
}

const longestWaitMs = (plan: Timed): number =>
  Math.max(0, ...Object.keys(plan.drill.expects).map((system) => recoveryWaitMs(plan, system)));

/** How long a fault is left in place at most; writes that are back end it earlier. ms */
export function holdDownMs(plan: Timed): number {
  const { hold } = plan.drill;
  if (hold === 'none') return 0;
  return hold === 'recovered' ? longestWaitMs(plan) : hold.ms;
}

/** When the dead-man undoes it, from the injection: what is predicted, the time it is held, and 30 s. ms */
export function deadlineMs(plan: DrillPlan): number {
  const { hold } = plan.drill;
  if (hold === 'recovered') return lastMs(plan) + holdDownMs(plan) + grace;
  return lastMs(plan) + longest(plan) + (hold === 'none' ? longestWaitMs(plan) : hold.ms) + grace;
}
