import process from 'node:process';
import type { MemberAccess } from '../model/access.ts';
import type { Orchestrator } from '../platform/orchestrator.ts';
import type { Platform } from '../platform/platform.ts';
import { requireCapability } from '../platform/platform.ts';
import type { DrillContext, DrillFacts, DrillPlan, JournalEntry } from '../systems/kit/drills/types.ts';
import { drillSupportBySystem } from './drill-support.ts';
import { hasNetem } from './faults/fault-network.ts';
import { isAbandonedEntry } from './journal/heal.ts';
import { isEntryOnEngine, type Journal } from './journal/journal.ts';
import { isLedgerCleanupEntry } from './journal/journal-entry.ts';
import { requestFaultNames } from './request-faults.ts';

export const emptyDrillFacts: DrillFacts = { netem: null, remote: null, journal: [], running: null };

/** Reads the planning facts that a snapshot lacks. Keeps `netem` from `before`, since the kernel does not change. */
export async function readDrillFacts(context: DrillContext, journal: Journal, before: DrillFacts): Promise<DrillFacts> {
  const { engine, project } = context;
  const access = await context.survey();
  const [details, listed] = await Promise.all([engine.list(), journal.list()]);
  const entries = listed.entries.filter(
    (entry) => entry.project === project && isEntryOnEngine(context.env, entry, engine.address),
  );
  const isAbandoned = await Promise.all(entries.map((entry) => isAbandonedEntry(entry, Date.now())));
  // If an earlier drill in this process could not delete its test writes, that must not block a new drill.
  const isOwnLedgerLeftover = (entry: JournalEntry) =>
    entry.undo.length > 0 && isLedgerCleanupEntry(entry) && entry.owner.pid === process.pid;
  const activeEntry = entries.find((entry, index) => !isAbandoned[index] && !isOwnLedgerLeftover(entry));
  const systemFacts = [...drillSupportBySystem].map(([system, { facts }]) => {
    const names = new Set(access.flatMap(({ member }) => (member.system === system ? [member.container] : [])));
    return facts?.(details.filter(({ container }) => names.has(container.name)));
  });
  return {
    ...Object.assign({}, ...systemFacts),
    ...(engine.orchestrator && { forbidden: await findForbiddenFaults(engine.orchestrator) }),
    netem: before.netem,
    remote: engine.local ? null : engine.machine.name,
    journal: entries.filter((_, index) => isAbandoned[index]),
    running: activeEntry === undefined ? null : { pid: activeEntry.owner.pid, drill: activeEntry.drill },
  };
}

async function findForbiddenFaults({
  status,
  missingPermissions,
}: Orchestrator): Promise<Readonly<Record<string, string>>> {
  const kinds = [...status().faults, ...requestFaultNames()];
  const missing = await Promise.all(kinds.map(missingPermissions));
  return Object.fromEntries(kinds.flatMap((kind, index) => (missing[index] == null ? [] : [[kind, missing[index]]])));
}

/** Checks whether the engine's kernel supports netem, using a sidecar of a running member. Needs the helper image. */
export async function detectNetemSupport(engine: Platform, project: string): Promise<boolean | null> {
  const running = (await engine.list()).find(
    ({ container }) =>
      container.project === project && container.state === 'running' && engine.refusal?.(container.id, 'delay') == null,
  );
  return running === undefined ? null : hasNetem(requireCapability(engine, 'control'), running.container.id, project);
}

/** Reads fast-changing facts just before the fault is injected, for the systems that the plan covers. */
export async function readPreInjectionFacts(
  { predictions }: DrillPlan,
  access: readonly MemberAccess[],
): Promise<Partial<DrillFacts>> {
  const queries = Object.keys(predictions).map((name) => drillSupportBySystem.get(name)?.preInjectionFacts?.(access));
  return Object.assign({}, ...(await Promise.all(queries)));
}
