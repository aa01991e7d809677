import {
  chooseRow,
  clampIndex,
  type Layer,
  type MouseTarget,
  replaceTopLayer,
  type ScreenLayout,
  selectTraceRow,
  type UiState,
} from './layers.ts';
import { moveToLogLine, scrollLog } from './logs/state-logs.ts';
import { reduceUiState } from './state.ts';
import { isIntentEnabled } from './state-keys.ts';

/** Lines of text scrolled per wheel step. Row and menu selections move by one. */
const wheelLines = 3;

/** Returns the state after a click, which only selects the target under the mouse. */
export function reduceClick(state: UiState, target: MouseTarget, layout: ScreenLayout): UiState {
  if (target.pane !== null) {
    const focused = focusMouseTarget(state, target, layout);
    return target.key === null ? focused : chooseRow(focused, target.key, layout);
  }

  const topLayer = state.layers.at(-1);
  const { index } = target;
  if (topLayer === undefined || index === null) return state;

  switch (topLayer.kind) {
    case 'log': {
      const line = layout.log?.ids[index];
      return line === undefined || layout.log === null
        ? state
        : { ...moveToLogLine(state, line, layout.log), pendingLogTime: null };
    }
    case 'events':
      return { ...state, selected: { ...state.selected, timeline: layout.keys[index] ?? '' } };
    case 'drills':
      return replaceTopLayer(state, {
        ...topLayer,
        drill: layout.plans[index]?.drill.id ?? topLayer.drill,
        detailsStep: 0,
      });
    case 'trace':
      return selectTraceRow(state, topLayer, index, layout);
    case 'sessions':
      return replaceTopLayer(state, { ...topLayer, session: layout.keys[index] ?? topLayer.session });
    default:
      return 'index' in topLayer ? replaceTopLayer(state, { ...topLayer, index }) : state;
  }
}

/** Focuses the pane under the mouse. Does nothing if the mouse is over a layer. */
export function focusMouseTarget(state: UiState, { pane }: MouseTarget, layout: ScreenLayout): UiState {
  if (pane === null || pane === state.pane) return state;
  return reduceUiState(state, { ui: 'pane', to: pane }, layout);
}

/** Returns the state after `by` wheel steps, which move the selection in a list and scroll any other view. */
export function reduceWheel(state: UiState, by: number, layout: ScreenLayout): UiState {
  if (!isIntentEnabled(state, { ui: 'move', by })) return state;

  const layer = state.layers.at(-1);
  const lines = by * wheelLines;
  if (layer?.kind === 'log') return scrollLog(state, layer, lines, layout.log);
  if (layer?.kind === 'events') {
    const maxOffset = Math.max(0, layout.lines - layout.page);
    const offset = clampIndex(layer.top, maxOffset);
    return replaceTopLayer(state, { ...layer, top: clampIndex(offset + lines, maxOffset) });
  }

  return reduceUiState(state, { ui: 'move', by: hasRowSelection(layer) ? by : lines }, layout);
}

/** Whether a layer is a list with a selected row, rather than text. Without a layer, the overview's tables are shown. */
function hasRowSelection(layer: Layer | undefined): boolean {
  if (layer === undefined || layer.kind === 'drills' || layer.kind === 'sessions') return true;
  return 'index' in layer && layer.kind !== 'action';
}
