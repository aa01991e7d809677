/**
 * Finds out, before an imitation, whether the applications keep connections or open one for each request. Such a
 * connection is rarely open when the server lists them, but the server counts it.
 */

import { classifyConnectionUse } from '../../application/connection-use.ts';
import type { AppProbe } from '../../application/probe.ts';
import { pause, waitUntil } from '../../base/wait.ts';
import type { MemberAccess } from '../../model/access.ts';
import type { OpenConnections } from '../../systems/contract/drills/single-server.ts';
import type { DrillPlan } from '../../systems/contract/drills/types.ts';
import { listOpenConnections, noOpenConnectionError } from './single-server.ts';

export type ConnectionHabits = {
  /** Every target gets a connection for each check, and has no other. */
  readonly isPerRequest: boolean;
  /** A target gets a connection for each check, so the checks may never use its lasting ones. */
  readonly mayBypassPool: boolean;
  /** The targets that get a connection for each check, and have no other. */
  readonly withoutPool: readonly string[];
};

type HabitContext = {
  readonly plan: DrillPlan;
  readonly access: readonly MemberAccess[];
  readonly probes: readonly AppProbe[];
  readonly signal: AbortSignal;
};

const checksToWatch = 10;
const intervalMs = 50;
const maxWaitMs = 10_000;
/** A connection is closed, and then counted, shortly after its response. */
const drainMs = 300;
const quietMs = 1_000;

/** Call it before a workload starts. @throws StackError `precondition` if the fault would reach no application */
export async function observeConnectionHabits(context: HabitContext, hasWorkload: boolean): Promise<ConnectionHabits> {
  const habits = [];
  for (const { fault, targets } of context.plan.breaks) {
    for (const target of targets) {
      const habit = await observeServer(() => listOpenConnections(fault, target, context.access), context);
      if (habit.use === 'pooled' && !habit.hasClients && !hasWorkload) throw noOpenConnectionError(target);
      habits.push({ ...habit, name: target.name });
    }
  }

  const withoutPool = habits.filter(({ use }) => use === 'per-request');
  return {
    isPerRequest: withoutPool.length === habits.length,
    mayBypassPool: habits.some(({ use }) => use === 'mixed'),
    withoutPool: withoutPool.map(({ name }) => name),
  };
}

async function observeServer(list: () => Promise<OpenConnections>, { probes, signal }: HabitContext) {
  /** Returns a function that counts the responses of the slowest application from now on. */
  function startCounting(): () => number {
    const before = probes.map((probe) => probe.countResponses());
    return () => Math.min(...probes.map((probe, index) => probe.countResponses() - (before[index] ?? 0)));
  }

  function waitForChecks(count: number): Promise<boolean> {
    const countChecks = startCounting();
    return waitUntil(() => countChecks() >= count, { intervalMs, timeoutMs: maxWaitMs, signal });
  }

  async function watch(wait: () => Promise<unknown>) {
    const before = await list();
    const start = performance.now();
    const countChecks = startCounting();
    await wait();
    const after = await list();
    signal.throwIfAborted();
    return {
      // One of the new connections is our own, for the list.
      opened: Math.max(0, (after.totalOpened ?? 0) - (before.totalOpened ?? 0) - 1),
      checks: countChecks(),
      ms: performance.now() - start,
      hasClients: after.clients.length > 0,
      hasLasting: after.clients.some(({ id }) => before.clients.some((client) => client.id === id)),
    };
  }

  const busy = await watch(() => waitForChecks(checksToWatch));
  const { hasClients, hasLasting, checks: requests } = busy;
  const toHabit = (opened: number) => ({ hasClients, use: classifyConnectionUse({ requests, opened, hasLasting }) });
  const habit = toHabit(busy.opened);
  if (habit.use === 'pooled') return habit;

  // The server counts every client's connections. Those of the applications stop when the checks do.
  for (const probe of probes) probe.setPaused(true);
  // A slow application still has requests to work off, and a read follows its write only after `read.within`.
  const timeoutMs = maxWaitMs + Math.max(...probes.map(({ writer }) => writer?.withinMs ?? 0));
  await waitUntil(() => probes.every((probe) => probe.isIdle()), { intervalMs, timeoutMs, signal });
  await pause(drainMs, signal);
  const quiet = await watch(() => pause(quietMs, signal));
  for (const probe of probes) probe.setPaused(false);
  await waitForChecks(2);

  const openedByOthers = (quiet.opened / quiet.ms) * busy.ms;
  const openedByChecks = busy.opened - openedByOthers;
  // With many other connections, their variation alone could make up the difference.
  return toHabit(openedByChecks >= openedByOthers / 2 ? openedByChecks : 0);
}
