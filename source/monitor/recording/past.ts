import type { Report } from '../../stack/report.ts';
import type { Snapshot } from '../../stack/snapshot.ts';
import { systemNames } from '../../systems/by-system.ts';
import type { Past } from '../types.ts';
import { createGroup, type Group } from './past-group.ts';
import { changesBetween } from './snapshot-shape.ts';

const minute = 60_000;

/** The retention tiers: snapshot interval, duration of a group (compressed as a unit) and retention time. */
const grains = [
  { everyMs: 0, groupMs: minute, keptMs: 10 * minute },
  { everyMs: 10_000, groupMs: 10 * minute, keptMs: 120 * minute },
  { everyMs: minute, groupMs: 60 * minute, keptMs: 1_440 * minute },
] as const;
/** Maximum extra snapshots per group for verdict changes, so that a flapping verdict cannot exhaust memory. */
const mostChanges = 60;

type Grain = (typeof grains)[number];

/**
 * A bounded snapshot history: every snapshot for ten minutes, one per ten seconds for two hours, one per minute for a
 * day, plus those where a verdict changed. Every tier is filled from the start, so ageing only needs to drop old data.
 */
export function createPast(): Past & {
  keep(snapshot: Snapshot, report: Report): void;
  /** Returns the memory used. */
  bytes(): number;
} {
  const shelves = grains.map(createShelf);
  let last: Snapshot | null = null;
  let verdicts = '';
  let opened: { readonly group: Group; readonly snapshot: (index: number) => Snapshot } | null = null;

  /** Whether only the time differs from the last snapshot, as happens when an event is published between polls. */
  function isRepeated(snapshot: Snapshot): boolean {
    if (last === null || snapshot.at < last.at || snapshot.at - last.at > snapshot.intervalMs / 2) return false;
    const changes = changesBetween(last, snapshot);
    return changes.length <= (snapshot.at === last.at ? 0 : 1);
  }

  return {
    get range() {
      const from = Math.min(...shelves.map((shelf) => shelf.first()));
      return last === null || from > last.at ? null : { from, to: last.at };
    },
    keep(snapshot, report) {
      if (isRepeated(snapshot)) return;
      if (last !== null && snapshot.at < last.at) {
        // The clock was set back: drop the snapshots now in the future, or they would interleave with new ones.
        for (const shelf of shelves) shelf.cut(snapshot.at);
        opened = null;
      }
      const now = verdictsOf(report);
      for (const shelf of shelves) shelf.keep(snapshot, last !== null && now !== verdicts);
      verdicts = now;
      last = snapshot;
    },
    snapshotAt(at) {
      const found = shelves.map((shelf) => shelf.before(at, true)).filter((place) => place !== null);
      const best = found.reduce<Place | null>(
        (best, place) => (best !== null && best.at >= place.at ? best : place),
        null,
      );
      if (best === null) return null;
      if (opened?.group !== best.group) opened = { group: best.group, snapshot: best.group.open() };
      return opened.snapshot(best.index);
    },
    beside(at, by) {
      const found = shelves.map((shelf) => (by === 1 ? shelf.after(at) : (shelf.before(at, false)?.at ?? null)));
      const times = found.filter((time) => time !== null);
      if (times.length === 0) return null;
      return by === 1 ? Math.min(...times) : Math.max(...times);
    },
    bytes: () => shelves.reduce((sum, shelf) => sum + shelf.bytes(), 0),
  };
}

const verdictsOf = (report: Report): string =>
  [report.verdict.level, ...systemNames.map((system) => report[system]?.verdict)].join();

type Place = { readonly group: Group; readonly index: number; readonly at: number };

/** Stores the snapshots of one retention tier, oldest first. */
function createShelf({ everyMs, groupMs, keptMs }: Grain) {
  let groups: Group[] = [];
  /** The open group, and the number of the time interval it covers. */
  let current: { readonly group: Group; readonly number: number; changes: number } | null = null;
  let lastAt = Number.NEGATIVE_INFINITY;

  function groupFor(at: number): NonNullable<typeof current> {
    const number = Math.floor(at / groupMs);
    if (current?.number === number) return current;
    current?.group.close();
    current = { group: createGroup(), number, changes: 0 };
    groups = [...groups.filter(({ times }) => (times.at(-1) ?? 0) >= at - keptMs), current.group];
    return current;
  }

  return {
    keep(snapshot: Snapshot, isChange: boolean): void {
      const isDue = everyMs === 0 || Math.floor(snapshot.at / everyMs) !== Math.floor(lastAt / everyMs);
      if (!isDue && !isChange) return;
      const into = groupFor(snapshot.at);
      if (!isDue) {
        if (into.changes >= mostChanges) return;
        into.changes += 1;
      }
      into.group.add(snapshot);
      lastAt = snapshot.at;
    },
    /** Finds the last snapshot taken before `at`, or exactly at it if `orAt` is set. */
    before(at: number, orAt: boolean): Place | null {
      for (let nth = groups.length - 1; nth >= 0; nth -= 1) {
        const group = groups[nth] as Group;
        const index = group.times.findLastIndex((time) => time < at || (orAt && time === at));
        if (index >= 0) return { group, index, at: group.times[index] as number };
      }
      return null;
    },
    after(at: number): number | null {
      const group = groups.find(({ times }) => (times.at(-1) ?? at) > at);
      return group?.times.find((time) => time > at) ?? null;
    },
    first: (): number => groups[0]?.times[0] ?? Number.POSITIVE_INFINITY,
    cut(at: number): void {
      for (const group of groups) if ((group.times.at(-1) ?? at) > at) group.cut(at);
      groups = groups.filter(({ times }) => times.length > 0);
      if (lastAt > at) current = null;
      lastAt = Math.min(lastAt, at);
    },
    bytes: (): number => groups.reduce((sum, group) => sum + group.bytes(), 0),
  };
}
