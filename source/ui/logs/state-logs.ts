/** The pure state changes of the full-screen log and its menus. Side effects are in log-effects.ts. */
import type { KeyIntent, LogIntent } from '../../keys/types.ts';
import { isHidingSearch, type LogLineId, logLevels } from '../../logs/types.ts';
import { clampIndex, closeTopLayer, replaceTopLayer, type ScreenLayout, toggleLayer, type UiState } from '../layers.ts';
import type {
  LogDialogLayer,
  LogDisplayOptions,
  LogFilterMenuLayer,
  LogFocus,
  LogLayer,
  LogLayout,
} from './log-types.ts';

type Prompt = Extract<LogDialogLayer, { typed: string }>;

/** Columns scrolled horizontally per key press. */
const scrollStepColumns = 16;
const maxContextLines = 99;

/** A null `cursor` means follow mode, which shows the newest lines. Otherwise `top` is the first visible line. */
const newLog = (services: readonly string[] | null): LogLayer => ({
  kind: 'log',
  services,
  cursor: null,
  top: null,
  pausedAt: 0,
  scrollX: 0,
  filter: '',
  onlyMatches: false,
  levels: null,
  focus: null,
  marked: [],
  message: null,
});

/** Returns the open log layer, even if another layer covers it. */
export const findLogLayer = (state: UiState): LogLayer | null =>
  state.layers.find((layer) => layer.kind === 'log') ?? null;

const topLogLayer = (state: UiState): LogLayer | null => {
  const topLayer = state.layers.at(-1);
  return topLayer?.kind === 'log' ? topLayer : null;
};

export const isSameLogLine = (a: LogLineId, b: LogLineId): boolean => a.slot === b.slot && a.seq === b.seq;

/** Updates the open log layer, wherever it is in the layer stack. */
export const updateLogLayer = (state: UiState, change: Partial<LogLayer>): UiState => ({
  ...state,
  layers: state.layers.map((layer) => (layer.kind === 'log' ? { ...layer, ...change } : layer)),
});

/** Shows a message in the log's status line until the next key press. */
export const withLogMessage = (state: UiState, message: string): UiState => updateLogLayer(state, { message });

export const withoutLogMessage = (state: UiState): UiState => {
  const message = findLogLayer(state)?.message ?? null;
  return message === null ? state : updateLogLayer(state, { message: null });
};

/**
 * Opens a log for `services` (null for all) at time `at` (null to follow the newest line). The log keeps jumping to
 * `pendingLogTime` while its lines load, so every move by the user clears that time.
 */
export const openLogLayer = (state: UiState, services: readonly string[] | null, at: number | null): UiState => ({
  ...toggleLayer(state, newLog(services)),
  pendingLogTime: at,
});

const entryIntents: readonly LogIntent['ui'][] = ['log-request', 'log-field', 'log-mute', 'log-copy', 'log-error'];

export function isLogIntentEnabled(state: UiState, intent: LogIntent): boolean {
  const topLayer = state.layers.at(-1);
  if (intent.ui === 'toggle' || intent.ui === 'all')
    return topLayer?.kind === 'log-levels' || topLayer?.kind === 'log-services';

  const log = topLogLayer(state);
  const isLogOrEvents = topLayer?.kind === 'events' || log !== null;
  if (intent.ui === 'logs')
    return state.logs && (topLayer === undefined || topLayer.kind === 'detail' || isLogOrEvents);
  if (intent.ui === 'log-jump')
    return state.logs && (isLogOrEvents || (topLayer === undefined && state.pane === 'timeline'));
  if (topLayer?.kind === 'log-entry') return entryIntents.includes(intent.ui);
  if (log === null) return false;

  switch (intent.ui) {
    case 'log-hit':
    case 'log-only':
      return log.filter !== '' && !isHidingSearch(log.filter);
    case 'log-context':
      return log.onlyMatches;
    case 'log-shift':
      return !state.logDisplay.wrap;
    case 'log-field':
    case 'log-mute':
      return false;
    case 'log-clear':
      return !state.typing;
    default:
      return true;
  }
}

