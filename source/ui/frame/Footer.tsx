import { use, useMemo } from 'react';
import { isApplication } from '../../base/topology.ts';
import { formatChord } from '../../keys/chord.ts';
import { bindingsInScope } from '../../keys/resolve.ts';
import type { KeyBinding, KeyIntent, KeyScope } from '../../keys/types.ts';
import { isExplainedNote } from '../../model/finding.ts';
import { hasDatabase, isSmallStack } from '../../stack/clusters.ts';
import { hasMonitoredTargets } from '../../stack/verdict.ts';
import { createTextFilter } from '../../text/filter.ts';
import { joinSpans, type Spans, span, spansWidth } from '../../text/spans.ts';
import { sanitizeText, truncateStart, widthOf } from '../../text/text.ts';
import type { Theme } from '../../text/theme.ts';
import { actionRunStatus } from '../actions/state-actions.ts';
import { ThemeContext, useArea } from '../components/Area.tsx';
import { StatusLines } from '../components/Rows.tsx';
import { selectedTarget } from '../detail/targets.ts';
import { blockedIntentReason } from '../history/state-history.ts';
import { activeFilterText, emptyLayout, type Layer, topologyPane } from '../layers.ts';
import { isBindingUnsupported, panesInStack } from '../overview/panes.ts';
import { type Suggestion, suggestActions } from '../overview/suggestions.ts';
import { activeKeyScopes, isIntentEnabled } from '../state-keys.ts';
import type { ModelPart } from './screen.ts';

/** Bindings with a `rank` are shown first, in ascending order. */
type FooterBinding = KeyBinding & { readonly rank?: number };

/** Returns a binding as it should be displayed now, or null if it is disabled. */
type DisplayBinding = (binding: KeyBinding) => FooterBinding | null;

type FooterModel = ModelPart<'actions' | 'start'>;

const gap = '  ';

/** Shows the keys that are useful now, and the filter being typed. `rowKeys` are the IDs of the focused pane's rows. */
export function Footer({ rowKeys, ...model }: FooterModel & { readonly rowKeys: readonly string[] }) {
  const { state, view, actions } = model;
  const { columns } = useArea();
  const theme = use(ThemeContext);
  const row = describeSelectedRow(model, rowKeys);
  const input = state.typing ? describeFilterInput(model, columns) : [];
  const { lacks, faults } = view?.snapshot.engine ?? {};
  const panes = Object.values(panesInStack(view, state.pane)).map((page) => page.map(({ id }) => id));
  const daily = rankDailyKeys(model, row, columns);
  // All that the hints depend on, apart from the other dependencies below, as a string that can be compared.
  const memoKey = JSON.stringify([row, input, daily, panes, lacks, faults, hasCauseToShow(model), hasProfiles(model)]);
  // biome-ignore lint/correctness/useExhaustiveDependencies: each poll brings a new model, but the hints rarely change
  return useMemo(
    () => <StatusLines lines={[fitHints(listUsefulKeys(model, row, daily), columns, theme, input)]} />,
    [state, columns, theme, actions?.progress, memoKey],
  );
}

/** Drops the least important hints until the rest fit after `before`, which is the filter being typed. */
function fitHints(bindings: readonly KeyBinding[], columns: number, theme: Theme, before: Spans): Spans {
  const width = columns - 2 - (before.length === 0 ? 0 : spansWidth(before) + gap.length);
  let hints = bindings.map((binding) => {
    const spans = hintSpans(binding, theme);
    return { spans, width: spansWidth(spans), priority: binding.hint?.priority ?? 0 };
  });

  const totalWidth = (): number => hints.reduce((sum, hint) => sum + hint.width, 0) + gap.length * (hints.length - 1);
  while (hints.length > 0 && totalWidth() > width) {
    const minPriority = Math.min(...hints.map(({ priority }) => priority));
    hints = hints.filter(({ priority }) => priority > minPriority);
  }

  return joinSpans([before, ...hints.map(({ spans }) => spans)], gap);
}

