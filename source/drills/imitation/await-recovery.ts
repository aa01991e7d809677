/**
 * An imitated failover leaves a single server running, and only breaks the connections that applications have open.
 * This file holds that fault until the applications recover. The undo revives their old connections, which no real
 * failover does, so the health checks end before it.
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
 * A pool that loses one connection to a black hole serves later requests from another, and so looks healthy. Only the
 * request that is never answered shows the leak. During an imitation, a check that has timed out is therefore left open.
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
    const isLengthFixed = typeof plan.drill.hold === 'object';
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

    function describeConnections({ samples }: AppProbe) {
      if (hasNoPool) return 'per-request';
      // Only a connection from before the fault can fail a request that was sent after it.
      const hasUsedPool = samples().some(({ at, failure }) => at >= start && failure !== null);
      if (habits?.mayBypassPool && !hasUsedPool) return 'unused';
      return hasReconnected ? 'replaced' : 'kept';
    }

    async function prove(): Promise<void> {
      const limitMs = holdMs - appSteadyMs;
      const options = { limitMs, isLengthFixed, faultAt: preparedAt, describeConnections, hasNoPool, signal };
      try {
        await Promise.all([proveAppWork(probes, options), pause(isLengthFixed ? holdMs : 0, signal)]);
      } finally {
        isHeld = false;
      }
    }

    await Promise.all([watchConnections(), prove()]);
    await endAppChecks(probes, signal);
    // The connections that the checks open for themselves replace nothing.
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
        // A container's health check connects too, but does not stay until the next look.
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
