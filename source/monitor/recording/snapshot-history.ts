import type { Report } from '../../model/report.ts';
import type { Snapshot } from '../../model/snapshot.ts';
import { systemNames } from '../../systems/by-system.ts';
import type { SnapshotHistory } from '../types.ts';
import { diffJson } from './snapshot-diff.ts';
import { createSnapshotGroup, type SnapshotGroup } from './snapshot-group.ts';

const minuteMs = 60_000;

/** The retention tiers: snapshot interval, duration of a group (compressed as a unit) and retention time. */
const retentionTiers = [
  { everyMs: 0, groupMs: minuteMs, keptMs: 10 * minuteMs },
  { everyMs: 10_000, groupMs: 10 * minuteMs, keptMs: 120 * minuteMs },
  { everyMs: minuteMs, groupMs: 60 * minuteMs, keptMs: 1_440 * minuteMs },
] as const;
/** Maximum extra snapshots per group for verdict changes, so that a flapping verdict cannot exhaust memory. */
const maxChangesPerGroup = 60;

type RetentionTier = (typeof retentionTiers)[number];

/**
 * A bounded snapshot history: every snapshot for ten minutes, one per ten seconds for two hours, one per minute for a
 * day, plus those where a verdict changed. Every tier is filled from the start, so ageing only needs to drop old data.
 */
export function createSnapshotHistory(): SnapshotHistory & {
  keep(snapshot: Snapshot, report: Report): void;
  bytes(): number;
} {
  const tierStores = retentionTiers.map(createTierStore);
  let last: Snapshot | null = null;
  let verdicts = '';
  /** The group that was read last, kept decompressed for the next lookup. */
  let opened: { readonly group: SnapshotGroup; readonly snapshot: (index: number) => Snapshot } | null = null;

  /** Whether only the time differs from the last snapshot, as happens when an event is published between polls. */
  function isRepeated(snapshot: Snapshot): boolean {
    if (last === null || snapshot.at < last.at || snapshot.at - last.at > snapshot.intervalMs / 2) return false;
    const changes = diffJson(last, snapshot);
    const timeChangeCount = snapshot.at === last.at ? 0 : 1;
    return changes.length <= timeChangeCount;
  }

  return {
    get range() {
      const from = Math.min(...tierStores.map((tier) => tier.firstTime()));
      return last === null || from > last.at ? null : { from, to: last.at };
    },
    keep(snapshot, report) {
      if (isRepeated(snapshot)) return;

      if (last !== null && snapshot.at < last.at) {
        // The clock was set back: drop the snapshots now in the future, or they would interleave with new ones.
        for (const tier of tierStores) tier.truncate(snapshot.at);
        opened = null;
      }

      const current = serializeVerdicts(report);
      const hasVerdictChanged = last !== null && current !== verdicts;
      for (const tier of tierStores) tier.keep(snapshot, hasVerdictChanged);
      verdicts = current;
      last = snapshot;
    },
    snapshotAt(at) {
      const candidates = tierStores
        .map((tier) => tier.findLast(at, 'at-or-before'))
        .filter((location) => location !== null);
      const [latest] = candidates.sort((a, b) => b.at - a.at);
      if (latest === undefined) return null;
      if (opened?.group !== latest.group) opened = { group: latest.group, snapshot: latest.group.open() };
      return opened.snapshot(latest.index);
    },
    adjacentTime(at, by) {
      const candidates = tierStores.map((tier) =>
        by === 1 ? tier.timeAfter(at) : (tier.findLast(at, 'before')?.at ?? null),
      );
      const times = candidates.filter((time) => time !== null);
      if (times.length === 0) return null;
      return by === 1 ? Math.min(...times) : Math.max(...times);
    },
    bytes: () => tierStores.reduce((sum, tier) => sum + tier.bytes(), 0),
  };
}

const serializeVerdicts = (report: Report): string =>
  [report.verdict.level, ...systemNames.map((system) => report[system]?.verdict)].join();

type SnapshotLocation = { readonly group: SnapshotGroup; readonly index: number; readonly at: number };

/** Stores the snapshots of one retention tier, oldest first. */
function createTierStore({ everyMs, groupMs, keptMs }: RetentionTier) {
  let groups: SnapshotGroup[] = [];
  /**
   * The group being filled. `number` is the index of the period that it covers, counted from the epoch. `changes`
   * counts the extra snapshots that it holds for verdict changes.
   */
  let current: { readonly group: SnapshotGroup; readonly number: number; changes: number } | null = null;
  let lastAt = Number.NEGATIVE_INFINITY;

  /** Returns the group for a time. Starting a new one closes the previous group, and drops those that have expired. */
  function groupFor(at: number): NonNullable<typeof current> {
    const number = Math.floor(at / groupMs);
    if (current?.number === number) return current;
    current?.group.close();
    current = { group: createSnapshotGroup(), number, changes: 0 };
    const retained = groups.filter(({ times }) => (times.at(-1) ?? 0) >= at - keptMs);
    groups = [...retained, current.group];
    return current;
  }

  return {
    keep(snapshot: Snapshot, hasVerdictChanged: boolean): void {
      const isDue = everyMs === 0 || Math.floor(snapshot.at / everyMs) !== Math.floor(lastAt / everyMs);
      if (!isDue && !hasVerdictChanged) return;

      const target = groupFor(snapshot.at);
      if (!isDue) {
        if (target.changes >= maxChangesPerGroup) return;
        target.changes += 1;
      }

      target.group.add(snapshot);
      lastAt = snapshot.at;
    },
    findLast(at: number, bound: 'before' | 'at-or-before'): SnapshotLocation | null {
      for (let nth = groups.length - 1; nth >= 0; nth -= 1) {
        const group = groups[nth] as SnapshotGroup;
        const index = group.times.findLastIndex((time) => time < at || (bound === 'at-or-before' && time === at));
        if (index >= 0) return { group, index, at: group.times[index] as number };
      }
      return null;
    },
    timeAfter(at: number): number | null {
      const group = groups.find(({ times }) => (times.at(-1) ?? at) > at);
      return group?.times.find((time) => time > at) ?? null;
    },
    firstTime: (): number => groups[0]?.times[0] ?? Number.POSITIVE_INFINITY,
    /** Discards the snapshots taken after `at`. That closes the group being filled, so the next snapshot starts one. */
    truncate(at: number): void {
      for (const group of groups) if ((group.times.at(-1) ?? at) > at) group.truncate(at);
      groups = groups.filter(({ times }) => times.length > 0);
      if (lastAt > at) current = null;
      lastAt = Math.min(lastAt, at);
    },
    bytes: (): number => groups.reduce((sum, group) => sum + group.bytes(), 0),
  };
}
