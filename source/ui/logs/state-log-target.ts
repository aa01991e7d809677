import type { StackEvent } from '../../base/events.ts';
import { displayName } from '../../base/replicas.ts';
import { listAllContainers } from '../../model/snapshot.ts';
import type { StackView } from '../../model/view.ts';
import type { ListedError } from '../../systems/contract/pane.ts';
import { createTextFilter } from '../../text/filter.ts';
import { findRowTarget, selectedPaneAndKey } from '../detail/targets.ts';
import { eventIdFromRowKey, type ScreenLayout, selectedEventKey, type UiState } from '../layers.ts';
import { containerKeyOf } from '../overview/containers.ts';
import { eventSearchText } from '../overview/timeline.ts';

/** The services and the time to open a log for. */
export type LogTarget = {
  /** Null means all services. */
  readonly services: readonly string[] | null;
  /** Epoch ms, or null for now. */
  readonly at: number | null;
};

/**
 * Returns the log to open for the selected row: its service, or all services if it has none or the overview shows all.
 * The log opens at the time of the selected event or error, or else at the displayed time.
 */
export function selectedLogTarget(
  state: UiState,
  layout: ScreenLayout,
  view: StackView | null,
  errors: readonly ListedError[] = [],
): LogTarget {
  const selectedRow = selectedPaneAndKey(state, layout);
  const showsAll = selectedRow?.pane === 'containers' && layout.logContainer === null;
  if (view === null || selectedRow === null || showsAll) return { services: null, at: state.past };
  const line = selectedRow.pane === 'errors' ? errors.find(({ key }) => key === selectedRow.key)?.log : null;
  const at = selectedRow.pane === 'timeline' ? selectedEventTime(state, layout, view) : (line?.at ?? state.past);
  const name = line?.container ?? findRowTarget(view, selectedRow.pane, selectedRow.key)?.container;
  const container = listAllContainers(view.snapshot).find((row) => containerKeyOf(row) === name);
  return { services: container === undefined ? null : [displayName(container)], at };
}

/** Returns the time of the selected event, or null if there is none. */
export function selectedEventTime(state: UiState, layout: ScreenLayout, view: StackView | null): number | null {
  const key = selectedEventKey(state, layout.keys);
  return view?.events.find(({ id }) => key !== undefined && String(id) === eventIdFromRowKey(key))?.at ?? null;
}

/** Closes all layers and selects the timeline event nearest to a time. Returns null if there are no events. */
export function selectNearestEvent(state: UiState, events: readonly StackEvent[], ms: number): UiState | null {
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
    filters: createTextFilter(timeline).matches(eventSearchText(nearest)) ? state.filters : filters,
  };
}
