/** The screen's printer of a report's document. */
import type { Block, Fact, Mark, ReportDocument, Table, TableRow, Timeline } from '../../drills/report/document.ts';
import { formatFaultOffset, formatVerdictLabel } from '../../drills/report/result-view.ts';
import { adviceSpans, commandSpans } from '../../text/commands.ts';
import { hangingIndentSpans, type Spans, span, type TextSpan } from '../../text/spans.ts';
import { type Column, createTableSection, leftAlignedColumn, rightAlignedColumn } from '../../text/table.ts';
import { padToWidth, sanitizeText, widthOf } from '../../text/text.ts';
import type { Style } from '../../text/theme.ts';
import { drillVerdictSymbols } from '../frame/activity-header.ts';
import { drawResultLanes } from './drill-lanes.ts';

const symbols: Readonly<Record<Mark, TextSpan>> = { ...drillVerdictSymbols, warning: span('▲', 'warning') };

const styleOf = (mark: Mark | undefined): Style => (mark === undefined || mark === 'passed' ? 'plain' : 'strong');

const capitalize = (text: string): string => text.charAt(0).toUpperCase() + text.slice(1);

/** Returns the lines of each section. */
export function drawDocument(document: ReportDocument, columns: number): (readonly Spans[])[] {
  return document.map((section) => {
    const labels = section.flatMap(listLabels);
    const layout = {
      columns,
      labelWidth: Math.max(0, ...labels.map(widthOf)) + 1,
      indent: section[0]?.kind === 'headline' ? '  ' : '',
    };
    return section.flatMap((block) => drawBlock(block, layout));
  });
}

function listLabels(block: Block): readonly string[] {
  if (block.kind === 'facts') return block.facts.map(({ label }) => label);
  return block.kind === 'command' ? [block.label] : [];
}

type Layout = { readonly columns: number; readonly labelWidth: number; readonly indent: string };

function drawBlock(block: Block, { columns, labelWidth, indent }: Layout): readonly Spans[] {
  switch (block.kind) {
    case 'headline': {
      const verdict = [symbols[block.verdict], span(` ${formatVerdictLabel(block.verdict)}`, 'strong'), span(' · ')];
      return adviceSpans(verdict, [block.name, ...block.details].filter((text) => text !== '').join(' · '), columns);
    }
    case 'heading':
      if (block.details.length === 0) return adviceSpans([], block.title, columns, 'strong');
      return adviceSpans(
        [span(`${capitalize(sanitizeText(block.title))}  `, 'strong')],
        block.details.join(' · '),
        columns,
      );
    case 'paragraph': {
      const before = block.mark === undefined ? [span(indent)] : [symbols[block.mark], span(' ')];
      return adviceSpans(before, block.text, columns, styleOf(block.mark));
    }
    case 'facts':
      return block.facts.flatMap((fact) =>
        adviceSpans(drawLabel(fact, labelWidth), fact.text, columns, styleOf(fact.mark)),
      );
    case 'list':
      return block.items.flatMap((text) => adviceSpans([span('· ', 'faint')], text, columns));
    case 'table':
      return drawTable(block, columns);
    case 'command':
      return commandSpans(drawLabel(block, labelWidth), block.text, columns);
    case 'output':
      return block.lines.flatMap((line) => hangingIndentSpans([span('  | ', 'faint')], line, columns));
    case 'diagram':
      return block.lines;
    case 'chart':
      return drawResultLanes(block, columns);
    case 'timeline':
      return drawTimeline(block, columns);
  }
}

const drawLabel = ({ label, mark }: Fact, width: number): Spans => [
  span(padToWidth(capitalize(sanitizeText(label)), width), 'strong'),
  mark === undefined ? span('·', 'faint') : symbols[mark],
  span(' '),
];

const minNameWidth = 11;
const minGap = 2;
/** Any more would only separate the names from their figures. */
const maxGap = 4;

/** If the table is too wide, its first column shrinks, then its other texts do, and then its last figures are left out. */
function drawTable({ columns: titles, rows }: Table, columns: number): readonly Spans[] {
  const hasMarks = rows.some(({ mark }) => mark !== undefined);
  const room = hasMarks ? columns - 2 : columns;
  const widths = titles.map(({ title }, index) =>
    Math.max(title.length, ...rows.map(({ cells }) => widthOf(sanitizeText(cells[index]?.text ?? '')))),
  );
  const [nameWidth = 0, ...otherWidths] = widths;
  const othersWidth = otherWidths.reduce((sum, width) => sum + width, 0);
  const textScale = Math.min(1, (room - minNameWidth - minGap * otherWidths.length) / othersWidth);

  const tableColumns = titles.map(({ title, kind }, index): Column<TableRow> => {
    const id = String(index);
    const width = widths[index] ?? 0;
    function cell({ cells }: TableRow): TextSpan {
      const { text = '', mark } = cells[index] ?? {};
      if (index === 0 && hasMarks) return span(sanitizeText(text), 'strong');
      return span(sanitizeText(text), mark === 'failed' ? 'bad' : styleOf(mark));
    }
    if (kind === 'figure') return rightAlignedColumn(id, title.toUpperCase(), width, -index, { cell });

    const least = index === 0 ? Math.min(width, minNameWidth) : Math.floor(width * textScale);
    return leftAlignedColumn(id, title.toUpperCase(), least, -index, { cell, grows: { by: 'room', max: width } });
  });

  const table = createTableSection({ columns: tableColumns, rows, key: ({ cells }) => cells[0]?.text ?? '' });
  const width = Math.min(room, nameWidth + othersWidth + maxGap * otherWidths.length);
  const drawMark = (mark?: Mark): Spans =>
    hasMarks ? [mark === undefined ? span(' ') : symbols[mark], span(' ')] : [];
  return [
    [...drawMark(), ...table.header(width)],
    ...rows.map(({ mark }, index) => [...drawMark(mark), ...table.row(index, width)]),
  ];
}

/** Draws a heading, and one line for each event. */
export function drawTimeline({ events }: Timeline, columns: number): readonly Spans[] {
  if (events.length === 0) return [];
  return [
    [span('Timeline', 'strong')],
    ...events.map(({ atMs, source, text }): Spans => {
      const time = `${formatFaultOffset(atMs, columns >= 70 ? 2 : 1)} s`;
      return [
        span(padToWidth(time, 9, 'right'), 'faint'),
        span(`  ${padToWidth(sanitizeText(source), 9)} `, 'faint'),
        span(sanitizeText(text)),
      ];
    }),
  ];
}
