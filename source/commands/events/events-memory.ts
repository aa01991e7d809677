import type { Told } from '../../base/events.ts';
import { plain } from '../../base/format.ts';
import { whoOf } from '../../drills/journal/fault-log.ts';
import { engineTells, outcomeOf } from '../../drills/journal/follow-drills.ts';
import type { EngineEvent } from '../../engine/types.ts';
import type { Snapshot } from '../../stack/snapshot.ts';
import type { DrillReport, JournalEntry } from '../../systems/kit/drills/types.ts';
import type { System } from '../../systems/system.ts';
import { systems } from '../../systems/systems.ts';
import { type Boxed, containerMemories, faultWords } from './events-containers.ts';

/** The raw sources from which a stack's past events are reconstructed. */
export type Memory = {
  readonly snapshot: Snapshot;
  readonly engine: readonly EngineEvent[];
  /** The stack's existing containers, with their last exit and start times. */
  readonly boxes: readonly Boxed[];
  readonly reports: readonly DrillReport[];
  /** Journal entries of faults that have not been undone yet. */
  readonly faults: readonly JournalEntry[];
  /** How far the clock of the engine and its containers is ahead of the local clock, ms. */
  readonly aheadMs: number;
};

/** Converts the sources to events between `since` and `until` (epoch ms), sorted by time. Pure. */
export function memories(memory: Memory, { since, until }: { readonly since: number; readonly until: number }): Told[] {
  const { snapshot, reports, aheadMs } = memory;
  const byOurs = (event: Told): Told => ({ ...event, at: event.at - aheadMs });
  const containers = containerMemories(memory, (label, at) => {
    const drill = whoBroke(reports, label, at - aheadMs);
    return drill === null ? null : { by: byDrill(drill.drill), fault: drill.fault };
  }).map(byOurs);
  const told = [
    ...containers,
    ...Object.values<System>(systems)
      .flatMap(({ remembers }) => remembers?.(snapshot) ?? [])
      .map(byOurs),
    ...reports.flatMap((report) => drillMemories(report, containers)),
    ...memory.faults.filter(isFault).map(faultMemory),
  ];
  return told.filter(({ at }) => at >= since && at <= until).sort((a, b) => a.at - b.at);
}

/** Matching tolerance: the engine reports a drill's fault slightly before or after the time the drill recorded. */
const aboutMs = 1_000;

/** Returns the report of the drill that was targeting this container at the given time, or null. */
function whoBroke(reports: readonly DrillReport[], label: string, at: number): DrillReport | null {
  const found = reports.findLast(({ injectedAt, endedAt, target }) => {
    if (injectedAt === null || !target.split(', ').includes(label)) return false;
    return at >= Date.parse(injectedAt) - aboutMs && at <= Date.parse(endedAt) + aboutMs;
  });
  return found ?? null;
}

/** Describes an injected fault: `patroni1 killed`, `partition of redis2`. */
export const brokenText = ({ fault, target }: Pick<DrillReport, 'fault' | 'target'>): string =>
  plain(faultWords[fault] === undefined ? `${fault} of ${target}` : `${target} ${faultWords[fault]}`);

const byDrill = (id: string): string => `drill ${plain(id)}`;

/** Returns events for a drill's fault (unless a container event already covers it) and for its result. */
function drillMemories(report: DrillReport, containers: readonly Told[]): Told[] {
  const { drill, target, fault, injectedAt, endedAt } = report;
  const by = byDrill(drill);
  const common = { source: 'paws-top', subject: plain(target) || null, by } as const;
  const brokenAt = injectedAt === null ? Number.NaN : Date.parse(injectedAt);
  // A stopped container takes time to exit, and the engine reports it only then.
  const toldBy = (engineTells.has(fault) ? Date.parse(endedAt) : brokenAt) + aboutMs;
  const seen = containers.some(
    ({ by: doer, level, at }) => doer === by && level !== 'good' && at >= brokenAt - aboutMs && at <= toldBy,
  );
  return [
    ...(Number.isNaN(brokenAt) || seen
      ? []
      : [{ ...common, at: brokenAt, level: 'warning' as const, text: brokenText(report) }]),
    { ...outcomeOf(report), by },
  ];
}

/** An entry that only cleans up a ledger is not a fault. */
const isFault = ({ undo }: JournalEntry): boolean => !undo.every(({ op }) => op === 'clean-ledger');

const faultMemory = (entry: JournalEntry): Told => ({
  at: entry.createdAt,
  source: 'paws-top',
  by: whoOf(entry),
  subject: null,
  level: 'warning',
  text: plain(`${entry.what}, not undone yet`),
});
