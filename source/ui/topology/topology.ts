import { plural } from '../../base/format.ts';
import type { Topology } from '../../model/topology.ts';
import type { DiagramLine } from '../../stack/topology/cells.ts';
import { drawTopology } from '../../stack/topology/draw.ts';
import { topologyOf } from '../../stack/topology/topology.ts';
import { drawFrame, frameInnerSize } from '../../text/box.ts';
import { paintLine, type Spans, span, spansWidth, titleSpans } from '../../text/spans.ts';
import { widthOf } from '../../text/text.ts';
import { markedRowSymbol } from '../actions/state-marks.ts';
import { listVerdictReasons, reasonSpans } from '../frame/header.ts';
import type { AreaSize, RenderedScreen, ScreenModel } from '../frame/screen.ts';
import { emptyLayout, type ScreenLayout, selectedRowKey, topologyPane } from '../layers.ts';
import { drawPane } from '../overview/draw-pane.ts';
import { frameStyleFor } from '../overview/layout.ts';
import { buildPaneContent } from '../overview/page.ts';
import { paneById } from '../overview/panes.ts';

const maxReasons = 4;
const minTimelineLines = 4;

/** Draws the topology. Space that it leaves goes to the verdict's other reasons and the timeline. */
export function drawTopologyScreen(model: ScreenModel, body: AreaSize): RenderedScreen {
  const { view, state, theme, now } = model;
  const frame = frameStyleFor(model);
  const inside = frameInnerSize(frame, body.columns, body.lines);
  const reasons = view === null ? [] : listVerdictReasons(view, now);

  // The diagram takes a more compact form if `room` is short. The header takes a line for the first reason; reserve it
  // even if there is none, so that the form does not change with the verdict.
  const room = state.zoomed ? Number.POSITIVE_INFINITY : inside.lines - (reasons.length === 0 ? 1 : 0);
  const { lines: diagram, keys, legend } = layOut(view === null ? [] : topologyOf(view), inside.columns, room);
  const selected = selectedRowKey(state, keys);

  const selectedLine = diagram.findIndex((line) => line.some(({ key }) => key !== undefined && key === selected));
  // Scroll just enough to show the selected node and two lines below it.
  const top = Math.max(0, Math.min(diagram.length - inside.lines, selectedLine - inside.lines + 3));
  const notes = reasons.slice(1, 1 + maxReasons).map(reasonSpans);
  const empty = [span(view === null ? 'looking for the stack' : 'no database found', 'faint')];
  const all: DiagramLine[] = diagram.length === 0 ? [empty] : [...diagram];
  if (notes.length > 0) all.push([], ...notes);
  const shown: readonly DiagramLine[] = all.slice(top, top + inside.lines);

  const spare = state.zoomed ? 0 : inside.lines - shown.length;
  const timelineLines = spare >= minTimelineLines ? spare : 0;
  const marks = state.marks[topologyPane] ?? [];
  const painted = shown.map((line) => {
    const cells = line.map(({ key, ...cell }) => {
      if (key === undefined) return cell;
      if (key === selected) return span(cell.text, 'inverse');
      return span(cell.text, marks.includes(key) ? 'warning' : cell.style);
    });
    return paintLine(cells, inside.columns, theme);
  });
  const gutter = shown.map((line) => (line.some(({ key = '' }) => marks.includes(key)) ? markedRowSymbol : ' '));

  const corner = drawCorner(marks.length, diagram.length - inside.lines);
  const size = { columns: body.columns, lines: body.lines - timelineLines };
  const title = drawTitle(legend, body.columns - spansWidth(corner) - 6);
  const framed = drawFrame({ ...size, frame, focused: true, title, corner, gutter }, painted, theme);

  const events = view === null || timelineLines === 0 ? null : buildPaneContent(paneById('timeline'), model, view);
  const slot = { pane: 'timeline', lines: timelineLines, form: 'pane' } as const;
  const timeline =
    timelineLines === 0 ? [] : drawPane(slot, events, { width: body.columns, frame, focused: false, model }).lines;

  const mouseTargetAt: ScreenLayout['mouseTargetAt'] = (row, column) => {
    // Find the cell under the mouse by adding up widths, starting after the frame's left margin. Row 0 is the title.
    let end = frame === 'boxed' ? 2 : 1;
    for (const { text, key } of shown[row - 1] ?? []) {
      end += widthOf(text);
      if (column < end) return { pane: topologyPane, key: key ?? null, summary: false };
    }
    return { pane: topologyPane, key: null, summary: false };
  };
  return { lines: [...framed, ...timeline], layout: { ...emptyLayout, keys, page: 3, mouseTargetAt } };
}

function drawCorner(markedCount: number, hiddenLines: number): Spans {
  const notices: string[] = [];
  if (markedCount > 0) notices.push(`${markedCount} marked`);
  if (hiddenLines > 0) notices.push(plural(hiddenLines, 'more line'));
  return notices.length === 0 ? [] : [span(notices.join(' · '), 'faint')];
}

/** The signs of the diagram and the list. Those of problems come first, because a narrow title drops the last ones. */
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

type DiagramLayout = {
  readonly size: string;
  readonly lines: readonly DiagramLine[];
  readonly keys: readonly string[];
  readonly legend: readonly string[];
};
const layoutCache = new WeakMap<Topology, DiagramLayout>();

/** Draws the diagram once per poll and size. `keys` are those of the nodes that it shows, in the order of selection. */
function layOut(topology: Topology, columns: number, room: number): DiagramLayout {
  const size = `${columns}x${room}`;
  const cached = layoutCache.get(topology);
  if (cached?.size === size) return cached;

  const lines = drawTopology(topology, columns, room);
  const drawn = new Set(lines.flat().map(({ key }) => key));
  const nodes = topology.flatMap((group) => [
    ...group.tiers.flat(),
    ...[group, ...group.coordinators].flatMap(({ members }) => members),
  ]);
  const keys = [...new Set(nodes.map(({ key }) => key))].filter((key) => drawn.has(key));
  const result = { size, lines, keys, legend: explainSigns(lines) };
  layoutCache.set(topology, result);
  return result;
}