/** Returns the bindings to show in the footer. A dialog or text input hides the bindings of all other scopes. */
function hintsFor(scopes: readonly KeyScope[], toDisplayed: DisplayBinding): readonly KeyBinding[] {
  let shownScopes = scopes;
  if (scopes.includes('dialog')) shownScopes = scopes.filter((scope) => scope === 'drill' || scope === 'dialog');
  else if (scopes[0] === 'text') shownScopes = ['text'];

  const takenChords = new Set<string>();
  const hints: FooterBinding[] = [];
  for (const scope of shownScopes) {
    for (const binding of bindingsInScope(scope)) {
      const firstChord = binding.chords[0] ?? '';
      const displayed = toDisplayed(binding);
      // A key belongs to the first scope that binds it, even if it is disabled there.
      if (takenChords.has(firstChord)) continue;
      // The history scope (`past`) comes before all others, so it leaves its disabled keys to them.
      if (scope === 'past' && displayed === null) continue;
      for (const chord of binding.chords) takenChords.add(chord);
      if (displayed?.hint !== undefined) hints.push(displayed);
    }
  }
  return hints.toSorted((a, b) => (a.rank ?? hints.length) - (b.rank ?? hints.length));
}

function hintSpans(binding: KeyBinding, theme: Theme): Spans {
  const chords = binding.hint?.keys ?? binding.chords.slice(0, 1);
  const keys = chords.map((chord) => formatChord(chord, theme.ascii)).join(theme.ascii ? '/' : '');
  return [span(keys, 'strong'), span(` ${binding.hint?.label ?? binding.label}`, 'faint')];
}

type SelectedRow = {
  readonly suggestions: readonly Suggestion[];
  /** Whether the key that traces a client applies to the row. */
  readonly isClient: boolean;
  /** False if the row has no container, or if the containers pane has no row. */
  readonly exists: boolean;
};

function describeSelectedRow({ state, view, start }: FooterModel, keys: readonly string[]): SelectedRow {
  if (view === null || state.layers.length > 0) return { suggestions: [], isClient: false, exists: true };

  const target = selectedTarget(state, { ...emptyLayout, keys }, view);
  const container = view.report.containers.find(({ name }) => name === target?.container);
  const isRunningApplication = container?.state === 'running' && isApplication(container);
  const mayAct = state.actions && state.readOnlyReason === null && state.past === null && state.pane !== 'timeline';
  return {
    suggestions: mayAct && !start ? suggestActions(view.report, container?.name ?? null) : [],
    isClient: isRunningApplication || state.pane === 'clients' || state.pane === 'statements',
    exists: state.pane !== 'containers' || (target !== null && container?.state !== 'missing'),
  };
}

/** Without a container, these keys have nothing to show or to change. */
const containerIntents: readonly KeyIntent['ui'][] = ['topology', 'console', 'graph-span', 'logs', 'act', 'break'];
/**
 * While a row has suggested actions, these keys get a higher priority, so that the suggestions do not displace them.
 */
const rowPriorities: Partial<Record<KeyIntent['ui'], number>> = { logs: 84, actions: 83, move: 82 };
/** The priorities of the first, second and third suggestion. */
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

/** Whether the page "Cause and fix" has anything to show. During the user's own `start`, problems are expected. */
function hasCauseToShow({ view, start }: FooterModel): boolean {
  if (start) return false;
  const { level = 'ok', reasons = [] } = view?.report.verdict ?? {};
  return level !== 'ok' || reasons.some(isExplainedNote);
}

/** Whether the project has any Compose profiles, active or not. */
function hasProfiles({ view }: ModelPart): boolean {
  const { profiles = [], inactiveServices = [] } = view?.snapshot.project ?? {};
  return view?.report.profile != null || profiles.length > 0 || inactiveServices.length > 0;
}

/** The priorities of the keys that this stack needs daily, by binding id. Help and quit still have higher ones. */
type DailyPriorities = Readonly<Record<string, number>>;

/** In a narrower footer, the keys of a cluster would leave no room for those of the row. */
const clusterKeysMinColumns = 80;

/** A cluster is there to be broken. An ordinary project is rebuilt, queried and restored far more often than drilled. */
function rankDailyKeys({ view, state }: ModelPart, { suggestions }: SelectedRow, columns: number): DailyPriorities {
  if (view === null || state.layers.length > 0) return {};

  const { report, snapshot } = view;
  const hasTargets = hasMonitoredTargets(snapshot);
  if (hasTargets && hasDatabase(report) && !isSmallStack(report))
    return columns < clusterKeysMinColumns ? {} : { 'list.logs': 94, 'drill.menu': 94, 'stack.profiles': 94 };

  // These lie around the row's first suggestion, which has 91.
  return {
    'screen.finding': 94,
    ...(hasTargets && { 'list.logs': 93 }),
    ...(suggestions.some(({ action }) => action === 'container.rebuild') && { 'list.rebuild': 89 }),
    ...(hasDatabase(report) && report.project?.state !== 'stopped' && { 'list.console': 88 }),
    ...(snapshot.project !== undefined && { 'list.snapshots': 87 }),
    'list.actions': 86,
    'list.open': 85,
    'stack.profiles': hasTargets ? 84 : 93,
  };
}

