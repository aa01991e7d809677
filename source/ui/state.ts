import type { KeyIntent } from '../keys/types.ts';
import type { PaneId } from '../systems/contract/pane.ts';
import { nextSortOrder } from '../text/table.ts';
import { moveInActionLayer } from './actions/state-actions.ts';
import { clearRowMarks, markedRowKeys } from './actions/state-marks.ts';
import { withoutStatusMessage } from './connections/state-connections.ts';
import { closeDrillScreen, moveInDrillLayer } from './drills/state-drills.ts';
import { keyHandlerOf } from './features.ts';
import {
  activeFilterText,
  activeTableId,
  clampIndex,
  closeTopLayer,
  type Layer,
  type LayerOfKind,
  moveRowSelection,
  replaceTopLayer,
  type ScreenLayout,
  selectedEventKey,
  selectedRowKey,
  selectTraceRow,
  toggleLayer,
  topologyPane,
  type UiState,
  updateTopLayer,
} from './layers.ts';
import {
  acceptLogFilterMenu,
  applyLogSearch,
  leaveLogFocus,
  moveInLog,
  pauseFollowing,
  withoutLogMessage,
} from './logs/state-logs.ts';
import { isActivityPane } from './overview/panes.ts';

/**
 * Returns the state after an intent, which is what a key stands for. Pure: the app performs side effects such as
 * refreshing or exiting. `layers` are the screens and dialogs stacked above the overview, the last one on top. A
 * layer's own `top` is its first visible line, where Infinity means the end.
 */
export function reduceUiState(before: UiState, intent: KeyIntent, layout: ScreenLayout): UiState {
  const state = withoutStatusMessage(withoutLogMessage(before));
  const topLayer = state.layers.at(-1);
  switch (intent.ui) {
    case 'quit-now':
      return { ...state, shouldQuit: true };
    case 'quit':
      return quit(state, layout);
    case 'back':
      return goBack(state, layout);
    case 'move':
    case 'page':
    case 'jump':
      if (topLayer?.kind === 'log') return moveInLog(state, topLayer, intent, layout.log);
      if (intent.ui === 'jump') return move(state, intent.to === 'first' ? -Infinity : Infinity, layout);
      if (intent.ui === 'move') return move(state, intent.by, layout);
      return move(state, pagesToLines(intent.by, layout), layout);
    case 'pane':
      return choosePane(state, intent.to, layout);
    case 'pane-step': {
      const { panes } = layout;
      const nextIndex = (panes.indexOf(state.pane) + intent.by + panes.length) % panes.length;
      return focus(state, panes[nextIndex], layout);
    }
    case 'zoom':
      return { ...state, zoomed: !state.zoomed };
    case 'open':
      return openSelection(state, layout);
    case 'show':
      return { ...state, layers: [{ kind: 'detail', pane: intent.pane, key: intent.key, top: 0, filter: '' }] };
    case 'filter': // with `replace`, the first key overwrites the old filter
      return { ...state, typing: activeFilterText(state) === '' ? true : 'replace' };
    case 'sort':
      return openOrStepSortMenu(state, layout);
    case 'stopped':
      return { ...state, showStopped: !state.showStopped };
    case 'graph-span':
      // On the overview, the key opens the row's details. In the details, it changes the graphs' time span.
      return withGraphsFirst(
        topLayer === undefined ? openSelection(state, layout) : { ...state, graphSpan: nextSpan[state.graphSpan] },
      );
    case 'hold': // pauses or resumes the live display
      return state.isPaused ? { ...state, isPaused: false } : { ...pauseFollowing(state, layout.log), isPaused: true };
    case 'events':
    case 'help':
      return toggleLayer(state, { kind: intent.ui, top: intent.ui === 'events' ? Infinity : 0, filter: '' });
    case 'palette':
      return toggleLayer(state, { kind: 'palette', index: 0, filter: '' });
    case 'accept':
      return accept(state, layout);
    case 'erase':
      return editText(state, (text) => [...text].slice(0, -1).join(''));
    case 'erase-all':
      return editText(state, () => '');
    case 'refresh':
      return state;
    default:
      return keyHandlerOf(intent)?.reduce?.(state, intent, layout) ?? state;
  }
}

/** Converts pages to lines. A fraction of a page moves by at least one line. */
const pagesToLines = (pages: number, { page }: ScreenLayout): number =>
  Math.trunc(pages * Math.max(1, page)) || Math.sign(pages);

const nextSpan = { '10m': '2h', '2h': '24h', '24h': '10m' } as const;

/** Returns the state after text is typed or pasted. */
export const insertText = (state: UiState, text: string): UiState =>
  editText(withoutLogMessage(state), (before) => (state.typing === 'replace' ? text : before + text));

/** In these menus, every printable key is typed into the search. */
const isSearchableMenu = (layer: Layer | undefined): layer is LayerOfKind<'palette' | 'actions' | 'drills'> =>
  layer?.kind === 'palette' || layer?.kind === 'actions' || layer?.kind === 'drills';

