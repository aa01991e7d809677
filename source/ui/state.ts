import type { Intent } from '../keys/types.ts';
import type { PaneId } from '../systems/kit/pane.ts';
import { sortAfter } from '../text/table.ts';
import { moveInActionLayer } from './actions/state-actions.ts';
import { clearRowMarks, marksOf } from './actions/state-marks.ts';
import { withoutNote } from './connections/state-connections.ts';
import { closeDrill, moveInDrillLayer } from './drills/state-drills.ts';
import { keyHandlerOf } from './features.ts';
import {
  clamp,
  closeTop,
  filterOf,
  moveRowSelection,
  replaceTop,
  type ScreenLayout,
  selectedEvent,
  selectedKey,
  sortTargetOf,
  toggleLayer,
  type UiState,
} from './layers.ts';
import { acceptToggles, applyLogSearch, moveInLog, pauseLog, withoutLogMessage } from './logs/state-logs.ts';

/** Returns the state after an intent. Pure: the app performs side effects such as refreshing or exiting. */
export function reduce(before: UiState, intent: Intent, shown: ScreenLayout): UiState {
  const state = withoutNote(withoutLogMessage(before));
  const top = state.layers.at(-1);
  switch (intent.ui) {
    case 'quit-now':
      return { ...state, ended: true };
    case 'quit':
      return quit(state, shown);
    case 'back':
      return back(state, shown);
    case 'move':
    case 'page':
    case 'jump':
      if (top?.kind === 'log') return moveInLog(state, top, intent, shown.log);
      if (intent.ui === 'jump') return move(state, intent.to === 'first' ? -Infinity : Infinity, shown);
      if (intent.ui === 'move') return move(state, intent.by, shown);
      return move(state, Math.trunc(intent.by * Math.max(1, shown.page)) || Math.sign(intent.by), shown);
    case 'pane':
      return focus(state, intent.to, shown);
    case 'pane-step': {
      const at = shown.panes.indexOf(state.pane);
      return focus(state, shown.panes[(at + intent.by + shown.panes.length) % shown.panes.length], shown);
    }
    case 'zoom':
      return { ...state, zoomed: !state.zoomed };
    case 'open':
      return openSelection(state, shown);
    case 'filter':
      return { ...state, typing: filterOf(state) === '' || 'replace' };
    case 'sort':
      return sortMenu(state, shown);
    case 'stopped':
      return { ...state, showStopped: !state.showStopped };
    case 'graph-span':
      return top === undefined ? openSelection(state, shown) : { ...state, graphSpan: nextSpan[state.graphSpan] };
    case 'hold':
      return { ...(state.holding ? state : pauseLog(state, shown.log)), holding: !state.holding };
    case 'events':
    case 'help':
      return toggleLayer(state, { kind: intent.ui, top: intent.ui === 'events' ? Infinity : 0, filter: '' });
    case 'palette':
      return toggleLayer(state, { kind: 'palette', index: 0, filter: '' });
    case 'accept':
      return accept(state, shown);
    case 'erase':
      return editText(state, (text) => [...text].slice(0, -1).join(''));
    case 'erase-all':
      return editText(state, () => '');
    case 'refresh':
      return state;
    default:
      return keyHandlerOf(intent)?.reduce?.(state, intent, shown) ?? state;
  }
}

const nextSpan = { '10m': '2h', '2h': '24h', '24h': '10m' } as const;

/** Returns the state after text is typed or pasted. */
export const insertText = (state: UiState, text: string): UiState =>
  editText(withoutLogMessage(state), (before) => (state.typing === 'replace' ? text : before + text));

function editText(before: UiState, change: (text: string) => string): UiState {
  const state = { ...before, typing: before.typing !== false };
  const top = state.layers.at(-1);
  if (top?.kind === 'confirm') return replaceTop(state, { ...top, typed: change(top.typed), trouble: null });
  if (top?.kind === 'log-time' || top?.kind === 'log-save' || top?.kind === 'action-input' || top?.kind === 'action')
    return replaceTop(state, { ...top, typed: change(top.typed), trouble: null });
  const filter = change(filterOf(state));
  if (top === undefined) {
    // If the filter hides the selected row, select the first match.
    const places = { ...state.places, [state.pane]: 0 };
    return { ...state, places, filters: { ...state.filters, [state.pane]: filter } };
  }
  if (top.kind === 'palette') return replaceTop(state, { ...top, filter, index: 0 });
  if (top.kind === 'drills' || top.kind === 'sessions') return replaceTop(state, { ...top, filter });
  if (top.kind === 'log') return replaceTop(state, { ...top, filter, only: top.only && filter !== '' });
  if (top.kind === 'actions') return replaceTop(state, { ...top, filter, index: 0 });
  return 'filter' in top ? replaceTop(state, { ...top, filter, top: 0 }) : state;
}

