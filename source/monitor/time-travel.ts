import type { StackEvent } from '../base/events.ts';
import { assessSnapshot as assess } from '../stack/assess.ts';
import { type Incident, incidentsOf } from '../stack/incidents.ts';
import { adjacentTime, eventObservedAt, firstSnapshotTimeFrom } from './time-steps.ts';
import type { Monitor, StackView, TimeTravel } from './types.ts';

/**
 * Navigates the history that the monitor has collected since it started. The live position shows `store`. At a past
 * position the monitor keeps running, but listeners are notified only of moves. Stepping past the end returns to live.
 */
export function createTimeTravel({ store, past }: Pick<Monitor, 'store' | 'past'>): TimeTravel {
  const listeners = new Set<() => void>();
  /** The past view being shown; null when live. */
  let pastView: { readonly at: number; readonly view: StackView } | null = null;
  let unsubscribe = (): void => {};
  const notifyListeners = (): void => {
    for (const listener of listeners) listener();
  };

  /** Moves to a past time. Does nothing if no snapshot is retained for it. */
  function seek(to: number): void {
    const latest = store.get();
    if (latest === null || past.range === null) return;
    const at = Math.min(Math.max(to, past.range.from), past.range.to);
    const snapshot = past.snapshotAt(at);
    if (snapshot === null) return;
    const events = latest.events.filter((event) => eventObservedAt(event) <= at);
    const incidents = incidentsUntil(at, latest.incidents, events);
    const history = latest.history.until(at);
    pastView = { at, view: { snapshot, report: assess(snapshot), events, incidents, history } };
    notifyListeners();
  }

  function toNow(): void {
    if (pastView === null) return;
    pastView = null;
    notifyListeners();
  }

  return {
    store: {
      get: () => pastView?.view ?? store.get(),
      subscribe(listener) {
        if (listeners.size === 0) unsubscribe = store.subscribe(() => pastView === null && notifyListeners());
        listeners.add(listener);
        return () => {
          listeners.delete(listener);
          if (listeners.size === 0) unsubscribe();
        };
      },
    },
    position: () => ({ at: pastView?.at ?? null, range: past.range, isAdvancing: pastView === null }),
    step(unit, by) {
      const latest = store.get();
      if (latest === null || (pastView === null && by === 1)) return;
      const { events, incidents } = latest;
      const at = pastView?.at ?? (unit === 'second' ? latest.snapshot.at : Infinity);
      const to = adjacentTime({ past, events, incidents }, at, unit, by);
      if (to !== null) seek(to);
      else if (by === 1) toNow();
    },
    goTo: (to) => seek(firstSnapshotTimeFrom(to, past)),
    toNow,
    play: null,
  };
}

/** Returns the incidents as they were known at `at`: those still ongoing then have no end yet. */
function incidentsUntil(at: number, incidents: readonly Incident[], events: readonly StackEvent[]) {
  const begun = incidents.filter(({ from }) => from <= at);
  const over = ({ to }: Incident): boolean => to !== null && to <= at;
  if (begun.every(over)) return begun;
  const rebuilt = incidentsOf(events);
  // An incident whose first events have been evicted from the log cannot be rebuilt.
  return begun.flatMap((incident) =>
    over(incident) ? incident : (rebuilt.find(({ id }) => id === incident.id) ?? []),
  );
}
