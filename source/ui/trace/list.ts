/** Draws the list of statements, and the details of one. */
import { formatCount } from '../../base/format.ts';
import { drawFrame, frameInnerSize } from '../../text/box.ts';
import { hangingIndentSpans, paintLine, paintSelectedLine, type Spans, span, titleSpans } from '../../text/spans.ts';
import { padToWidth, sanitizeText } from '../../text/text.ts';
import { chooseServiceColour } from '../../text/theme.ts';
import type { AreaSize, RenderedScreen, ScreenModel } from '../frame/screen.ts';
import { drawScrollable } from '../frame/scroll.ts';
import { clampIndex, emptyLayout } from '../layers.ts';
import { frameStyleFor } from '../overview/layout.ts';
import { formatTimeOfDay } from '../overview/timeline.ts';
import { drawFacts } from '../sessions/sessions.ts';
import type { RowDetails } from '../sessions/tab.ts';
import type { TraceSession } from './session.ts';
import { describeResult, drawStatement, formatMs, sumRuns } from './text.ts';
import type { TraceDetailLayer, TraceListLayer, TraceRow } from './types.ts';

/** Each includes its gap, and is 0 for a column that is left out. */
type Widths = Readonly<Record<'time' | 'server' | 'statement' | 'rows' | 'took', number>>;

function chooseWidths(columns: number, members: readonly string[]): Widths {
  const isWide = columns >= 100;
  const timeIfShown = isWide ? 14 : 9;
  const time = columns >= 70 ? timeIfShown : 0;
  const server =
    isWide && members.length > 1 ? Math.min(16, Math.max(6, ...members.map(({ length }) => length))) + 1 : 0;
  const rows = isWide ? 8 : 6;
  const took = 8;
  return { time, server, rows, took, statement: columns - time - server - rows - took };
}

function drawHeading({ time, server, statement, rows, took }: Widths): Spans {
  const left = padToWidth('TIME', time) + padToWidth('SERVER', server) + padToWidth('  STATEMENT', statement);
  return [span(left + padToWidth('ROWS', rows, 'right') + padToWidth('TOOK', took, 'right'), 'faint')];
}

function drawRow(row: TraceRow, widths: Widths): Spans {
  const { sentAt, member } = row.runs[0] ?? row.latest;
  const rows = sumRuns(row, 'rows');
  const tookMs = sumRuns(row, 'durationMs');
  return [
    span(padToWidth(formatTimeOfDay(sentAt, widths.time > 12), widths.time), row.isAfterPause ? 'plain' : 'faint'),
    span(padToWidth(sanitizeText(member), widths.server), chooseServiceColour(member)),
    ...drawStatement(row, widths.statement, describeResult(row.latest)),
    span(padToWidth(rows === null ? '' : ` ${formatCount(rows)}`, widths.rows, 'right')),
    span(padToWidth(tookMs === null ? '' : formatMs(tookMs), widths.took, 'right')),
  ];
}

function describeEmptyList({ stage, note, plan, statementCount }: TraceSession, filter: string): string {
  if (statementCount > 0 && filter !== '') return 'no statement matches';
  if (stage === 'attached') return `Use ${plan.client} now. Its statements appear here as they end.`;
  return stage === 'detached' ? note || 'no statements were traced' : `${note || stage} …`;
}

function drawTitle({ plan, stage, statementCount, skippedCount }: TraceSession): Spans {
  const facts = [plan.client];
  if (stage === 'detached') facts.push('detached');
  if (skippedCount > 0) facts.push(`${formatCount(skippedCount)} missed`);
  facts.push(statementCount === 1 ? '1 statement' : `${formatCount(statementCount)} statements`);
  return titleSpans('Trace', ...facts);
}

function drawCorner({ filter, selected }: TraceListLayer, { buffer }: TraceSession, isPaused: boolean): Spans {
  const newer = buffer.unlistedCount > 0 ? `${formatCount(buffer.unlistedCount)} newer, ` : '';
  const following = selected === null ? 'following' : 'G follows';
  const mode = span(newer + (isPaused ? 'paused' : following), 'faint');
  return filter === '' ? [mode] : [span('filter ', 'faint'), span(`${sanitizeText(filter)} `, 'strong'), mode];
}

function findSelectedIndex(rows: readonly TraceRow[], selected: number | null): number {
  const index =
    selected === null ? -1 : rows.findLastIndex(({ runs }) => runs.some(({ number }) => number === selected));
  return index < 0 ? rows.length - 1 : index;
}

export function drawTraceList(
  layer: TraceListLayer,
  session: TraceSession,
  model: ScreenModel,
  body: AreaSize,
): RenderedScreen {
  const { theme, state } = model;
  const frame = frameStyleFor(model);
  const inside = frameInnerSize(frame, body.columns, body.lines);
  const page = Math.max(1, inside.lines - 1);
  const rows = session.buffer.rows(layer.filter);
  const selectedIndex = findSelectedIndex(rows, layer.selected);
  const top = clampIndex(selectedIndex - Math.floor(page / 2), rows.length - page);
  const shown = rows.slice(top, top + page);

  const widths = chooseWidths(inside.columns, session.plan.members);
  const above =
    rows.length > 0
      ? [drawHeading(widths)]
      : hangingIndentSpans([], describeEmptyList(session, layer.filter), inside.columns);
  const lines = [
    ...above.map((spans) => paintLine(spans, inside.columns, theme)),
    ...shown.map((row, index) => {
      const paint = top + index === selectedIndex ? paintSelectedLine : paintLine;
      return paint(drawRow(row, widths), inside.columns, theme);
    }),
  ];

  const corner = drawCorner(layer, session, state.isPaused);
  return {
    lines: drawFrame({ ...body, frame, focused: true, title: drawTitle(session), corner }, lines, theme),
    layout: {
      ...emptyLayout,
      page,
      lines: rows.length,
      trace: { rows, selectedIndex },
      // The title and the heading come before the rows.
      mouseTargetAt: (line) => ({ pane: null, index: shown[line - 2] === undefined ? null : top + line - 2 }),
    },
  };
}

export function drawTraceDetails(
  { row, text, plan, top }: TraceDetailLayer,
  model: ScreenModel,
  body: AreaSize,
): RenderedScreen {
  const { runs, latest } = row;
  const total = `${formatCount(runs.length)} in ${formatMs(sumRuns(row, 'durationMs') ?? 0)}; this is the last`;
  const facts: RowDetails['facts'] = [
    ['plan', plan],
    ['statement', text],
    ['result', describeResult(latest) || (latest.role === 'write' ? 'committed' : 'answered')],
    ['runs', runs.length > 1 ? total : ''],
    ['rows', latest.rows === null ? '' : formatCount(latest.rows)],
    ['took', latest.durationMs === null ? '' : formatMs(latest.durationMs)],
    ['sent', `${formatTimeOfDay(latest.sentAt, true)}, on connection ${latest.connection}`],
    ['login', latest.user === null ? '' : `${latest.user}@${latest.database}`],
  ];
  const title = [latest.member, 'statement'];
  const { columns } = frameInnerSize(frameStyleFor(model), body.columns, body.lines);
  return drawScrollable(titleSpans(...title), drawFacts({ title, facts }, columns), top, model, body);
}