/** Edits the top layer's input (`typed`) if it has one, and otherwise the active filter. */
function editText(before: UiState, change: (text: string) => string): UiState {
  // After any edit, `replace` becomes ordinary typing.
  const state = { ...before, typing: before.typing !== false };
  const layer = state.layers.at(-1);
  if (layer && 'typed' in layer) return replaceTopLayer(state, { ...layer, typed: change(layer.typed), error: null });

  const filter = change(activeFilterText(state));
  if (layer === undefined) {
    // If the filter hides the selected row, select the first match.
    const selectedIndexes = { ...state.selectedIndexes, [state.pane]: 0 };
    const placedIn = { ...state.placedIn, [state.pane]: true as const };
    return { ...state, selectedIndexes, placedIn, filters: { ...state.filters, [state.pane]: filter } };
  }
  if (isSearchableMenu(layer)) {
    // A list's search begins with `/`, so users type it in a menu too.
    const search = filter.replace(/^\//, '');
    const bestMatch = layer.kind === 'drills' ? { drill: null, detailsStep: 0 } : { index: 0 };
    return search === layer.filter ? state : replaceTopLayer(state, { ...layer, ...bestMatch, filter: search });
  }
  if (layer.kind === 'sessions' || layer.kind === 'trace') return replaceTopLayer(state, { ...layer, filter });
  if (layer.kind === 'log')
    return replaceTopLayer(state, { ...layer, filter, onlyMatches: layer.onlyMatches && filter !== '' });
  return 'filter' in layer ? replaceTopLayer(state, { ...layer, filter, top: 0 }) : state;
}

/** `q` closes the top layer. On the overview it quits, asking first if a drill or an action is running. */
function quit(state: UiState, layout: ScreenLayout): UiState {
  const topLayer = state.layers.at(-1);
  if (topLayer?.kind === 'leave') return { ...state, shouldQuit: true };
  if (topLayer?.kind === 'drill') return closeDrillScreen(state, layout);
  if (topLayer !== undefined) return closeTopLayer(state);
  if (state.zoomed) return { ...state, zoomed: false };

  return isChangingStack(layout) ? toggleLayer(state, { kind: 'leave' }) : { ...state, shouldQuit: true };
}

/** Whether a drill or an action is running. Quitting would interrupt it, and so needs a confirmation. */
export const isChangingStack = ({ drill, action }: Pick<ScreenLayout, 'drill' | 'action'>): boolean =>
  drill === 'running' || action === 'running';

/**
 * Handles Esc, which undoes the first of these that applies: typing, the filter or search, the pause, a log's focus, the
 * top layer, marks, the zoom, the focus on the topology or an activity pane, and the log pane's restriction to the selected row.
 */
function goBack(state: UiState, layout: ScreenLayout): UiState {
  const topLayer = state.layers.at(-1);
  // Apart from the drill screen, a layer without a filter closes at once, and so do the searchable menus.
  const isDialog = topLayer !== undefined && topLayer.kind !== 'drill' && !('filter' in topLayer);
  if (isDialog || isSearchableMenu(topLayer)) return closeTopLayer(state);
  if (state.typing) return { ...state, typing: false };
  if (activeFilterText(state) !== '') return editText(state, () => '');
  if (state.isPaused) return { ...state, isPaused: false };
  if (topLayer?.kind === 'drill') return closeDrillScreen(state, layout);
  if (topLayer?.kind === 'log' && topLayer.marked.length > 0)
    return replaceTopLayer(state, { ...topLayer, marked: [] });
  if (topLayer?.kind === 'log' && topLayer.focus !== null) return leaveLogFocus(state, topLayer.focus);
  if (topLayer !== undefined) return closeTopLayer(state);
  if (markedRowKeys(state).length > 0) return clearRowMarks(state);
  if (state.zoomed) return { ...state, zoomed: false };
  if (state.pane === topologyPane || isActivityPane(state.pane)) return focus(state, layout.panes[0], layout);
  return { ...state, hasChosenRow: false };
}

/** Steps over the blank line between two parts of an entry, on which no key does anything. */
function stepInEntry({ entry, index }: LayerOfKind<'log-entry'>, by: number, layout: ScreenLayout): number {
  const next = clampIndex(index + by, layout.lines - 1);
  const line = entry.lines[layout.entryLineOfRow?.[next] ?? -1];
  return line?.label === '' && line.text === '' ? clampIndex(next + Math.sign(by), layout.lines - 1) : next;
}

/** Moves the selection by `by` rows, or scrolls by that many lines if the top layer has no selection. */
function move(state: UiState, by: number, layout: ScreenLayout): UiState {
  const layer = state.layers.at(-1);
  if (layer === undefined) return moveRowSelection(state, by, layout);

  // `moveInActionLayer` and `moveInDrillLayer` return null for other layers. A layer with an `index` is a menu.
  const inActions = moveInActionLayer(state, by, layout);
  if (inActions !== null) return inActions;
  if (layer.kind === 'log-entry') return replaceTopLayer(state, { ...layer, index: stepInEntry(layer, by, layout) });
  if ('index' in layer)
    return replaceTopLayer(state, { ...layer, index: clampIndex(layer.index + by, layout.lines - 1) });
  if (layer.kind === 'trace') return selectTraceRow(state, layer, (layout.trace?.selectedIndex ?? 0) + by, layout);
  if (layer.kind === 'sessions') {
    const index = Math.max(0, layout.keys.indexOf(layer.session ?? ''));
    const nextIndex = clampIndex(index + by, layout.keys.length - 1);
    return replaceTopLayer(state, { ...layer, session: layout.keys[nextIndex] ?? null });
  }

  const inDrills = moveInDrillLayer(state, by, layout);
  if (inDrills !== null) return inDrills;
  if (layer.kind === 'log' || !('top' in layer) || layer.top === null) return state;

  const maxTop = Math.max(0, layout.lines - layout.page);
  const shownTop = clampIndex(layer.top, maxTop);
  const scrolled = replaceTopLayer(state, { ...layer, top: clampIndex(shownTop + by, maxTop) });
  if (layer.kind !== 'events') return scrolled;

  // The events screen moves its selection. Past either end, or without a selection, the lines scroll instead.
  const index = layout.keys.indexOf(selectedEventKey(state, layout.keys) ?? '');
  const nextIndex = clampIndex(index + by, layout.keys.length - 1);
  if (index < 0 || nextIndex === index) return scrolled;

  const selected = { ...state.selected, timeline: layout.keys[nextIndex] ?? '' };
  const range = layout.linesOf?.(nextIndex) ?? { from: nextIndex, to: nextIndex + 1 };
  const top = by === Infinity ? Infinity : scrollIntoView(range, shownTop, layout.page);
  return { ...replaceTopLayer(state, { ...layer, top }), selected };
}

/** Returns the top line that brings the range into view with the least scrolling. */
const scrollIntoView = ({ from, to }: { from: number; to: number }, first: number, page: number): number =>
  Math.min(from, Math.max(first, to - page));

/** Focuses another pane and closes all layers, because they belong to the previous pane. */
function focus(state: UiState, pane: PaneId | undefined, layout: ScreenLayout): UiState {
  if (pane === undefined || ![...layout.panes, ...(layout.otherPanes ?? [])].includes(pane)) return state;
  return { ...state, pane, layers: [], typing: false };
}

/** Focuses a pane. For the containers pane, it also makes the log pane show the selected row, as other panes do. */
function choosePane(state: UiState, pane: PaneId, layout: ScreenLayout): UiState {
  const focused = focus(state, pane, layout);
  return pane === 'containers' && layout.logContainer !== undefined ? { ...focused, hasChosenRow: true } : focused;
}

function openSelection(state: UiState, layout: ScreenLayout): UiState {
  if (state.pane === 'timeline') return toggleLayer(state, { kind: 'events', top: Infinity, filter: '' });
  const key = selectedRowKey(state, layout.keys);
  return key === undefined ? state : toggleLayer(state, { kind: 'detail', pane: state.pane, key, top: 0, filter: '' });
}

/** Puts the graphs first in a container's details, which normally begin with its configuration. */
const withGraphsFirst = (state: UiState): UiState =>
  updateTopLayer(state, 'detail', ({ pane }) => (pane === 'containers' ? { leadsWithGraphs: true } : {}));

/** Opens the sort menu at the current sort column, so that `s Enter` reverses the order. */
function openOrStepSortMenu(state: UiState, layout: ScreenLayout): UiState {
  const topLayer = state.layers.at(-1);
  // In the open menu, the key moves to the next column, and from the last one back to the first.
  if (topLayer?.kind === 'sort') return move(state, topLayer.index + 1 < layout.lines ? 1 : -Infinity, layout);
  if (layout.sortable.length === 0) return state;
  const current = layout.sortable.findIndex(({ column }) => column === state.sorts[activeTableId(state)]?.column);
  return toggleLayer(state, { kind: 'sort', index: Math.max(0, current), columns: layout.sortable });
}

/** Handles the part of Enter that changes the state. The features' effects run the chosen command or action. */
function accept(state: UiState, layout: ScreenLayout): UiState {
  const topLayer = state.layers.at(-1);
  if (topLayer?.kind === 'palette' || topLayer?.kind === 'actions' || topLayer?.kind === 'heal')
    return closeTopLayer(state);
  if (topLayer?.kind === 'log-levels' || topLayer?.kind === 'log-services')
    return acceptLogFilterMenu(state, topLayer, layout);
  if (topLayer?.kind === 'log') return applyLogSearch({ ...state, typing: false }, topLayer, layout.log);
  if (topLayer?.kind !== 'sort') return { ...state, typing: false };

  const chosen = topLayer.columns[topLayer.index];
  if (chosen === undefined) return closeTopLayer(state);

  const sort = nextSortOrder(chosen, state.sorts[activeTableId(state)]);
  return { ...closeTopLayer(state), sorts: { ...state.sorts, [activeTableId(state)]: sort } };
}
