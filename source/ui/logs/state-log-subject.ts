import type { StackEvent } from '../../base/events.ts';
import { displayName } from '../../base/replicas.ts';
import type { View } from '../../monitor/types.ts';
import { filterFor } from '../../text/filter.ts';
import { placeOf, subjectAt } from '../detail/subject.ts';
import { eventIdOf, type Shown, selectedEvent, type UiState } from '../layers.ts';
import { keyOf } from '../overview/containers.ts';
import { eventText } from '../overview/timeline.ts';

/** The services and the time to open a log for. */
export type LogSubject = {
  /** Null means all services. */
  readonly services: readonly string[] | null;
  /** Epoch ms, or null for now. */
  readonly at: number | null;
};

/** Returns the selected row's service (all if it has none), at the selected event's time or else the displayed time. */
export function logSubject(state: UiState, shown: Shown, view: View | null): LogSubject {
  const place = placeOf(state, shown);
  if (view === null || place === null) return { services: null, at: state.past };
  const at = place.pane === 'timeline' ? selectedMoment(state, shown, view) : state.past;
  const name = subjectAt(view, place.pane, place.key)?.container;
  const container = view.snapshot.containers.find((row) => keyOf(row) === name);
  return { services: container === undefined ? null : [displayName(container)], at };
}

/** Returns the time of the selected event, or null if there is none. */
export function selectedMoment(state: UiState, shown: Shown, view: View | null): number | null {
  const key = selectedEvent(state, shown.keys);
  return view?.events.find(({ id }) => key !== undefined && String(id) === eventIdOf(key))?.at ?? null;
}

/** Closes all layers and selects the timeline event nearest to a time. Returns null if there are no events. */
export function atEvent(state: UiState, events: readonly StackEvent[], ms: number): UiState | null {
  let nearest: StackEvent | undefined;
  for (const event of events) {
    if (nearest === undefined || Math.abs(event.at - ms) <= Math.abs(nearest.at - ms)) nearest = event;
  }
  if (nearest === undefined) return null;
  const { timeline = '', ...filters } = state.filters;
  return {
    ...state,
    layers: [],
    typing: false,
    pane: 'timeline',
    selected: { ...state.selected, timeline: String(nearest.id) },
    // Clear the timeline filter if it would hide the event.
    filters: filterFor(timeline).matches(eventText(nearest)) ? state.filters : filters,
  };
}