/** Returns the state after a log key. The logs feature handles its side effects. */
export function reduceLogIntent(state: UiState, intent: LogIntent, layout: ScreenLayout): UiState {
  const topLayer = state.layers.at(-1);
  if (topLayer?.kind === 'log-levels' || topLayer?.kind === 'log-services')
    return applyToggle(state, topLayer, intent, layout);

  const log = topLogLayer(state);
  if (log === null) return state;

  const { logDisplay } = state;
  const { timestamps, wrap, raw, ansi, context } = logDisplay;
  const withOptions = (change: Partial<LogDisplayOptions>) => ({ ...state, logDisplay: { ...logDisplay, ...change } });
  switch (intent.ui) {
    case 'log-follow':
      return log.cursor === null ? pauseFollowing(state, layout.log) : resumeFollowing(state);
    case 'log-stamps':
      return withOptions({ timestamps: nextStamps[timestamps] });
    case 'log-wrap':
      return replaceTopLayer(withOptions({ wrap: !wrap }), { ...log, scrollX: 0 });
    case 'log-raw':
      return withLogMessage(withOptions({ raw: !raw }), raw ? 'showing parsed lines' : 'showing raw lines');
    case 'log-ansi':
      return withLogMessage(withOptions({ ansi: !ansi }), ansi ? 'ANSI colours off' : 'ANSI colours on');
    case 'log-context':
      return withOptions({ context: clampIndex(context + intent.by, maxContextLines) });
    case 'log-shift':
      return replaceTopLayer(state, { ...log, scrollX: Math.max(0, log.scrollX + intent.by * scrollStepColumns) });
    case 'log-only':
      return replaceTopLayer(state, { ...log, onlyMatches: !log.onlyMatches });
    case 'log-hit':
      return moveToMatch(state, log, intent.by, layout.log);
    case 'log-error':
      return moveToError(state, log, intent.by, layout.log);
    case 'log-mark':
      return toggleLineMark(state, log, layout.log);
    case 'log-levels':
    case 'log-services':
      return toggleLayer(state, { kind: intent.ui, index: initialMenuIndex(intent.ui, log, layout), changed: false });
    case 'log-time':
      return toggleLayer(state, { kind: 'log-time', typed: '', error: null });
    default:
      return state;
  }
}

const nextStamps = { none: 'time', time: 'full', full: 'relative', relative: 'none' } as const;

/** Switches to follow mode, which keeps the newest line visible. */
export const resumeFollowing = (state: UiState): UiState => ({
  ...updateLogLayer(state, { cursor: null, top: null }),
  pendingLogTime: null,
});

/** Leaves follow mode, keeping the current lines on screen. */
export function pauseFollowing(state: UiState, layout: LogLayout | null): UiState {
  const log = findLogLayer(state);
  const isFollowing = log !== null && log.cursor === null;
  const newest = layout?.last() ?? null;
  if (!isFollowing || layout === null || newest === null) return state;

  // `layout.ids` are the lines on screen.
  return {
    ...updateLogLayer(state, { cursor: layout.ids.at(-1) ?? newest, top: layout.ids[0] ?? newest }),
    pendingLogTime: null,
  };
}

/** Moves the cursor to a line, scrolling only if the line is not already visible. */
export function moveToLogLine(state: UiState, line: LogLineId, layout: LogLayout): UiState {
  const visible = layout.ids.some((id) => isSameLogLine(id, line));
  // A line that is not on screen is placed a third of the way down the page.
  const top = visible ? layout.ids[0] : layout.step(line, -Math.floor(layout.ids.length / 3));
  return updateLogLayer(state, { cursor: line, top: top ?? line });
}

type Move = Extract<KeyIntent, { ui: 'move' | 'page' | 'jump' }>;

/**
 * Moves the cursor in a log. Moving up pauses following, and moving down past the newest line resumes it. Paging
 * scrolls the view together with the cursor.
 */
