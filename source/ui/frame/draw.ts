import { formatCount, plural } from '../../base/format.ts';
import { isApplication } from '../../base/topology.ts';
import type { KeyBinding, KeyIntent } from '../../keys/types.ts';
import { levelMark } from '../../systems/kit/pane.ts';
import { createTextFilter } from '../../text/filter.ts';
import { paintLine, type Spans, span, type TextSpan } from '../../text/spans.ts';
import { sanitizeText, truncateStart, widthOf, wrapText } from '../../text/text.ts';
import { actionRunStatus } from '../actions/state-actions.ts';
import { selectedTarget } from '../detail/targets.ts';
import { drillRunStatus } from '../drills/state-drills.ts';
import { blockedIntentReason } from '../history/state-history.ts';
import { activeFilterText, emptyLayout, type Layer, type ScreenLayout, topologyPane, type UiState } from '../layers.ts';
import { minTerminalSize } from '../overview/layout.ts';
import { drawOverview } from '../overview/overview.ts';
import { isBindingUnsupported, panesInStack } from '../overview/panes.ts';
import { type Suggestion, suggestActions } from '../overview/suggestions.ts';
import { activeKeyScopes, isIntentEnabled } from '../state-keys.ts';
import { activityIndicators, listFaultBanners, pendingQuitMessage } from './activity-header.ts';
import { drawFooter, type FooterBinding } from './footer.ts';
import { drawHeader, drawVerdictReasons } from './header.ts';
import type { AreaSize, RenderedScreen, ScreenModel } from './screen.ts';
import type { HeaderTimeState } from './time-indicators.ts';

/** Draws the whole terminal: header, verdict reasons, top layer and footer. Returns exactly one line per row. */
export function drawScreen(model: ScreenModel): RenderedScreen {
  const { columns, rows, view, state, theme, now } = model;
  const pages = panesInStack(view, state.pane);
  const panes = pages.shown.map(({ id }) => id);
  const otherPanes = pages.other.map(({ id }) => id);
  if (columns < minTerminalSize.columns || rows < minTerminalSize.rows)
    return { lines: drawTooSmallNotice(model), layout: { ...emptyLayout, panes } };

  const { refreshing, readOnly } = model;
  const status = { time: toHeaderTime(model), isPaused: state.isPaused, activity: activityIndicators(model) };
  // Only a Patroni or Sentinel cluster has a name that its user chose.
  const title = (view?.report.patroni ?? view?.report.sentinel) == null ? state.addressTitle : null;
  const header = drawHeader(view, { columns, title, refreshing, readOnly, ...status }, theme);
  const reasons = [...noticeLines(model), ...drawVerdictReasons(view, columns, rows >= 50 ? 3 : 1, now, theme)];

  const body: AreaSize = { columns, lines: rows - 2 - reasons.length };
  const isOverview = state.layers.length === 0 && state.pane !== topologyPane;
  // `drawLayers` is loaded on first use. Until then, the overview is drawn in its place.
  const layered = isOverview ? null : model.drawLayers?.(model, body);
  const { lines, layout } = layered ?? drawOverview(model, body);

  const footer = drawCachedFooter(model, { ...layout, panes, otherPanes });
  const all = [header, ...reasons, ...lines.slice(0, body.lines), footer];
  const bodyTop = 1 + reasons.length;
  const mouseTargetAt: ScreenLayout['mouseTargetAt'] = (row, column) =>
    row < bodyTop || row >= bodyTop + body.lines ? null : layout.mouseTargetAt(row - bodyTop, column);
  return { lines: all.map(theme.encode), layout: { ...layout, panes, otherPanes, mouseTargetAt } };
}

function toHeaderTime({ state, now, clock = now, play = null, recording = null }: ScreenModel): HeaderTimeState {
  return { at: now, clock, past: state.past !== null, play, recorded: recording };
}

