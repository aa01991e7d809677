/** Finds the times to which the user can step in the history, both in a running monitor and in a recording. */
import type { StackEvent } from '../base/events.ts';
import type { Incident } from '../model/incident.ts';
import type { Snapshot } from '../model/snapshot.ts';
import type { SnapshotHistory } from './types.ts';

/** Returns when an event was observed, in local epoch ms; for an event from before monitoring began, its own time. */
export function eventObservedAt({ id, at, seenAt }: StackEvent): number {
  // Events from before monitoring began have negative IDs.
  return id < 0 ? at : seenAt;
}

/** Returns the time of the first retained snapshot at or after `at`, the first to show what had happened by then. */
export function firstSnapshotTimeFrom(at: number, past: Pick<SnapshotHistory, 'adjacentTime'>): number {
  return findSnapshotTimeFrom(at, past) ?? at;
}

/** Returns the time of the first retained snapshot at or after `at`, or null if there is none. */
export function findSnapshotTimeFrom(at: number, past: Pick<SnapshotHistory, 'adjacentTime'>): number | null {
  // Snapshot times are whole milliseconds, so starting half of one earlier includes `at` itself.
  return past.adjacentTime(Math.ceil(at) - 0.5, 1);
}

/** Counts the items at or before `at` in a list that is sorted by time. */
export function countAtOrBefore<T>(items: readonly T[], at: number, timeOf: (item: T) => number): number {
  let low = 0;
  let high = items.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (timeOf(items[middle] as T) <= at) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** More than this many poll intervals without a snapshot count as a gap, e.g. while the machine was suspended. */
const gapIntervals = 3;

/** Whether the snapshot is too old to describe the stack at `time` (epoch ms). */
export const isSnapshotTooOldAt = ({ at, intervalMs }: Snapshot, time: number): boolean =>
  time - at > gapIntervals * intervalMs;

/** A snapshot that is at least this much older than a given second does not represent that second. */
const maxSnapshotLagMs = 1_500;

/** Steps by whole seconds while every second is retained; in older history, steps between the retained snapshots. */
function adjacentSecond(past: SteppableHistory['past'], at: number, direction: 1 | -1): number | null {
  const wholeSecond = adjacentWholeSecond(past.range, at, direction);
  if (direction === 1) {
    // Go to the next whole second, or further if that would still show the same snapshot.
    const next = past.adjacentTime(past.snapshotAt(at)?.at ?? at, 1);
    return next === null || wholeSecond === null ? next : Math.max(wholeSecond, next);
  }

  if (wholeSecond === null) return null;

  // Go to the previous whole second, or further back to its snapshot if that is much older.
  const snapshot = past.snapshotAt(wholeSecond);
  return snapshot === null || wholeSecond - snapshot.at < maxSnapshotLagMs ? wholeSecond : snapshot.at;
}

function adjacentWholeSecond(range: SnapshotHistory['range'], at: number, direction: 1 | -1): number | null {
  if (range === null) return null;
  const second = direction === 1 ? Math.floor(at / 1_000) + 1 : Math.ceil(at / 1_000) - 1;
  const clamped = Math.min(Math.max(second * 1_000, range.from), range.to);
  return isInDirection(clamped, at, direction) ? clamped : null;
}

export type SteppableHistory = {
  readonly past: SnapshotHistory;
  /** The events, in the order they were logged. */
  readonly events: readonly StackEvent[];
  readonly incidents: readonly Incident[];
};

/** Returns the time in epoch ms of the second, event or incident before (-1) or after (1) `at`; null if there is none. */
export function adjacentTime(
  { past, events, incidents }: SteppableHistory,
  at: number,
  unit: 'second' | 'event' | 'incident',
  direction: 1 | -1,
): number | null {
  const { range } = past;
  if (range === null) return null;
  if (unit === 'second') return adjacentSecond(past, at, direction);

  // An incident has the ID of its first event.
  const firstEventIds = new Set(incidents.map(({ id }) => id));
  const times = events
    .filter(({ id }) => unit === 'event' || firstEventIds.has(id))
    .map((event) => firstSnapshotTimeFrom(eventObservedAt(event), past))
    .filter((time) => isInDirection(time, at, direction) && time >= range.from && time <= range.to);
  if (times.length === 0) return null;
  return times.reduce((nearest, time) => (direction === 1 ? Math.min(nearest, time) : Math.max(nearest, time)));
}

const isInDirection = (time: number, at: number, direction: 1 | -1): boolean =>
  direction === 1 ? time > at : time < at;
