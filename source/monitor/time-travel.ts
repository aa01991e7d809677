import type { StackEvent } from '../base/events.ts';
import type { Incident } from '../model/incident.ts';
import type { StackView } from '../model/view.ts';
import { assessSnapshot } from '../stack/assess.ts';
import { deriveIncidents } from '../stack/incidents.ts';
import { createListeners } from './store.ts';
import { adjacentTime, eventObservedAt, firstSnapshotTimeFrom } from './time-steps.ts';
import type { Monitor, TimeTravel } from './types.ts';

/** Navigates a running monitor's history. While the past is shown, new snapshots do not notify the listeners. */
export function createTimeTravel({ store, past }: Pick<Monitor, 'store' | 'past'>): TimeTravel {
  const listeners = createListeners();
  /** The past view being shown; null when live. */
  let pastView: { readonly at: number; readonly view: StackView } | null = null;
  let unsubscribe = (): void => {};

  /** Moves to a past time, clamped to the range of the retained snapshots. */
  function seek(to: number): void {
    const latest = store.get();
    if (latest === null || past.range === null) return;

    const at = Math.min(Math.max(to, past.range.from), past.range.to);
    const snapshot = past.snapshotAt(at);
    if (snapshot === null) return;

    const events = latest.events.filter((event) => eventObservedAt(event) <= at);
    const incidents = incidentsUntil(at, latest.incidents, events);
    const history = latest.history.until(at);
    pastView = { at, view: { snapshot, report: assessSnapshot(snapshot), events, incidents, history } };
    listeners.notify();
  }

  function toNow(): void {
    if (pastView === null) return;
    pastView = null;
    listeners.notify();
  }

  return {
    store: {
      get: () => pastView?.view ?? store.get(),
      subscribe(listener) {
        if (listeners.isEmpty()) unsubscribe = store.subscribe(() => pastView === null && listeners.notify());
        const remove = listeners.subscribe(listener);
        return () => {
          remove();
          if (listeners.isEmpty()) unsubscribe();
        };
      },
    },
    position: () => ({ at: pastView?.at ?? null, range: past.range, isAdvancing: pastView === null }),
    step(unit, by) {
      const latest = store.get();
      if (latest === null || (pastView === null && by === 1)) return;

      const { events, incidents } = latest;
      // From the live view, start at infinity so that an event in the latest snapshot also counts as earlier.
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
  const isOver = ({ to }: Incident): boolean => to !== null && to <= at;
  if (begun.every(isOver)) return begun;
  const rebuilt = deriveIncidents(events);
  // An incident whose first events have been evicted from the log cannot be rebuilt.
  return begun
    .map((incident) => (isOver(incident) ? incident : rebuilt.find(({ id }) => id === incident.id)))
    .filter((incident) => incident !== undefined);
}