/** Notices shown above the verdict reasons: the status message, a pending quit, and held or unhealed faults. */
function noticeLines(model: ScreenModel): string[] {
  const { drills, isExitPending, columns, theme, state } = model;
  // The journal lists the changes that are still to be undone. That is normal while a drill or an action runs.
  const { journal, progress } = drills ?? { journal: [], progress: null };
  const isIdle =
    drillRunStatus(progress) !== 'running' && actionRunStatus(model.actions?.progress ?? null) !== 'running';
  const unhealedCount = isIdle && state.past === null ? journal.length : 0;

  // Leftovers of an interrupted action are not faults, but healing undoes them in the same way.
  const isOnlyFromActions = journal.every(({ drill }) => drill === 'action');
  const origin = progress === null ? ' from an earlier run' : '';
  const unhealedText = isOnlyFromActions
    ? `${plural(unhealedCount, 'unfinished change')}: press H to undo, then run the action again`
    : `${plural(unhealedCount, 'unhealed fault')}${origin}: press H to heal`;
  const drawNotice = (text: string, mark: TextSpan = levelMark('degraded')): string =>
    ` ${paintLine([mark, span(` ${text}`, 'strong')], columns - 2, theme)} `;

  const lines: string[] = [];
  if (state.statusMessage !== null) {
    const mark = state.statusMessage.isError ? levelMark('degraded') : span('›');
    const wrapped = wrapText(sanitizeText(state.statusMessage.text), columns - 4).slice(0, 3);
    lines.push(...wrapped.map((text, index) => drawNotice(text, index === 0 ? mark : span(' '))));
  }
  if (isExitPending) lines.push(drawNotice(pendingQuitMessage(model)));
  lines.push(...listFaultBanners(model).map((text) => drawNotice(sanitizeText(text))));
  const attachment = model.trace?.describeBanner(model);
  if (attachment) lines.push(drawNotice(sanitizeText(attachment)));
  if (unhealedCount > 0) lines.push(drawNotice(unhealedText));
  return lines;
}

const footerCache = new WeakMap<UiState, { readonly inputs: readonly unknown[]; readonly line: string }>();

/** Checking every key takes a third of a frame's time, and the result rarely changes between two key presses. */
function drawCachedFooter(model: ScreenModel, layout: ScreenLayout): string {
  const { panes, otherPanes } = layout;
  const row = describeSelectedRow(model, layout);
  const { state, view, columns, theme, actions } = model;
  const { lacks, faults } = view?.snapshot.engine ?? {};
  const stack = JSON.stringify([
    row,
    panes,
    otherPanes,
    lacks,
    faults,
    view?.report.verdict.level,
    view?.report.profile,
  ]);
  const inputs = [columns, theme, actions?.progress, stack];
  const cached = footerCache.get(state);
  if (!state.typing && cached?.inputs.every((input, index) => input === inputs[index])) return cached.line;

  const line = drawFooterLine(model, row);
  footerCache.set(state, { inputs, line });
  return line;
}

type SelectedRow = {
  readonly suggestions: readonly Suggestion[];
  readonly isClient: boolean;
  readonly exists: boolean;
};

function describeSelectedRow({ state, view }: ScreenModel, layout: ScreenLayout): SelectedRow {
  if (view === null || state.layers.length > 0) return { suggestions: [], isClient: false, exists: true };

  const target = selectedTarget(state, layout, view);
  const container = view.report.containers.find(({ name }) => name === target?.container);
  const isRunningApplication = container?.state === 'running' && isApplication(container);
  const mayAct = state.actions && state.readOnlyReason === null && state.past === null && state.pane !== 'timeline';
  return {
    suggestions: mayAct ? suggestActions(view.report, container?.name ?? null) : [],
    isClient: isRunningApplication || state.pane === 'clients' || state.pane === 'statements',
    exists: state.pane !== 'containers' || (target !== null && container?.state !== 'missing'),
  };
}

/** Without a container, these keys have nothing to show or to change. */
const containerIntents: readonly KeyIntent['ui'][] = ['topology', 'console', 'graph-span', 'logs', 'act', 'break'];
/** The footer's priorities beside a row's suggestions. Finding a service and its log matters as much as acting on it. */
const rowPriorities: Partial<Record<KeyIntent['ui'], number>> = { logs: 84, actions: 83, move: 82 };
const suggestionPriorities = [91, 81, 71];

/** Puts the keys of the suggested actions first, and drops those that the row has no use for. */
function adaptToRow(binding: KeyBinding, { suggestions, exists }: SelectedRow): FooterBinding | null {
  const { intent, hint } = binding;
  const rank = suggestions.findIndex(({ action }) => intent.ui === 'act' && intent.actions.includes(action));
  const suggestion = suggestions[rank];
  if (suggestion !== undefined)
    return { ...binding, rank, hint: { priority: suggestionPriorities[rank] ?? 0, label: suggestion.label } };
  if (!exists && containerIntents.includes(intent.ui)) return null;

  const priority = suggestions.length > 0 ? rowPriorities[intent.ui] : undefined;
  return hint === undefined || priority === undefined ? binding : { ...binding, hint: { ...hint, priority } };
}

