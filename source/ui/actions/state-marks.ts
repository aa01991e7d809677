import type { StackView } from '../../model/view.ts';
import type { PaneId } from '../../systems/contract/pane.ts';
import { findRowTarget } from '../detail/targets.ts';
import { type ScreenLayout, selectedRowKey, type UiState } from '../layers.ts';

/** The symbol before a marked row; the same as for a marked log line. */
export const markedRowSymbol = '*';

/** Keys of the focused pane's marked rows, in the order in which they were marked. */
export const markedRowKeys = (state: UiState): readonly string[] => state.marks[state.pane] ?? [];

export function toggleRowMark(state: UiState, layout: ScreenLayout): UiState {
  const key = selectedRowKey(state, layout.keys);
  if (key === undefined) return state;
  const before = markedRowKeys(state);
  return withMarks(state, before.includes(key) ? before.filter((other) => other !== key) : [...before, key]);
}

export const clearRowMarks = (state: UiState): UiState => withMarks(state, []);

const withMarks = (state: UiState, keys: readonly string[]): UiState => ({
  ...state,
  marks: { ...state.marks, [state.pane]: keys },
});

/** Unmarks rows that no longer exist, but not rows hidden by a filter. Returns the same state if nothing changed. */
export function pruneRowMarks(state: UiState, view: StackView): UiState {
  const panes = Object.entries(state.marks) as [PaneId, readonly string[]][];
  const marks = { ...state.marks };
  let hasChanged = false;
  for (const [pane, keys] of panes) {
    const existing = keys.filter((key) => findRowTarget(view, pane, key) !== null);
    marks[pane] = existing;
    if (existing.length !== keys.length) hasChanged = true;
  }
  return hasChanged ? { ...state, marks } : state;
}
