/**
 * Builds the contents of the overview's panes, and says how much room each needs. A *page* is the set of panes that are
 * shown together. A large stack has two: one for the members and the timeline, and one for the clients' activity.
 */

import { containError } from '../../base/internal-errors.ts';
import { findWorstLevel } from '../../base/levels.ts';
import { systemPanes } from '../../keys/panes.ts';
import type { StackView } from '../../model/view.ts';
import { narrowReportToCluster } from '../../stack/clusters.ts';
import type { ListedError, PaneContent, PaneId, PaneOptions } from '../../systems/contract/pane.ts';
import { createTextFilter } from '../../text/filter.ts';
import { type Spans, span } from '../../text/spans.ts';
import { sanitizeText } from '../../text/text.ts';
import { isRecentError, readLiveActivity } from '../activity/error-list.ts';
import { undrawnText } from '../frame/Failures.tsx';
import { countTableLines } from '../frame/rows.ts';
import type { ModelPart, ScreenModel } from '../frame/screen.ts';
import type { LayoutOptions, PaneNeed } from './layout.ts';
import { type OverviewPane, paneById, panesInStack } from './panes.ts';

export type PagePane = { readonly pane: OverviewPane; readonly content: PaneContent | null };

export type Page = Readonly<{
  panes: Map<PaneId, PagePane>;
  layoutInput: Pick<LayoutOptions, 'needs' | 'focused' | 'filler'>;
}>;

const logNeed: PaneNeed = { pane: 'log', kind: 'log', lines: Infinity, essentialLines: 0, hasProblem: false };

export function buildPage(model: ScreenModel, errors: readonly ListedError[]): Page {
  const { view, state, now } = model;
  const shown = [...panesInStack(view, state.pane).shown];
  const has = (pane: PaneId): boolean => shown.some(({ id }) => id === pane);
  const focused = has(state.pane) ? state.pane : (shown[0]?.id ?? 'containers');
  const hasRecentErrors = errors.some((error) => isRecentError(error, now));
  // A large stack has its errors pane on a second page. Recent errors bring it to this page too, before the last pane.
  if (!has('errors') && hasRecentErrors) shown.splice(-1, 0, paneById('errors'));

  const panes = new Map<PaneId, PagePane>();
  const needs: PaneNeed[] = [];
  for (const pane of shown) {
    const content = view && buildContentOrStandIn(pane, model, view, errors);
    panes.set(pane.id, { pane, content });
    // A filter searches the rows of the zoomed pane. All get room, so that the layout does not jump while the user types.
    const unfiltered =
      view !== null && state.filters[pane.id]
        ? buildContentOrStandIn(pane, { ...model, state: { ...state, filters: {}, zoomed: true } }, view, errors)
        : content;
    const need = measureNeed(pane, unfiltered, view);
    // The second page (clients, statements, errors) has no timeline. There, an empty pane gets a line to say so.
    const lines = has('timeline') ? need.lines : Math.max(1, need.lines);
    needs.push({ ...need, lines, hasProblem: pane.id === 'errors' ? hasRecentErrors : need.hasProblem });
  }

  // The filler is the pane that gets the lines left over. It is the log if there is one, which goes below the members.
  if (has('containers') && hasLogPane(model)) {
    const firstOther = needs.findIndex(({ kind }) => kind === 'other');
    return { panes, layoutInput: { needs: needs.toSpliced(firstOther, 0, logNeed), focused, filler: 'log' } };
  }
  // A replay has no statements, so the timeline is its filler if this page has one.
  const fillsWithStatements = has('statements') && (!state.replay || !has('timeline'));
  return { panes, layoutInput: { needs, focused, filler: fillsWithStatements ? 'statements' : 'timeline' } };
}

const isSystemPane = (pane: PaneId): boolean => systemPanes.some(({ id }) => id === pane);

/** Removes the warning level and red text. While the stack starts, a missing leader or replica is not a failure. */
function withoutAlarms(content: PaneContent): PaneContent {
  const { facts, summaryFacts = facts, sections } = content;
  const withoutRed = (spans: Spans): Spans => spans.map((part) => (part.style === 'bad' ? span(part.text) : part));
  return {
    ...content,
    level: 'ok',
    facts: withoutRed(facts),
    summaryFacts: withoutRed(summaryFacts),
    sections: sections.map((section) => ({
      ...section,
      row: (index, columns) => withoutRed(section.row(index, columns)),
    })),
  };
}

