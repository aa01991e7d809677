/**
 * An imitated failover leaves a single server running, and only breaks the connections that applications have open.
 * This file keeps that fault in place until the applications recover. Their health checks end before the fault is
 * undone, because the undo revives the old connections, which no real failover does.
 */

import type { CheckApp } from '../../application/app.ts';
import { type AppProbe, endAppChecks, startAppProbe } from '../../application/probe.ts';
import { proveAppWork } from '../../application/proof.ts';
import type { HealthCheckedApp } from '../../base/app.ts';
import { fallbackOnStackError } from '../../base/errors.ts';
import { pause } from '../../base/wait.ts';
import type { MemberAccess } from '../../model/access.ts';
import { appSteadyMs, maxFaultHoldMs } from '../../systems/contract/drills/durations.ts';
import { isImitation } from '../../systems/contract/drills/fault-kinds.ts';
import type { DrillPlan } from '../../systems/contract/drills/types.ts';
import type { ConnectionHabits } from './connection-habits.ts';
import { listOpenConnections } from './single-server.ts';

/**
 * Starts an application's health checks. During an imitation, a check that times out is left open: a pool that loses
 * one connection serves later requests from another, so only the request that is never answered shows the leak.
 */
export const startProbeFor = (plan: DrillPlan, app: HealthCheckedApp, check?: CheckApp): AppProbe =>
  startAppProbe(app, check, isImitation(plan.drill) ? maxFaultHoldMs(plan) : 0);

export type ImitationOutcome = {
  /** How long the fault was held. */
  readonly heldMs: number;
  /** Whether the servers saw that clients replaced their connections. */
  readonly hasReconnected: boolean;
};

type ImitationContext = {
  readonly plan: DrillPlan;
  readonly access: readonly MemberAccess[];
  readonly probes: readonly AppProbe[];
  readonly habits?: ConnectionHabits | undefined;
  readonly signal: AbortSignal;
};

const intervalMs = 250;

/** Call this just before the injection. Returns the function that holds the fault, or null if the drill is no imitation. */
export async function prepareImitationHold(context: ImitationContext) {
  const { plan, probes, habits, signal } = context;
  if (!isImitation(plan.drill)) return null;
  const checkReconnection = await watchReconnection(context);
  const preparedAt = performance.now();

  return async function hold(): Promise<ImitationOutcome> {
    const start = performance.now();
    const isLengthFixed = typeof plan.drill.hold === 'object'; // `{ ms }`, and not a keyword such as `recovered`
    const holdMs = maxFaultHoldMs(plan);
    const hasNoPool = habits?.isPerRequest === true;
    let hasReconnected = false;
    let isHeld = true;

    async function watchConnections(): Promise<void> {
      while (isHeld && !hasReconnected && !signal.aborted) {
        await pause(intervalMs, signal);
        hasReconnected = await checkReconnection().catch(fallbackOnStackError(false));
      }
    }

    /** Says what became of the application's pool: there is none, it was not used, or it was replaced or kept. */
    function describeConnections({ samples }: AppProbe) {
      if (hasNoPool) return 'per-request';
      // A failed check shows that the pool was used, because the fault breaks only connections that were already open.
      const hasUsedPool = samples().some(({ at, failure }) => at >= start && failure !== null);
      if (habits?.mayBypassPool && !hasUsedPool) return 'unused';
      return hasReconnected ? 'replaced' : 'kept';
    }

    async function waitForAppsToWork(): Promise<void> {
      const limitMs = holdMs - appSteadyMs;
      const options = { limitMs, isLengthFixed, faultAt: preparedAt, describeConnections, hasNoPool, signal };
      try {
        await Promise.all([proveAppWork(probes, options), pause(isLengthFixed ? holdMs : 0, signal)]);
      } finally {
        isHeld = false;
      }
    }

    await Promise.all([watchConnections(), waitForAppsToWork()]);
    await endAppChecks(probes, signal);
    // If the checks never used a pool, the new connections were opened for the checks, and replaced none in a pool.
    if (probes.every((probe) => describeConnections(probe) === 'unused')) hasReconnected = false;
    return { heldMs: performance.now() - start, hasReconnected };
  };
}

/**
 * Returns a function that tells whether every target has a new connection. A pool may also just grow, so an old one must
 * have been closed as well, except in a black hole, where the server cannot see that.
 */
async function watchReconnection({ plan, access, habits }: ImitationContext): Promise<() => Promise<boolean>> {
  const checks: (() => Promise<boolean>)[] = [];
  for (const { fault, targets } of plan.breaks) {
    for (const target of targets) {
      if (habits?.withoutPool.includes(target.name)) continue;
      const listIds = async () => {
        const { clients } = await listOpenConnections(fault, target, access);
        return new Set(clients.map(({ id }) => id));
      };

      const before = await listIds();
      let previous = before;
      checks.push(async () => {
        const current = await listIds();
        // A new connection must appear in two polls in a row, because a container's health check also connects briefly.
        const hasOpened = [...current].some((id) => !before.has(id) && previous.has(id));
        const hasClosed = [...before].some((id) => !current.has(id));
        previous = current;
        return hasOpened && (fault.kind === 'blackhole' || hasClosed);
      });
    }
  }

  return async () => {
    const results = await Promise.all(checks.map((check) => check()));
    return results.every(Boolean);
  };
}
