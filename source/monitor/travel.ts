import type { StackEvent } from '../base/events.ts';
import { report as assess } from '../stack/assess.ts';
import { type Incident, incidentsOf } from '../stack/incidents.ts';
import { momentBeside, seenFrom, shownFrom } from './moments.ts';
import type { Past, Store, Travel, View } from './types.ts';

/**
 * Navigates the history that the monitor has collected since it started. The live position shows `store`. At a past
 * position the monitor keeps running, but listeners are notified only of moves. Stepping past the end returns to live.
 */
export function createTravel({ store, past }: { readonly store: Store; readonly past: Past }): Travel {
  const listeners = new Set<() => void>();
  /** The past view being shown; null when live. */
  let there: { readonly at: number; readonly view: View } | null = null;
  let unsubscribe = (): void => {};
  const tell = (): void => {
    for (const listener of listeners) listener();
  };

  /** Moves to a past time. Does nothing if no snapshot is retained for it. */
  function go(to: number): void {
    const latest = store.get();
    if (latest === null || past.range === null) return;
    const at = Math.min(Math.max(to, past.range.from), past.range.to);
    const snapshot = past.snapshotAt(at);
    if (snapshot === null) return;
    const events = latest.events.filter((event) => seenFrom(event) <= at);
    const incidents = incidentsUntil(at, latest.incidents, events);
    there = { at, view: { snapshot, report: assess(snapshot), events, incidents, history: latest.history.until(at) } };
    tell();
  }

  function toNow(): void {
    if (there === null) return;
    there = null;
    tell();
  }

  return {
    store: {
      get: () => there?.view ?? store.get(),
      subscribe(listener) {
        if (listeners.size === 0) unsubscribe = store.subscribe(() => there === null && tell());
        listeners.add(listener);
        return () => {
          listeners.delete(listener);
          if (listeners.size === 0) unsubscribe();
        };
      },
    },
    position: () => ({ at: there?.at ?? null, range: past.range, moves: there === null }),
    step(unit, by) {
      const latest = store.get();
      if (latest === null || (there === null && by === 1)) return;
      const { events, incidents } = latest;
      const at = there?.at ?? (unit === 'second' ? latest.snapshot.at : Infinity);
      const to = momentBeside({ past, events, incidents }, at, unit, by);
      if (to !== null) go(to);
      else if (by === 1) toNow();
    },
    goTo: (to) => go(shownFrom(to, past)),
    toNow,
    play: null,
  };
}

/** Returns the incidents as they were known at `at`: those still ongoing then have no end yet. */
function incidentsUntil(
  at: number,
  incidents: readonly Incident[],
  events: readonly StackEvent[],
): readonly Incident[] {
  const begun = incidents.filter(({ from }) => from <= at);
  const over = ({ to }: Incident): boolean => to !== null && to <= at;
  if (begun.every(over)) return begun;
  const then = incidentsOf(events);
  // An incident whose first events have been evicted from the log cannot be rebuilt.
  return begun.flatMap((incident) => (over(incident) ? incident : (then.find(({ id }) => id === incident.id) ?? [])));
}
