/**
 * Finds out, before an imitated failover, whether the applications keep a pool or connect for each request. It compares
 * the server's count of opened connections with the number of health checks, because a short connection is rarely
 * listed.
 */

import { classifyConnectionUse } from '../../application/connection-use.ts';
import type { AppProbe } from '../../application/probe.ts';
import { pause, waitUntil } from '../../base/wait.ts';
import type { MemberAccess } from '../../model/access.ts';
import type { OpenConnections } from '../../systems/contract/drills/single-server.ts';
import type { DrillPlan } from '../../systems/contract/drills/types.ts';
import { listOpenConnections, noOpenConnectionError } from './single-server.ts';

export type ConnectionHabits = {
  /** On every target server, the applications connect for each health check and keep no connection open. */
  readonly isPerRequest: boolean;
  /** On some target, each check opens a connection although others stay open, so the checks may never use the pool. */
  readonly mayBypassPool: boolean;
  /** The names of the targets on which the applications connect for each check and keep no connection open. */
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
/** How long after a response the server may take to count the request's connection. */
const drainMs = 300;
/** For how long the other clients' connections are counted, while the checks are paused. */
const quietMs = 1_000;

/** Call this before `--workload` starts. @throws StackError `precondition` if no application is connected */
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

/** Classifies how the applications use one server, from the connections that it counts during their checks. */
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

  /** Counts the connections and the checks while `wait` runs. `hasLasting` is true if a connection stayed open throughout. */
  async function countDuring(wait: () => Promise<unknown>) {
    const before = await list();
    const start = performance.now();
    const countChecks = startCounting();
    await wait();
    const after = await list();
    signal.throwIfAborted();
    return {
      // Subtract the connection that paws-top opened to read the list.
      opened: Math.max(0, (after.totalOpened ?? 0) - (before.totalOpened ?? 0) - 1),
      checks: countChecks(),
      ms: performance.now() - start,
      hasClients: after.clients.length > 0,
      hasLasting: after.clients.some(({ id }) => before.clients.some((client) => client.id === id)),
    };
  }

  const busy = await countDuring(() => waitForChecks(checksToWatch));
  const { hasClients, hasLasting, checks: requests } = busy;
  const toHabit = (opened: number) => ({ hasClients, use: classifyConnectionUse({ requests, opened, hasLasting }) });
  const habit = toHabit(busy.opened);
  if (habit.use === 'pooled') return habit;

  // The server counts all clients' connections. Pause the checks to measure how many the other clients open.
  for (const probe of probes) probe.setPaused(true);
  // Wait for the requests in flight. A read may be sent up to `read.within` after its write.
  const timeoutMs = maxWaitMs + Math.max(...probes.map(({ writer }) => writer?.withinMs ?? 0));
  await waitUntil(() => probes.every((probe) => probe.isIdle()), { intervalMs, timeoutMs, signal });
  await pause(drainMs, signal);
  const quiet = await countDuring(() => pause(quietMs, signal));
  for (const probe of probes) probe.setPaused(false);
  await waitForChecks(2);

  const openedByOthers = (quiet.opened / quiet.ms) * busy.ms;
  const openedByChecks = busy.opened - openedByOthers;
  // A difference below half of the other clients' connections may be mere variation, so it counts as zero.
  return toHabit(openedByChecks >= openedByOthers / 2 ? openedByChecks : 0);
}