/** Draws the footer: the relevant keys and, while a filter is being typed, its text and any error in it. */
function drawFooterLine(model: ScreenModel, row: SelectedRow): string {
  const { view, state, columns, theme } = model;
  const scopes = activeKeyScopes(state);
  const isActionRunning = actionRunStatus(model.actions?.progress ?? null) === 'running';
  const canChoose = hasChoices(state.layers.at(-1));
  const hasProfiles = view?.report.profile !== null || (view.report.project?.profiles.length ?? 0) > 0;
  const hasFinding = state.layers.length === 0 && (view?.report.verdict.level ?? 'ok') !== 'ok';

  const isUseful = ({ intent, scope }: KeyBinding): boolean => {
    if (!isIntentEnabled(state, intent) || blockedIntentReason(state, intent) !== null) return false;
    // The keys that step in time work in the live view too, but are not advertised there.
    if (intent.ui === 'step') return state.past !== null || state.replay;
    if (intent.ui === 'finding') return hasFinding;
    if (intent.ui === 'trace') return row.isClient;
    // The log pane names this use of the key.
    if (intent.ui === 'back') return isIntentEnabled({ ...state, hasChosenRow: false }, intent);
    if (intent.ui === 'profiles') return hasProfiles;
    if (intent.ui === 'pane') return !panesInStack(view, state.pane).shown.some(({ id }) => id === intent.to);
    if (intent.ui === 'action-stop') return isActionRunning;
    return intent.ui !== 'move' || scope !== 'dialog' || canChoose;
  };

  const toDisplayed = (binding: KeyBinding) => {
    if (binding.chords.length === 0 || !isUseful(binding) || isBindingUnsupported(binding, model)) return null;
    if (state.pane === topologyPane && binding.intent.ui === 'topology') return { ...binding, hint: tablesHint };
    return state.isPaused && binding.intent.ui === 'hold' ? { ...binding, hint: resumeHint } : adaptToRow(binding, row);
  };

  if (!state.typing) return drawFooter(scopes, toDisplayed, columns, theme);

  const typed = activeFilterText(state);
  const problem = state.layers.at(-1)?.kind === 'log' ? searchNote(model, typed) : createTextFilter(typed).error;
  // Keep the end of the typed text visible, along with the message about it.
  const room = columns - 5 - (problem === null ? 0 : widthOf(problem) + 1);
  const visibleText = truncateStart(sanitizeText(typed, 4_000), Math.max(8, room));
  const before: Spans = [
    span('/', 'strong'),
    span(visibleText, state.typing === 'replace' ? 'inverse' : 'plain'),
    span('▏'),
    ...(problem === null ? [] : [span(` ${problem}`, 'strong')]),
  ];
  return drawFooter(scopes, toDisplayed, columns, theme, before);
}

/** While the display is paused, the key that resumes it has the highest priority in the footer. */
const resumeHint = { priority: 101, label: 'resume' };
/** The topology hides all panes, so the key that leaves it must fit even in a narrow footer. */
const tablesHint = { priority: 93, label: 'tables' };

/** Whether a layer has items to choose from, in which case the footer shows the hint for the arrow keys. */
function hasChoices(top: Layer | undefined): boolean {
  if (top?.kind === 'action') return (top.preview?.choices.length ?? 0) > 1;
  return top?.kind !== 'action-progress' && top?.kind !== 'attach' && top?.kind !== 'project-command';
}

/** Returns the number of matches so far, or the search error. Null if there is no result for this pattern yet. */
function searchNote({ logs }: ScreenModel, typed: string): string | null {
  const search = logs?.logs.finder.state ?? null;
  if (search === null || search.pattern !== typed) return null;
  if (search.error !== null) return search.error;
  const matchCount = search.hits === 1 ? '1 match' : `${formatCount(search.hits)} matches`;
  return search.caughtUp ? matchCount : `${matchCount} so far`;
}

function drawTooSmallNotice({ columns, rows, theme }: ScreenModel): readonly string[] {
  const texts = [
    `paws-top requires ${minTerminalSize.columns}×${minTerminalSize.rows}`,
    `this terminal is ${columns}×${rows}`,
    'resize it or press q to quit',
  ];
  const first = Math.max(0, Math.floor((rows - texts.length) / 2));
  return Array.from({ length: rows }, (_, row) => {
    const text = texts[row - first] ?? '';
    const indent = Math.max(0, Math.floor((columns - text.length) / 2));
    return theme.encode(paintLine([span(' '.repeat(indent)), span(text)], columns, theme));
  });
}