export function moveInLog(state: UiState, log: LogLayer, intent: Move, layout: LogLayout | null): UiState {
  if (layout === null) return state;
  if (intent.ui === 'jump') {
    const first = layout.first();
    if (intent.to === 'last' || first === null) return resumeFollowing(state);
    return { ...updateLogLayer(state, { cursor: first, top: first }), pendingLogTime: null };
  }
  if (intent.ui === 'move') return stepInLog(state, log, intent.by, 'cursor', layout);

  const pageLines = Math.max(1, layout.ids.length - 1);
  // Move by at least one line.
  const lines = Math.trunc(intent.by * pageLines) || Math.sign(intent.by);
  return stepInLog(state, log, lines, 'cursor-and-view', layout);
}

/** Scrolls the view and the cursor together by `by` lines. */
export const scrollLog = (state: UiState, log: LogLayer, by: number, layout: LogLayout | null): UiState =>
  layout === null ? state : stepInLog(state, log, by, 'cursor-and-view', layout);

function stepInLog(
  state: UiState,
  log: LogLayer,
  by: number,
  moves: 'cursor' | 'cursor-and-view',
  layout: LogLayout,
): UiState {
  // In follow mode the newest line is already shown, so there is nothing further down.
  if (log.cursor === null && by > 0) return state;

  // A step of 0 yields the shown line at the cursor, or the newest line in follow mode.
  const here = layout.step(log.cursor, 0);
  const to = layout.step(log.cursor, by);
  if (here === null || to === null) return state;
  if (by > 0 && isSameLogLine(here, to)) return resumeFollowing(state);

  const first = layout.ids[0] ?? to;
  const top = moves === 'cursor-and-view' ? (layout.step(first, by) ?? first) : first;
  return { ...updateLogLayer(state, { cursor: to, top }), pendingLogTime: null };
}

function moveToMatch(state: UiState, log: LogLayer, by: 1 | -1, layout: LogLayout | null): UiState {
  if (layout === null) return state;

  // In follow mode, search backwards from the newest line.
  const direction = log.cursor === null ? -1 : by;
  const line = layout.nextMatch(log.cursor, direction);
  if (line === null) return withLogMessage(state, describeMissingMatch(log.cursor, by, layout));
  return { ...moveToLogLine(state, line, layout), pendingLogTime: null };
}

export function moveToError(state: UiState, { cursor }: LogLayer, by: 1 | -1, layout: LogLayout | null): UiState {
  if (layout === null) return state;

  const line = layout.nextError(cursor, cursor === null ? -1 : by);
  if (line !== null) return { ...moveToLogLine(state, line, layout), pendingLogTime: null };
  if (layout.nextError(null, -1) === null) return withLogMessage(state, 'no error among the shown entries');
  return withLogMessage(state, by > 0 ? 'no newer error' : 'no older error');
}

/** A request is shown in all services. */
export const listShownServices = ({ focus, services }: LogLayer): LogLayer['services'] =>
  focus?.selector.kind === 'request' ? null : services;

export const enterLogFocus = (state: UiState, focus: LogFocus): UiState => ({
  ...updateLogLayer(state, { focus, cursor: focus.from, top: null, scrollX: 0 }),
  pendingLogTime: null,
});

export const leaveLogFocus = (state: UiState, { from }: LogFocus): UiState =>
  updateLogLayer(state, { focus: null, cursor: from, top: null });

function describeMissingMatch(cursor: LogLineId | null, by: 1 | -1, layout: LogLayout): string {
  if (cursor === null) return 'no match';

  const hasOppositeMatch = layout.nextMatch(cursor, by === 1 ? -1 : 1) !== null;
  if (hasOppositeMatch) return by > 0 ? 'no newer match; press N to go back' : 'no older match; press n to go forward';

  // Neither direction has a match, so any match in the whole log is on the cursor's line.
  const isOnOnlyMatch = layout.nextMatch(null, -1) !== null;
  return isOnOnlyMatch ? 'no other match' : 'no match';
}

/** Moves the cursor to a match of the new search, preferring one that is on screen. Does nothing in follow mode. */
export function applyLogSearch(state: UiState, { cursor, filter }: LogLayer, layout: LogLayout | null): UiState {
  if (layout === null || cursor === null || filter === '' || isHidingSearch(filter)) return state;
  const older = layout.nextMatch(cursor, -1);
  const newer = layout.nextMatch(cursor, 1);
  const isVisible = (line: LogLineId | null) => line !== null && layout.ids.some((id) => isSameLogLine(id, line));
  const line = [older, newer].find(isVisible) ?? newer ?? older;
  return line === null ? state : { ...moveToLogLine(state, line, layout), pendingLogTime: null };
}