/** `q` closes the top layer. On the overview it quits, asking first if a drill or an action is running. */
function quit(state: UiState, shown: ScreenLayout): UiState {
  const top = state.layers.at(-1);
  if (top?.kind === 'leave') return { ...state, ended: true };
  if (top?.kind === 'drill') return closeDrill(state, shown);
  if (top !== undefined) return closeTop(state);
  if (state.zoomed) return { ...state, zoomed: false };
  return shown.drill === 'running' || shown.action === 'running'
    ? toggleLayer(state, { kind: 'leave' })
    : { ...state, ended: true };
}

/** Esc undoes one thing, the first that applies: typing, the filter or search, the pause, marks, or the top layer. */
function back(state: UiState, shown: ScreenLayout): UiState {
  const top = state.layers.at(-1);
  const isDialog = top !== undefined && top.kind !== 'drill' && !('filter' in top);
  if (isDialog || top?.kind === 'palette' || top?.kind === 'actions') return closeTop(state);
  if (state.typing) return { ...state, typing: false };
  if (filterOf(state) !== '') return editText(state, () => '');
  if (state.holding) return { ...state, holding: false };
  if (top?.kind === 'drill') return closeDrill(state, shown);
  if (top?.kind === 'log' && top.marked.length > 0) return replaceTop(state, { ...top, marked: [] });
  if (top !== undefined) return closeTop(state);
  if (marksOf(state).length > 0) return clearRowMarks(state);
  return { ...state, zoomed: false };
}

function move(state: UiState, by: number, shown: ScreenLayout): UiState {
  const top = state.layers.at(-1);
  if (top === undefined) return moveRowSelection(state, by, shown);
  const inActions = moveInActionLayer(state, by, shown);
  if (inActions !== null) return inActions;
  if ('index' in top) {
    return replaceTop(state, { ...top, index: clamp(top.index + by, shown.lines - 1) });
  }
  if (top.kind === 'sessions') {
    const at = clamp(Math.max(0, shown.keys.indexOf(top.session ?? '')) + by, shown.keys.length - 1);
    return replaceTop(state, { ...top, session: shown.keys[at] ?? null });
  }
  const inDrills = moveInDrillLayer(state, by, shown);
  if (inDrills !== null) return inDrills;
  if (top.kind === 'log' || !('top' in top) || top.top === null) return state;
  const last = Math.max(0, shown.lines - shown.page);
  const first = clamp(top.top, last);
  const at = shown.keys.indexOf(selectedEvent(state, shown.keys) ?? '');
  const to = clamp(at + by, shown.keys.length - 1);
  // The events screen moves its selection. Past either end, or without a selection, the lines scroll instead.
  if (top.kind !== 'events' || at < 0 || to === at) return replaceTop(state, { ...top, top: clamp(first + by, last) });
  const selected = { ...state.selected, timeline: shown.keys[to] ?? '' };
  const range = shown.linesOf?.(to) ?? { from: to, to: to + 1 };
  const line = by === Infinity ? by : scrollIntoView(range, first, shown.page);
  return { ...replaceTop(state, { ...top, top: line }), selected };
}

/** Returns the top line that brings the range into view with the least scrolling. */
const scrollIntoView = ({ from, to }: { from: number; to: number }, first: number, page: number): number =>
  Math.min(from, Math.max(first, to - page));

/** Focuses another pane and closes all layers, because they belong to the previous pane. */
function focus(state: UiState, pane: PaneId | undefined, shown: ScreenLayout): UiState {
  if (pane === undefined || !shown.panes.includes(pane)) return state;
  return { ...state, pane, layers: [], typing: false };
}

function openSelection(state: UiState, shown: ScreenLayout): UiState {
  if (state.pane === 'timeline') return toggleLayer(state, { kind: 'events', top: Infinity, filter: '' });
  const key = selectedKey(state, shown.keys);
  return key === undefined ? state : toggleLayer(state, { kind: 'detail', pane: state.pane, key, top: 0, filter: '' });
}

/** Opens the sort menu at the current sort column, so that `s Enter` reverses the order. */
function sortMenu(state: UiState, shown: ScreenLayout): UiState {
  const top = state.layers.at(-1);
  if (top?.kind === 'sort') return move(state, top.index + 1 < shown.lines ? 1 : -Infinity, shown);
  if (shown.sortable.length === 0) return state;
  const current = shown.sortable.findIndex(({ column }) => column === state.sorts[sortTargetOf(state)]?.column);
  return toggleLayer(state, { kind: 'sort', index: Math.max(0, current) });
}

function accept(state: UiState, shown: ScreenLayout): UiState {
  const top = state.layers.at(-1);
  if (top?.kind === 'palette' || top?.kind === 'heal') return closeTop(state);
  if (top?.kind === 'log-levels' || top?.kind === 'log-services') return acceptToggles(state, top, shown);
  if (top?.kind === 'log') return applyLogSearch({ ...state, typing: false }, top, shown.log);
  if (top?.kind !== 'sort') return { ...state, typing: false };
  const chosen = shown.sortable[top.index];
  if (chosen === undefined) return closeTop(state);
  const sort = sortAfter(chosen, state.sorts[sortTargetOf(state)]);
  return { ...closeTop(state), sorts: { ...state.sorts, [sortTargetOf(state)]: sort } };
}
