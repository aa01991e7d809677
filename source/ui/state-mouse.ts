import { clampIndex, type MouseTarget, replaceTopLayer, type ScreenLayout, type UiState } from './layers.ts';
import { moveToLogLine, scrollLog } from './logs/state-logs.ts';
import { reduceUiState } from './state.ts';
import { isIntentEnabled } from './state-keys.ts';

/** Lines of text scrolled per wheel step. Row and menu selections move by one. */
const wheelLines = 3;

/** Returns the state after a click, which only selects the target under the mouse. */
export function reduceClick(state: UiState, spot: MouseTarget, shown: ScreenLayout): UiState {
  if (spot.pane !== null) {
    const focused = focusMouseTarget(state, spot, shown);
    return spot.key === null ? focused : { ...focused, selected: { ...focused.selected, [spot.pane]: spot.key } };
  }
  const top = state.layers.at(-1);
  const { index } = spot;
  if (top === undefined || index === null) return state;
  switch (top.kind) {
    case 'log': {
      const line = shown.log?.ids[index];
      return line === undefined || shown.log === null
        ? state
        : { ...moveToLogLine(state, line, shown.log), pendingLogTime: null };
    }
    case 'events':
      return { ...state, selected: { ...state.selected, timeline: shown.keys[index] ?? '' } };
    case 'drills':
      return replaceTopLayer(state, { ...top, drill: shown.plans[index]?.drill.id ?? top.drill });
    case 'sessions':
      return replaceTopLayer(state, { ...top, session: shown.keys[index] ?? top.session });
    default:
      return 'index' in top ? replaceTopLayer(state, { ...top, index }) : state;
  }
}

/** Focuses the pane under the mouse. An open layer already has the focus. */
export function focusMouseTarget(state: UiState, { pane }: MouseTarget, shown: ScreenLayout): UiState {
  if (pane === null || pane === state.pane) return state;
  return reduceUiState(state, { ui: 'pane', to: pane }, shown);
}

/** Returns the state after `by` wheel steps, which move the selection in lists and scroll the view in texts. */
export function reduceWheel(state: UiState, by: number, shown: ScreenLayout): UiState {
  const top = state.layers.at(-1);
  if (!isIntentEnabled(state, { ui: 'move', by })) return state;
  if (top?.kind === 'log') return scrollLog(state, top, by * wheelLines, shown.log);
  if (top?.kind === 'events') {
    const last = Math.max(0, shown.lines - shown.page);
    return replaceTopLayer(state, { ...top, top: clampIndex(clampIndex(top.top, last) + by * wheelLines, last) });
  }
  const isList = top === undefined || top.kind === 'drills' || top.kind === 'sessions';
  const chooses = isList || ('index' in top && top.kind !== 'action');
  return reduceUiState(state, { ui: 'move', by: chooses ? by : by * wheelLines }, shown);
}
