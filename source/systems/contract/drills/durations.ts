/**
 * Computes a drill's time limits. A drill injects a fault, holds it, and then heals (undoes) it. Its `hold` is
 * `recovered` (until writes resume), a fixed time, or `none` (there is nothing to undo, as after a switchover). A
 * watchdog undoes the fault if the drill fails to.
 */

import type { HealthCheckedApp } from '../../../base/app.ts';
import type { MeasuredSystem } from '../../../model/drills/ledger.ts';
import { isImitation, isNetworkDegradation } from './fault-kinds.ts';
import type { DrillPlan } from './types.ts';

/** The watchdog undoes a fault this long after the latest time at which the drill should have undone it, in ms. */
const watchdogGraceMs = 30_000;
/** Minimum hold time in ms: Patroni's shortest allowed lease plus 5 s. It also allows a second Sentinel election. */
const minHoldMs = 25_000;

/** Timeout in ms for a drill with nothing to undo, so that it ends even if writes never resume. */
export const recoveryTimeoutWithoutUndoMs = 60_000;

/** How long an application has to recover from an imitated failover, unless the user sets a limit. */
const defaultAppLimitMs = 6_000;
/** How long its checks must then succeed. That is long enough to use every connection of a typical pool. */
export const appSteadyMs = 2_000;

/** An application that is still down this long after its databases recovered will not recover on its own. */
export const maxAppRecoveryMs = 60_000;

type TimedPlan = Pick<DrillPlan, 'drill' | 'predictions'>;

const longestPredictionMs = (plan: TimedPlan): number =>
  Math.max(0, ...Object.values(plan.predictions).map((prediction) => prediction.maxMs));

const lastFaultOffsetMs = ({ breaks, maxInjectionMs = 0 }: DrillPlan): number =>
  Math.max(0, ...breaks.map(({ afterMs = 0 }) => afterMs)) + maxInjectionMs;

/**
 * How long a drill waits for a system's writes before it heals, in ms. A failover may be slower than predicted and
 * still meet its target, and healing sooner would let the old leader win the election. If only healing can restore
 * writes, the drill does not wait for the target time, because writes would then always resume too late.
 */
export function maxRecoveryWaitMs(plan: TimedPlan, system: MeasuredSystem): number {
  const { hold, expects } = plan.drill;
  const { targetMs = 0, outage } = expects[system] ?? {};
  if (hold === 'none') return Math.max(recoveryTimeoutWithoutUndoMs, targetMs);
  const needsHealing = outage === 'until-healed' || plan.predictions[system]?.untilHealed === true;
  return Math.max(minHoldMs, longestPredictionMs(plan), needsHealing ? 0 : targetMs);
}

const longestWaitMs = (plan: TimedPlan): number =>
  Math.max(0, ...Object.keys(plan.drill.expects).map((system) => maxRecoveryWaitMs(plan, system)));

/** Maximum time that a fault stays in place, in ms. The hold can end earlier when writes resume. */
export function maxFaultHoldMs(plan: TimedPlan): number {
  const { hold } = plan.drill;
  if (hold === 'none') return 0;
  if (hold !== 'recovered') return hold.ms;
  // A real failover is held until writes resume. One that is imitated on a single server waits for the application.
  if (!isImitation(plan.drill)) return longestWaitMs(plan);
  return Math.max(defaultAppLimitMs, plan.drill.limits?.app?.outageMs ?? 0) + appSteadyMs;
}

/** How much longer a real fault stays in place after the databases have recovered, so that an application can too. */
export const appLimitMs = ({ drill }: DrillPlan): number =>
  Math.max(maxAppRecoveryMs, drill.limits?.app?.outageMs ?? 0);

/** Adds `maxAppWaitMs`, by which applications may prolong the fault. The watchdog and the confirmation use it. */
export function withAppWait(plan: DrillPlan, apps: readonly HealthCheckedApp[]): DrillPlan {
  if (apps.length === 0 || plan.breaks.every(({ fault }) => isNetworkDegradation(fault))) return plan;
  // An application with a write check may also allow time for its read to show that write.
  const withinMs = Math.max(...apps.map((app) => ('write' in app ? (app.read?.withinMs ?? 0) : 0)));
  // For an imitated failover, `maxFaultHoldMs` already includes the applications' recovery time.
  const recoveryMs = isImitation(plan.drill) ? 0 : appLimitMs(plan) + appSteadyMs;
  return { ...plan, maxAppWaitMs: recoveryMs + withinMs };
}

/** Returns the delay in ms from injection until the watchdog undoes the fault: the drill's longest duration plus 30 s. */
export function watchdogDelayMs(plan: DrillPlan): number {
  const { hold } = plan.drill;
  const { maxAppWaitMs = 0 } = plan;
  if (hold === 'recovered') return lastFaultOffsetMs(plan) + maxFaultHoldMs(plan) + maxAppWaitMs + watchdogGraceMs;
  const holdMs = hold === 'none' ? longestWaitMs(plan) : hold.ms;
  return lastFaultOffsetMs(plan) + longestPredictionMs(plan) + holdMs + watchdogGraceMs;
}
