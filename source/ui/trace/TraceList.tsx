/** Draws the list of statements, and the details of one. */

import { formatCount, formatMs, formatTimeOfDay } from '../../base/format.ts';
import { hangingIndentSpans, type Spans, span, titleSpans } from '../../text/spans.ts';
import { padToWidth, sanitizeText } from '../../text/text.ts';
import { Frame, filterSpans, useFrameInside } from '../components/Frame.tsx';
import { useKeyLayout } from '../components/key-layout.ts';
import { toLayerTarget } from '../components/MouseArea.tsx';
import { clampIndex } from '../layers.ts';
import { FactsView } from '../sessions/SessionsPage.tsx';
import type { RowDetails } from '../sessions/tab.ts';
import type { TraceSession } from './session.ts';
import { describeResult, drawStatement, sumRuns } from './text.ts';
import type { TraceDetailLayer, TraceListLayer, TraceRow } from './types.ts';

/** The column widths. Each includes the gap to its neighbour, and is 0 for a hidden column. */
type Widths = Readonly<Record<'time' | 'server' | 'statement' | 'rows' | 'took', number>>;

const timeWidths = { withMs: 14, withoutMs: 9 };

function chooseWidths(columns: number, members: readonly string[]): Widths {
  const isWide = columns >= 100;
  const timeIfShown = isWide ? timeWidths.withMs : timeWidths.withoutMs;
  const time = columns >= 70 ? timeIfShown : 0;
  const longestName = Math.max('SERVER'.length, ...members.map(({ length }) => length));
  const server = isWide && members.length > 1 ? Math.min(16, longestName) + 1 : 0;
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
  const time = formatTimeOfDay(sentAt, widths.time === timeWidths.withMs);
  return [
    span(padToWidth(time, widths.time), row.isAfterPause ? 'plain' : 'faint'),
    span(padToWidth(sanitizeText(member), widths.server)),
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
  return [...filterSpans(filter), span(newer + (isPaused ? 'paused' : following), 'faint')];
}

/** Finds the row whose `runs` (executions of one statement) include the number `selected`, or else the last row. */
function findSelectedIndex(rows: readonly TraceRow[], selected: number | null): number {
  if (selected === null) return rows.length - 1;
  const index = rows.findLastIndex(({ runs }) => runs.some(({ number }) => number === selected));
  return index < 0 ? rows.length - 1 : index;
}

type ListProps = Readonly<{ layer: TraceListLayer; session: TraceSession; isPaused: boolean }>;

export function TraceList({ layer, session, isPaused }: ListProps) {
  const inside = useFrameInside();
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
  useKeyLayout({ page, lines: rows.length, trace: { rows, selectedIndex } });
  /** Returns the index in `rows` of a line of the frame, or undefined if that line shows no statement. */
  const indexAt = (line: number): number | undefined => shown[line - above.length] && top + line - above.length;
  return (
    <Frame
      title={drawTitle(session)}
      corner={drawCorner(layer, session, isPaused)}
      rows={[...above, ...shown.map((row) => drawRow(row, widths))]}
      isSelected={(line) => indexAt(line) === selectedIndex}
      targetAt={(line) => toLayerTarget(indexAt(line))}
    />
  );
}

export function TraceDetails({ row, text, plan, top }: TraceDetailLayer) {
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
  return <FactsView details={{ title: [latest.member, 'statement'], facts }} position={{ top }} />;
}
