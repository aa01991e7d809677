/** Builds the contents of the overview's panes, and describes the stack's shape to the layout. */

import { containError } from '../../base/internal-errors.ts';
import { findWorstLevel } from '../../base/levels.ts';
import { systemPanes } from '../../keys/panes.ts';
import type { StackView } from '../../model/view.ts';
import { isSmallStack, narrowReportToCluster } from '../../stack/clusters.ts';
import {
  type ListedError,
  type PaneContent,
  type PaneHeading,
  type PaneId,
  type PaneOptions,
  wasStopped,
} from '../../systems/contract/pane.ts';
import { createTextFilter } from '../../text/filter.ts';
import { type Spans, span } from '../../text/spans.ts';
import { sanitizeText } from '../../text/text.ts';
import { readLiveActivity } from '../activity/error-list.ts';
import { undrawnText } from '../frame/Failures.tsx';
import { countTableLines } from '../frame/rows.ts';
import type { ModelPart, ScreenModel } from '../frame/screen.ts';
import type { LayoutOptions, PaneShape } from './layout.ts';
import { type OverviewPane, panesInStack } from './panes.ts';

export type PagePane = { readonly pane: OverviewPane; readonly content: PaneContent | null };

export type Page = Readonly<{
  panes: Map<PaneId, PagePane>;
  layoutInput: Pick<LayoutOptions, 'shapes' | 'filler' | 'isOrdinary' | 'focused'>;
}>;

export function buildPage(model: ScreenModel, errors: readonly ListedError[]): Page {
  const { view, state } = model;
  const { shown } = panesInStack(view, state.pane);
  const has = (pane: PaneId): boolean => shown.some(({ id }) => id === pane);
  const focused = has(state.pane) ? state.pane : (shown[0]?.id ?? 'containers');

  const panes = new Map<PaneId, PagePane>();
  const shapes: PaneShape[] = [];
  for (const pane of shown) {
    const content = view && buildContentOrStandIn(pane, model, view, errors);
    panes.set(pane.id, { pane, content });
    if (pane.id === 'timeline' && has('containers') && hasLogPane(model)) shapes.push({ pane: 'log', kind: 'stream' });
    shapes.push(...measureShape(pane, content, model));
  }

  const isSmall = view !== null && isSmallStack(view.report);
  const isOrdinary = isSmall || !shapes.some(({ kind }) => kind === 'cluster');
  // A replay has neither logs nor statements.
  const fallback = isSmall && !state.replay ? 'statements' : 'timeline';
  const filler = shapes.some(({ pane }) => pane === 'log') ? 'log' : fallback;
  return { panes, layoutInput: { shapes, filler, isOrdinary, focused } };
}

const isSystemPane = (pane: PaneId): boolean => systemPanes.some(({ id }) => id === pane);

function measureShape(pane: OverviewPane, content: PaneContent | null, model: ScreenModel): readonly PaneShape[] {
  const { view, state } = model;
  const { id } = pane;
  if (id === 'statements' && state.replay && state.pane !== id) return [];
  if (id !== 'containers' && !isSystemPane(id)) return [{ pane: id, kind: 'stream' }];
  // Before the first data, the stack's systems are not known.
  if (content === null || view === null) return id === 'containers' ? [{ pane: id, kind: 'services' }] : [];

  // A filter searches the rows of the zoomed pane. All get room, so that the layout does not jump while the user types.
  const { sections, steadyLines, halves } = state.filters[id]
    ? buildContentOrStandIn(pane, { ...model, state: { ...state, filters: {}, zoomed: true } }, view)
    : content;
  // An empty pane needs one line for its explanation.
  const lines = Math.max(1, steadyLines ?? countTableLines(sections) + sections.length - 1);
  if (id === 'containers') return [{ pane: id, kind: 'services', lines }];

  const kind = sections.flatMap(({ keys }) => keys).length > 1 ? 'cluster' : 'server';
  const halfLines = halves && Math.max(1, ...sections.map((section) => countTableLines([section])));
  return [{ pane: id, kind, lines, halfLines }];
}

/** Removes the warning level and red text, and with `facts` also replaces what the titles say. */
function withoutAlarms(content: PaneContent, facts?: Spans): PaneContent {
  const withoutRed = (spans: Spans): Spans => spans.map((part) => (part.style === 'bad' ? span(part.text) : part));
  const calm = (heading: PaneHeading): PaneHeading => ({
    ...heading,
    level: 'ok',
    facts: facts ?? withoutRed(heading.facts),
  });
  const { summaryFacts = content.facts, halves, sections } = content;
  return {
    ...content,
    ...calm(content),
    summaryFacts: facts ?? withoutRed(summaryFacts),
    halves: halves && [calm(halves[0]), calm(halves[1])],
    sections: sections.map(({ caption, ...section }) => ({
      ...section,
      ...(caption && { caption: withoutRed(caption) }),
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

/**
 * Like `buildPaneContent`, but survives an internal error. A missing leader or replica is no alarm while the user
 * starts the stack, or if all members of the system were stopped.
 */
const buildContentOrStandIn: typeof buildPaneContent = (pane, model, view, errors) =>
  containError(`draw the ${pane.id} pane`, () => {
    const content = buildPaneContent(pane, model, view, errors);
    if (!isSystemPane(pane.id)) return content;
    if (model.start != null) return withoutAlarms(content);
    return isSystemStopped(pane.id, view) ? withoutAlarms(content, [span('stopped', 'faint')]) : content;
  }) ?? undrawnContent;

function isSystemStopped(system: PaneId, { report }: StackView): boolean {
  const members = report.containers.filter(({ role, isNotStarted }) => role === system && !isNotStarted);
  return members.length > 0 && members.every((row) => wasStopped(row, report));
}

function hasLogPane({ view, state, services }: ScreenModel): boolean {
  if (services == null || state.isByAddress) return false;
  if (view === null) return true;
  return view.report.containers.length > 0 && !view.snapshot.engine.lacks?.includes('logs');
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
    selected: state.placedIn[pane.id] && state.selected[pane.id],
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
