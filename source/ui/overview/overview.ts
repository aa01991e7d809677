import { findWorstLevel } from '../../base/levels.ts';
import type { StackView } from '../../model/view.ts';
import { narrowReportToCluster } from '../../stack/clusters.ts';
import { levelMark, type PaneContent, type PaneId, type PaneOptions } from '../../systems/kit/pane.ts';
import { drawFrame, type FrameStyle, frameInnerSize } from '../../text/box.ts';
import { createTextFilter } from '../../text/filter.ts';
import { joinSpans, paintLine, paintSelectedLine, type Spans, span, spansWidth } from '../../text/spans.ts';
import type { TableSection } from '../../text/table.ts';
import { sanitizeText } from '../../text/text.ts';
import { markedRowSymbol } from '../actions/state-marks.ts';
import { countTableLines, layOutTableRows, visibleTableRows } from '../frame/rows.ts';
import type { AreaSize, RenderedScreen, ScreenModel } from '../frame/screen.ts';
import { emptyLayout, type ScreenLayout, selectedRowKey } from '../layers.ts';
import { layOutColumn } from './column-layout.ts';
import { layOutPanes, type PaneLayout, type PaneSlot } from './layout.ts';
import { isActivityPane, type OverviewPane, paneById, panesInStack } from './panes.ts';

/** Draws the stack's panes. They get their expected size even before the first data arrives. */
export function drawOverview(model: ScreenModel, body: AreaSize): RenderedScreen {
  const { view, state } = model;
  // The default panes are those of the included stack, so they would be wrong for members that are given by address.
  if (view === null && state.isByAddress)
    return { lines: Array<string>(body.lines).fill(' '.repeat(body.columns)), layout: emptyLayout };

  const present = panesInStack(view, state.pane).shown;
  const focused = present.some((pane) => pane.id === state.pane) ? state.pane : (present[0]?.id ?? 'containers');
  const contents = new Map<PaneId, PaneContent | null>(
    present.map((pane) => [pane.id, view === null ? null : buildPaneContent(pane, model, view)]),
  );
  const layOut = contents.has('statements') && !state.zoomed ? layOutColumn : layOutPanes;
  const layout = layOut({
    columns: body.columns,
    rows: model.rows,
    lines: body.lines,
    panes: present.map((pane) => pane.id),
    focused,
    zoomed: state.zoomed,
    preferredLines: Object.fromEntries(
      present.map((pane) => [pane.id, measurePreferredHeight(pane, contents.get(pane.id) ?? null, model)]),
    ),
  });

  compactShortPanes(layout, contents);

  // The screen is a stack of bands, a band a row of columns, and a column a stack of panes (`slots`). Drawing them also
  // collects the focused pane's page size, the visible containers, and each pane's position for the mouse.
  let page = 1;
  let containers: readonly string[] | null = null;
  const positions: PanePosition[] = [];
  let bandTop = 0;
  const lines = layout.bands.flatMap(({ columns }) => {
    let left = 0;
    const drawnColumns = columns.map(({ width, slots }) => {
      const columnLines: string[] = [];
      for (const slot of slots) {
        const content = contents.get(slot.pane) ?? null;
        const pane = present.find(({ id }) => id === slot.pane) ?? paneById(slot.pane);
        const position = { slot, top: bandTop + columnLines.length, left, right: left + width };
        if (slot.form === 'summary') {
          positions.push({ ...position, keys: [] });
          columnLines.push(summaryLine(pane, content, width, model));
          continue;
        }

        if (slot.pane === focused) page = frameInnerSize(layout.frame, width, slot.lines).lines - 1;
        const drawn = drawPane(slot, content, {
          width,
          frame: layout.frame,
          focused: slot.pane === focused,
          model,
          pane,
        });
        if (slot.pane === 'containers') containers = drawn.keys.filter((key) => key !== null);
        positions.push({ ...position, keys: drawn.keys });
        columnLines.push(...drawn.lines);
      }

      left += width;
      return columnLines;
    });
    bandTop += drawnColumns[0]?.length ?? 0;
    return (drawnColumns[0] ?? []).map((_, row) => drawnColumns.map((columnLines) => columnLines[row] ?? '').join(''));
  });

  const content = contents.get(focused);
  const keys = content?.sections.flatMap((section) => section.keys) ?? [];
  const sortable = listSortableColumns(content);
  const mouseTargetAt = mouseTargetLookup(positions);
  const showsActivity = positions.some(({ slot }) => slot.form === 'pane' && isActivityPane(slot.pane));
  return {
    lines,
    layout: { ...emptyLayout, keys, sortable, page: Math.max(1, page), containers, showsActivity, mouseTargetAt },
  };
}

/** A pane that did not get enough lines switches to its compact form. */
function compactShortPanes(layout: PaneLayout, contents: Map<PaneId, PaneContent | null>): void {
  for (const { columns } of layout.bands) {
    for (const { width, slots } of columns) {
      for (const { pane, form, lines } of slots) {
        const content = contents.get(pane);
        const available = form === 'summary' ? 0 : frameInnerSize(layout.frame, width, lines).lines;
        if (content?.compactSections !== undefined && countTableLines(content.sections) > available)
          contents.set(pane, { ...content, sections: content.compactSections() });
      }
    }
  }
}

/** The screen position of a drawn pane, and the row keys of the lines below its title. */
type PanePosition = {
  readonly slot: PaneSlot;
  readonly top: number;
  readonly left: number;
  readonly right: number;
  readonly keys: readonly (string | null)[];
};