/** Lists the bindings that deserve a hint now, with the labels and priorities that suit the current state. */
function listUsefulKeys(model: FooterModel, row: SelectedRow, daily: DailyPriorities): readonly KeyBinding[] {
  const { view, state } = model;
  const isActionRunning = actionRunStatus(model.actions?.progress ?? null) === 'running';
  const canChoose = hasChoices(state.layers.at(-1));
  const hasFinding = state.layers.length === 0 && hasCauseToShow(model);
  const closesView = state.layers.length > 0 || state.zoomed;

  const isUseful = ({ intent, scope }: KeyBinding): boolean => {
    if (!isIntentEnabled(state, intent) || blockedIntentReason(state, intent) !== null) return false;
    // The keys that step in time work in the live view too, but are not advertised there.
    if (intent.ui === 'step') return state.past !== null || state.replay;
    if (intent.ui === 'finding') return hasFinding;
    if (intent.ui === 'trace') return row.isClient;
    // Omit Esc if it would only return the log pane to all services, because that pane shows its own hint.
    if (intent.ui === 'back') return isIntentEnabled({ ...state, hasChosenRow: false }, intent);
    if (intent.ui === 'profiles') return hasProfiles(model);
    if (intent.ui === 'pane') return !panesInStack(view, state.pane).shown.some(({ id }) => id === intent.to);
    if (intent.ui === 'action-stop') return isActionRunning;
    return intent.ui !== 'move' || scope !== 'dialog' || canChoose;
  };

  const toDisplayed = (binding: KeyBinding) => {
    if (!isUseful(binding) || isBindingUnsupported(binding, model)) return null;
    if (state.pane === topologyPane && binding.intent.ui === 'topology') return { ...binding, hint: tablesHint };
    if (state.isPaused && binding.intent.ui === 'hold') return { ...binding, hint: resumeHint };
    if (closesView && binding.intent.ui === 'quit') return { ...binding, label: 'close' };
    if (closesView && binding.intent.ui === 'back' && binding.scope === 'global') return { ...binding, hint: backHint };

    const adapted = adaptToRow(binding, row);
    const priority = daily[binding.id];
    if (priority === undefined) return adapted;
    return { ...binding, ...adapted, hint: { ...(adapted ?? binding).hint, priority } };
  };

  // One way out of a view is enough. In the past, Esc returns to the live view, so `q` is the one.
  const hints = hintsFor(activeKeyScopes(state), toDisplayed);
  return hints.some(({ hint }) => hint === backHint) ? hints.filter(({ intent }) => intent.ui !== 'quit') : hints;
}

function describeFilterInput({ state }: ModelPart, columns: number): Spans {
  const typed = activeFilterText(state);
  // The log has its own line for the result of a search.
  const problem = state.layers.at(-1)?.kind === 'log' ? null : createTextFilter(typed).error;
  // Keep the end of the typed text visible, along with the message about it.
  const room = columns - 5 - (problem === null ? 0 : widthOf(problem) + 1);
  const visibleText = truncateStart(sanitizeText(typed, 4_000), Math.max(8, room));
  return [
    span('/', 'strong'),
    span(visibleText, state.typing === 'replace' ? 'inverse' : 'plain'),
    span('▏'),
    ...(problem === null ? [] : [span(` ${problem}`, 'strong')]),
  ];
}

/** While the display is paused, the key that resumes it has the highest priority in the footer. */
const resumeHint = { priority: 101, label: 'resume' };
/** Where Esc is the only hint that leads out of a view, it must always fit. */
const backHint = { priority: 100 };
/** The topology hides all panes, so the key that leaves it must fit even in a narrow footer. */
const tablesHint = { priority: 93, label: 'tables' };

/** Whether a layer has items to choose from, in which case the footer shows the hint for the arrow keys. */
function hasChoices(top: Layer | undefined): boolean {
  if (top?.kind === 'action') return (top.preview?.choices.length ?? 0) > 1;
  return !['action-progress', 'attach', 'project-command', 'dialog', 'confirm', 'heal'].includes(top?.kind ?? '');
}
