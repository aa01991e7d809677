import { use, useMemo } from 'react';
import { plural } from '../../base/format.ts';
import type { StackView } from '../../model/view.ts';
import type { DiagramLine } from '../../stack/topology/cells.ts';
import { drawTopology } from '../../stack/topology/draw.ts';
import { topologyOf } from '../../stack/topology/topology.ts';
import { type Spans, span, spansWidth, titleSpans } from '../../text/spans.ts';
import { markedRowSymbol } from '../actions/state-marks.ts';
import { Area, FrameStyleContext, useArea } from '../components/Area.tsx';
import { Frame, useFrameInside } from '../components/Frame.tsx';
import { useKeyLayout } from '../components/key-layout.ts';
import type { TargetLookup } from '../components/MouseArea.tsx';
import { listVerdictReasons, reasonSpans } from '../frame/Header.tsx';
import type { ModelPart } from '../frame/screen.ts';
import { selectedRowKey, topologyPane } from '../layers.ts';
import { buildPaneContent } from '../overview/page.ts';
import { paneById } from '../overview/panes.ts';
import { selectVisibleRows, TablePane } from '../overview/TablePane.tsx';

const maxReasons = 4;
const minTimelineLines = 4;

/** Draws the topology. Space that it leaves goes to the verdict's other reasons and the timeline. */
export function TopologyPage(model: ModelPart<'now'>) {
  const { view, state, now } = model;
  const body = useArea();
  const inside = useFrameInside();
  const reasons = view === null ? [] : listVerdictReasons(view, now);

  // The diagram takes a more compact form if `room` is short. The header takes a line for the first reason; reserve it
  // even if there is none, so that the form does not change with the verdict.
  const room = state.zoomed ? Number.POSITIVE_INFINITY : inside.lines - (reasons.length === 0 ? 1 : 0);
  const { diagram, keys, legend } = useMemo(
    () => drawDiagram(view, inside.columns, room),
    [view, inside.columns, room],
  );
  useKeyLayout({ keys, page: 3 });
  const selected = selectedRowKey(state, keys);

  const selectedLine = diagram.findIndex((line) => line.some(({ key }) => key !== undefined && key === selected));
  // Scroll just enough to show the selected node and two lines below it.
  const top = Math.max(0, Math.min(diagram.length - inside.lines, selectedLine - inside.lines + 3));
  // The first reason is already shown below the header.
  const notes = reasons.slice(1, 1 + maxReasons).map(reasonSpans);
  const empty = [span(view === null ? 'looking for the stack' : 'no database found', 'faint')];
  const all: DiagramLine[] = diagram.length === 0 ? [empty] : [...diagram];
  if (notes.length > 0) all.push([], ...notes);
  const shown: readonly DiagramLine[] = all.slice(top, top + inside.lines);

  const spare = state.zoomed ? 0 : inside.lines - shown.length;
  const timelineLines = spare >= minTimelineLines ? spare : 0;
  const marks = state.marks[topologyPane] ?? [];
  const rows = shown.map((line) =>
    line.map(({ key, ...cell }) => {
      if (key === undefined) return cell;
      if (key === selected) return span(cell.text, 'inverse');
      return span(cell.text, marks.includes(key) ? 'warning' : cell.style);
    }),
  );
  const gutter = shown.map((line) => (line.some(({ key = '' }) => marks.includes(key)) ? markedRowSymbol : ' '));

  const corner = drawCorner(marks.length, diagram.length - inside.lines);
  const title = drawTitle(legend, body.columns - spansWidth(corner) - 6);
  const pane = paneById('timeline');
  const content = view === null || timelineLines === 0 ? null : buildPaneContent(pane, model, view);
  const below = { columns: body.columns, lines: timelineLines };
  const timeline = selectVisibleRows({ pane, content, filter: state.filters.timeline }, below, use(FrameStyleContext));

  const targetAt: TargetLookup = (row, column) => {
    const cell = shown[row]?.find((_, index, cells) => column < spansWidth(cells.slice(0, index + 1)));
    return { pane: topologyPane, key: cell?.key ?? null, summary: false };
  };
  return (
    <>
      <Area columns={body.columns} lines={body.lines - timelineLines}>
        <Frame title={title} corner={corner} rows={rows} gutter={gutter} targetAt={targetAt} />
      </Area>
      <Area {...below}>{timelineLines > 0 && <TablePane {...timeline} />}</Area>
    </>
  );
}

function drawCorner(markedCount: number, hiddenLines: number): Spans {
  const notices: string[] = [];
  if (markedCount > 0) notices.push(`${markedCount} marked`);
  if (hiddenLines > 0) notices.push(plural(hiddenLines, 'more line'));
  return notices.length === 0 ? [] : [span(notices.join(' · '), 'faint')];
}

/** The legend's entry for each sign of the diagram. Problems come first, as a narrow title drops the last ones. */
const signs: readonly (readonly [pattern: RegExp, text: string])[] = [
  [/↓✖/, '↓✖ wrong route'],
  [/→✖/, '→✖ wrong route'],
  [/(?<![↓→])✖/, '✖ down or broken'],
  [/▲/, '▲ degraded'],
  [/(^| )\? /, '? unknown'],
  [/★/, '★ leader'],
  [/↓/, '↓ route'],
  [/→/, '→ route'],
  [/↑/, '↑ replication'],
  [/←/, '← replication'],
];

function explainSigns(lines: readonly DiagramLine[]): readonly string[] {
  const drawn = lines.map((line) => line.map(({ text }) => text).join('')).join(' ');
  return signs.filter(([pattern]) => pattern.test(drawn)).map(([, text]) => text);
}

/** Adds as much of the legend as fits. */
function drawTitle(legend: readonly string[], columns: number): Spans {
  if (legend.length === 0) return titleSpans('Topology');

  const title = [...titleSpans('Topology'), span(` ── ${legend.join(' · ')}`, 'faint')];
  return spansWidth(title) <= columns ? title : drawTitle(legend.slice(0, -1), columns);
}

/** Lists the nodes in the order of selection. */
export function listNodeKeys(view: StackView | null): readonly string[] {
  const nodes = (view === null ? [] : topologyOf(view)).flatMap((group) => [
    ...group.tiers.flat(),
    ...[group, ...group.coordinators].flatMap(({ members }) => members),
  ]);
  return [...new Set(nodes.map(({ key }) => key))];
}

function drawDiagram(view: StackView | null, columns: number, room: number) {
  const lines = drawTopology(view === null ? [] : topologyOf(view), columns, room);
  const drawn = new Set(lines.flat().map(({ key }) => key));
  return { diagram: lines, keys: listNodeKeys(view).filter((key) => drawn.has(key)), legend: explainSigns(lines) };
}