/** Toggles the mark on the cursor's line and advances, so that consecutive lines are easy to mark. */
function toggleLineMark(state: UiState, log: LogLayer, layout: LogLayout | null): UiState {
  const line = layout?.step(log.cursor, 0) ?? null;
  if (layout === null || line === null) return state;
  const rest = log.marked.filter((id) => !isSameLogLine(id, line));
  const marked = rest.length < log.marked.length ? rest : [...log.marked, line];
  const next = log.cursor === null ? line : (layout.step(line, 1) ?? line);
  return { ...updateLogLayer(state, { marked, cursor: next, top: layout.ids[0] ?? next }), pendingLogTime: null };
}

/** Returns the index of the first checked item, which is selected when the menu opens. */
function initialMenuIndex(menu: LogFilterMenuLayer['kind'], log: LogLayer, layout: ScreenLayout): number {
  const all: readonly string[] = menu === 'log-levels' ? logLevels : layout.services;
  const enabled: readonly string[] = (menu === 'log-levels' ? log.levels : log.services) ?? all;
  const first = all.findIndex((name) => enabled.includes(name));
  return Math.max(0, first);
}

/** A menu's items and the enabled ones (null means all). */
type MenuToggles = { readonly all: readonly string[]; readonly enabled: readonly string[] | null };

function readMenuToggles(state: UiState, menu: LogFilterMenuLayer, layout: ScreenLayout): MenuToggles {
  const log = findLogLayer(state);
  if (menu.kind === 'log-levels') return { all: logLevels, enabled: log?.levels ?? null };
  return { all: layout.services, enabled: log?.services ?? null };
}

/** Handles the keys that check one item, or all items, in the menu of levels or of services. */
function applyToggle(state: UiState, menu: LogFilterMenuLayer, intent: LogIntent, layout: ScreenLayout): UiState {
  if (intent.ui === 'all') return replaceTopLayer(withSelection(state, menu, null), { ...menu, changed: true });

  const toggles = readMenuToggles(state, menu, layout);
  const name = toggles.all[menu.index];
  if (intent.ui !== 'toggle' || name === undefined) return state;

  return replaceTopLayer(withSelection(state, menu, toggleItem(toggles, name)), { ...menu, changed: true });
}

function toggleItem({ all, enabled }: MenuToggles, name: string): MenuToggles['enabled'] {
  const current = enabled ?? all;
  const next = current.includes(name) ? current.filter((other) => other !== name) : [...current, name];
  // Use a canonical order so that equal selections compare equal. Selected items that are not listed stay selected.
  const kept = [...all.filter((other) => next.includes(other)), ...next.filter((other) => !all.includes(other))];
  return all.every((other) => kept.includes(other)) ? null : kept;
}

/** Handles Enter in a checkbox menu. If nothing was toggled, selects only this service, or this level and above. */
export function acceptLogFilterMenu(state: UiState, menu: LogFilterMenuLayer, layout: ScreenLayout): UiState {
  const { all } = readMenuToggles(state, menu, layout);
  const name = all[menu.index];
  if (menu.changed || name === undefined) return closeTopLayer(state);
  return closeTopLayer(withSelection(state, menu, menu.kind === 'log-levels' ? all.slice(menu.index) : [name]));
}

/** Sets the services or the levels that the log shows. Null shows all. */
function withSelection(state: UiState, menu: LogFilterMenuLayer, names: readonly string[] | null): UiState {
  if (menu.kind === 'log-services') return updateLogLayer(state, { services: names, focus: null });
  const kept = logLevels.filter((level) => names === null || names.includes(level));
  return updateLogLayer(state, { levels: kept.length === logLevels.length ? null : kept, focus: null });
}

export const openLogSavePrompt = (state: UiState, path: string): UiState =>
  toggleLayer(state, { kind: 'log-save', typed: path, error: null });

export const showLogPromptError = (state: UiState, prompt: Prompt, error: string): UiState =>
  replaceTopLayer(state, { ...prompt, error });
