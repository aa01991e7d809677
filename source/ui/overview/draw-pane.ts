import { levelMark, type PaneContent } from '../../systems/kit/pane.ts';
import { drawFrame, type FrameStyle, frameInnerSize } from '../../text/box.ts';
import { joinSpans, paintLine, paintSelectedLine, type Spans, span, spansWidth } from '../../text/spans.ts';
import { sanitizeText } from '../../text/text.ts';
import { markedRowSymbol } from '../actions/state-marks.ts';
import { layOutTableRows, visibleTableRows } from '../frame/rows.ts';
import type { ScreenModel } from '../frame/screen.ts';
import { selectedRowKey } from '../layers.ts';
import type { PaneSlot } from './layout.ts';
import { type OverviewPane, paneById } from './panes.ts';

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

export function drawSummaryLine(
  pane: OverviewPane,
  content: PaneContent | null,
  width: number,
  { theme }: ScreenModel,
): string {
  const summary = content && { ...content, facts: content.summaryFacts ?? content.facts };
  // A single fact is cut rather than dropped.
  const available = summary?.facts.length === 1 ? Infinity : width - 2;
  return ` ${paintLine(paneTitle(pane, summary, false, available), width - 2, theme)} `;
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
  const edge = focused ? 'cyan' : 'faint';
  const options = { frame, columns: width, lines: slot.lines, focused, edge, title, corner, gutter } as const;
  return { lines: drawFrame(options, painted, theme), keys: visible.rows.map(({ key }) => key) };
}