/** Stands in for the content of a pane after an internal error. */
export const undrawnContent: PaneContent = {
  level: 'unknown',
  facts: [],
  summaryFacts: [span(undrawnText)],
  sections: [],
  emptyMessage: `this pane ${undrawnText}`,
};

/** Like `buildPaneContent`, but survives an internal error, and shows no alarms during a start that the user began. */
const buildContentOrStandIn: typeof buildPaneContent = (pane, model, ...rest) => {
  const content = containError(`draw the ${pane.id} pane`, () => buildPaneContent(pane, model, ...rest));
  if (content == null) return undrawnContent;
  return isSystemPane(pane.id) && model.start != null ? withoutAlarms(content) : content;
};

function hasLogPane({ view, state, services }: ScreenModel): boolean {
  if (services == null || state.isByAddress) return false;
  if (view === null) return true;
  return view.report.containers.length > 0 && !view.snapshot.engine.lacks?.includes('logs');
}

function measureNeed(
  { id, typicalLines }: OverviewPane,
  content: PaneContent | null,
  view: StackView | null,
): PaneNeed {
  if (content === null || view === null) {
    // The stack's systems are not known yet, so only the containers pane gets room.
    const lines = id === 'containers' ? typicalLines : 0;
    return { pane: id, kind: classifyPane(id, 0), lines, essentialLines: lines, hasProblem: false };
  }

  const { sections, level, essentialRows = 0 } = content;
  const rowCount = sections.reduce((sum, { keys }) => sum + keys.length, 0);
  const kind = classifyPane(id, rowCount);
  // An empty pane of containers or members needs one line for its explanation.
  const emptyLines = kind === 'other' ? 0 : 1;
  const gapLines = sections.length - 1;
  const hasOpenIncident = view.incidents.some(({ to }) => to === null);
  return {
    pane: id,
    kind,
    lines: rowCount === 0 ? emptyLines : countTableLines(sections) + gapLines,
    essentialLines: essentialRows + 1, // with the heading
    hasProblem: id === 'timeline' ? hasOpenIncident : level !== 'ok',
  };
}

function classifyPane(pane: PaneId, rowCount: number): PaneNeed['kind'] {
  if (pane === 'containers') return 'services';
  if (!isSystemPane(pane)) return 'other';
  return rowCount > 1 ? 'cluster' : 'server';
}

/** Returns a pane's content with its filter and sort order applied. */
export function buildPaneContent(
  pane: OverviewPane,
  model: ModelPart<'now' | 'sessions' | 'services' | 'activityContents' | 'start'>,
  view: StackView,
  errors: PaneOptions['errors'] = [],
): PaneContent {
  const { state, now } = model;
  const options = {
    activity: readLiveActivity(model),
    canTrace: state.canAttach && !state.isByAddress && !view.snapshot.engine.lacks?.includes('lifecycle'),
    filter: createTextFilter(state.filters[pane.id] ?? ''),
    sort: state.sorts[pane.id],
    showStopped: state.showStopped,
    isZoomed: state.zoomed,
    isFocused: state.pane === pane.id,
    selected: state.selected[pane.id],
    errors,
    findHost: model.services?.findHost,
    isStarting: model.start != null,
    now,
  };
  const clusters = (view.report.clusters ?? []).filter(({ system }) => system === pane.id);
  if (clusters.length === 0) return (model.activityContents?.[pane.id] ?? pane.content)(view, options);

  // Several clusters of one system share its pane. `above` collects the row keys of the earlier ones, so that a later
  // cluster can give a member of the same name a different key.
  const above: string[] = [];
  const parts = clusters.map((cluster) => {
    const clusterView = { ...view, report: narrowReportToCluster(view.report, cluster) };
    const content = pane.content(clusterView, { ...options, cluster: { ...cluster, above } });
    above.push(...content.sections.flatMap(({ keys }) => keys));
    return { name: span(sanitizeText(cluster.name), 'strong'), content };
  });

  return {
    level: findWorstLevel(parts.map(({ content }) => content)),
    facts: parts.flatMap(({ name, content: { facts } }) => [name, ...facts.slice(0, 1)]),
    sections: parts.flatMap(({ content }) => content.sections),
    emptyMessage: 'no member matches',
  };
}