const mouseTargetLookup =
  (positions: readonly PanePosition[]): ScreenLayout['mouseTargetAt'] =>
  (row, column) => {
    const position = positions.findLast(({ top, left, right }) => row >= top && column >= left && column < right);
    if (position === undefined) return null;
    const { slot, top, keys } = position;
    return { pane: slot.pane, key: keys[row - top - 1] ?? null, summary: slot.form === 'summary' };
  };

/** Returns the distinct columns that the pane can be sorted by. */
function listSortableColumns(content: PaneContent | null | undefined): TableSection['sortable'] {
  const all = content?.sections.flatMap((section) => section.sortable) ?? [];
  return all.filter((sortable, index) => all.findIndex(({ column }) => column === sortable.column) === index);
}

export const readLiveActivity = ({ state, sessions = null }: ScreenModel): PaneOptions['activity'] =>
  state.sessions && !state.replay && state.past === null ? sessions : undefined;

/** Returns a pane's content with its filter and sort order applied. */
export function buildPaneContent(pane: OverviewPane, model: ScreenModel, view: StackView): PaneContent {
  const { state, now } = model;
  const options = {
    activity: readLiveActivity(model),
    canTrace: state.canAttach && !state.isByAddress && !view.snapshot.engine.lacks?.includes('lifecycle'),
    filter: createTextFilter(state.filters[pane.id] ?? ''),
    sort: state.sorts[pane.id],
    showStopped: state.showStopped,
    selected: state.selected[pane.id],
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

/** Returns a pane's preferred height. The filter is ignored, so that the layout does not jump while the user types. */
function measurePreferredHeight(pane: OverviewPane, content: PaneContent | null, model: ScreenModel): number {
  const { view } = model;
  if (view === null) return pane.typicalLines;
  const isFiltered = (model.state.filters[pane.id] ?? '') !== '';
  const unfiltered = isFiltered
    ? buildPaneContent(pane, { ...model, state: { ...model.state, filters: {} } }, view)
    : content;
  const sections = unfiltered?.sections ?? [];
  return Math.max(1, countTableLines(sections) + sections.length - 1);
}

/** Builds a pane's title from its key, a status mark if it is not ok, its name, and as many facts as fit. */
function paneTitle(pane: OverviewPane, content: PaneContent | null, focused: boolean, available: number): Spans {
  const level = content?.level ?? 'ok';
  const name = [
    span(`${pane.label} `, 'faint'),
    ...(level === 'ok' ? [] : [levelMark(level), span(' ')]),
    span(content?.title ?? pane.title, focused ? 'strong' : 'plain'),
  ];

  // Dim the facts while the status is unknown, because they may be stale.
  const facts = (content?.facts ?? []).map((fact) => (level === 'unknown' ? span(fact.text, 'faint') : fact));

  const withFacts = (count: number): Spans => [
    ...name,
    ...facts.slice(0, count).flatMap((fact, index) => [span(index === 0 ? ' ── ' : ' · ', 'faint'), fact]),
  ];

  let count = facts.length;
  while (count > 0 && spansWidth(withFacts(count)) > available) count -= 1;
  return withFacts(count);
}

function summaryLine(pane: OverviewPane, content: PaneContent | null, width: number, { theme }: ScreenModel): string {
  return ` ${paintLine(paneTitle(pane, content, false, width - 2), width - 2, theme)} `;
}

type PaneDrawing = {
  readonly width: number;
  readonly frame: FrameStyle;
  readonly focused: boolean;
  readonly model: ScreenModel;
  readonly pane?: OverviewPane;
};

export function drawPane(
  slot: PaneSlot,
  content: PaneContent | null,
  { width, frame, focused, model, pane = paneById(slot.pane) }: PaneDrawing,
): { lines: string[]; keys: readonly (string | null)[] } {
  const { state, theme } = model;
  const inside = frameInnerSize(frame, width, slot.lines);
  const keys = content?.sections.flatMap((section) => section.keys) ?? [];
  const selected = focused ? selectedRowKey(state, keys) : undefined;
  const rows = layOutTableRows(content?.sections ?? [], inside.columns, inside.lines);
  const visible = visibleTableRows(rows, selected, inside.lines, slot.pane === 'timeline');
  const painted = visible.rows.map((row) => {
    const paint = row.key === selected ? paintSelectedLine : paintLine;
    return paint(row.spans, inside.columns, theme);
  });
  if (keys.length === 0 && content !== null)
    painted[0] = paintLine([span(content.emptyMessage, 'faint')], inside.columns, theme);

  const marks = state.marks[slot.pane] ?? [];
  const sign = theme.paint.strong(markedRowSymbol);
  const gutter =
    marks.length === 0 ? [] : visible.rows.map(({ key }) => (key !== null && marks.includes(key) ? sign : ' '));

  const filter = state.filters[slot.pane] ?? '';
  const cornerParts = [
    marks.length === 0 ? [] : [span(`${marks.length} marked`, 'strong')],
    filter === '' ? [] : [span('filter ', 'faint'), span(sanitizeText(filter), 'strong')],
    visible.hidden > 0 ? [span(`${visible.from}–${visible.to} of ${keys.length}`, 'faint')] : [],
  ];
  const corner = joinSpans(cornerParts, ' ');
  const available = width - 4 - (corner.length === 0 ? 0 : spansWidth(corner) + 2);
  const title = paneTitle(pane, content, focused, available);
  const options = { frame, columns: width, lines: slot.lines, focused, title, corner, gutter };
  return { lines: drawFrame(options, painted, theme), keys: visible.rows.map(({ key }) => key) };
}
