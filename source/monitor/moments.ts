import type { StackEvent } from '../base/events.ts';
import type { Incident } from '../stack/incidents.ts';
import type { Snapshot } from '../stack/snapshot.ts';
import type { Past } from './types.ts';

/**
 * Returns when an event was observed, in epoch ms by the local clock; snapshots from then on show its effect. For an
 * event from before monitoring began, returns the event's own time.
 */
export function seenFrom({ id, at, seenAt }: StackEvent): number {
  return id < 0 ? at : seenAt;
}

/** Returns the time of the first retained snapshot at or after `at`, the first to show what had happened by then. */
export function shownFrom(at: number, past: Pick<Past, 'beside'>): number {
  // Snapshot times are whole milliseconds.
  return past.beside(Math.ceil(at) - 0.5, 1) ?? at;
}

/** This many poll intervals without a snapshot are a gap: the machine was suspended or no monitor was running. */
const gapRounds = 3;

/** Whether the snapshot is too old to describe the stack at `moment` (epoch ms). */
export const isGap = ({ at, intervalMs }: Snapshot, moment: number): boolean => moment - at > gapRounds * intervalMs;

/** A snapshot that is at least this much older than a given second does not represent that second. */
const otherSecondMs = 1_500;

/** Steps by whole seconds while every second is retained; in older history, steps between the retained snapshots. */
function secondBeside(past: Steps['past'], at: number, by: 1 | -1): number | null {
  const whole = wholeSecondBeside(past.range, at, by);
  if (by === 1) {
    const next = past.beside(past.snapshotAt(at)?.at ?? at, 1);
    return next === null || whole === null ? next : Math.max(whole, next);
  }
  const kept = whole === null ? null : (past.snapshotAt(whole)?.at ?? null);
  return whole === null || kept === null || whole - kept < otherSecondMs ? whole : kept;
}

function wholeSecondBeside(range: Past['range'], at: number, by: 1 | -1): number | null {
  if (range === null) return null;
  const second = by === 1 ? Math.floor(at / 1_000) + 1 : Math.ceil(at / 1_000) - 1;
  const within = Math.min(Math.max(second * 1_000, range.from), range.to);
  return isBeside(within, at, by) ? within : null;
}

/** The history that the user can step through. */
export type Steps = {
  readonly past: Past;
  /** The events, in the order they were logged. */
  readonly events: readonly StackEvent[];
  readonly incidents: readonly Incident[];
};

/** Returns the time in epoch ms of the second, event or incident before (-1) or after (1) `at`; null if there is none. */
export function momentBeside(
  { past, events, incidents }: Steps,
  at: number,
  unit: 'second' | 'event' | 'incident',
  by: 1 | -1,
): number | null {
  const { range } = past;
  if (range === null) return null;
  if (unit === 'second') return secondBeside(past, at, by);
  const first = new Set(incidents.map(({ id }) => id));
  const moments = events
    .filter(({ id }) => unit === 'event' || first.has(id))
    .map((event) => shownFrom(seenFrom(event), past))
    .filter((moment) => isBeside(moment, at, by) && moment >= range.from && moment <= range.to);
  return moments.length === 0 ? null : moments.reduce((one, other) => (isBeside(one, other, by) ? other : one));
}

const isBeside = (moment: number, at: number, by: 1 | -1): boolean => (by === 1 ? moment > at : moment < at);
