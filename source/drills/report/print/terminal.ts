import { displayWidth, pad, sanitizeLine } from '../../../base/format.ts';
import {
  type Colour,
  cell,
  colourize,
  formatTable,
  joinBlocks,
  rightAlignedCell,
  type TextOptions,
  wrapWithHangingIndent,
  wrapWords,
} from '../../../text/plain-table.ts';
import type { Block, Fact, Mark, ReportDocument, Section, Table, TableCell, Timeline } from '../document.ts';
import { formatFaultOffset, formatVerdictLabel } from '../result-view.ts';
import { formatWriteTimeline } from './terminal-chart.ts';

const colours: Readonly<Record<Mark, Colour>> = {
  passed: 'green',
  failed: 'red',
  inconclusive: 'yellow',
  'not-run': 'magenta',
  warning: 'yellow',
};
const colourOfProblem = (mark: Mark | undefined): Colour | undefined =>
  mark === undefined || mark === 'passed' ? undefined : colours[mark];

const minWidth = 40;

/** Only commands and other programs' output may be wider than `width`. There is no trailing space or newline. */
export function printTerminal(document: ReportDocument, textOptions: TextOptions): string {
  const options = { ...textOptions, width: Math.max(minWidth, textOptions.width) };
  const sections = document.map((section) => section.flatMap((block) => printBlock(block, section, options)));
  return joinBlocks(sections, options);
}

function printBlock(block: Block, [first]: Section, options: TextOptions): string[] {
  switch (block.kind) {
    case 'headline': {
      const details = [block.name, ...block.details].filter((text) => text !== '');
      return printHeading(formatVerdictLabel(block.verdict), colours[block.verdict], details, options);
    }
    case 'heading':
      return printHeading(block.title, 'bold', block.details, options);
    case 'paragraph':
      return wrapWithHangingIndent(first?.kind === 'headline' ? '  ' : '', block.text, options.width);
    case 'facts':
      return block.facts.flatMap((fact) => printFact(fact, options));
    case 'list':
      return block.items.flatMap((text) => wrapWithHangingIndent('- ', text, options.width));
    case 'table':
      return printTable(block, options);
    case 'command':
      return [formatLabel(block.label) + sanitizeLine(block.text)];
    case 'output':
      return block.lines.map((line) => `  | ${sanitizeLine(line)}`.trimEnd());
    case 'diagram':
      return block.lines.map((spans) => spans.map(({ text }) => text).join(''));
    case 'chart':
      return formatWriteTimeline(block.lanes, options);
    case 'timeline':
      return printTimeline(block, options);
  }
}

function printHeading(title: string, colour: Colour, details: readonly string[], options: TextOptions): string[] {
  const { color, width } = options;
  if (details.length === 0)
    return wrapWithHangingIndent('', title, width).map((line) => colourize(line, colour, color));

  const label = sanitizeLine(title);
  const [first = '', ...rest] = wrapWithHangingIndent(`${label}  `, details.join(' · '), width);
  return [colourize(label, colour, color) + first.slice(label.length), ...rest];
}

const formatLabel = (label: string): string => `  ${sanitizeLine(label).padEnd(12)}`;

const printFact = ({ label, text, mark }: Fact, { color, width }: TextOptions): string[] =>
  wrapWithHangingIndent(formatLabel(label), text, width).map((line) => colourize(line, colourOfProblem(mark), color));

function printTable({ columns, rows, minWidth = 0 }: Table, options: TextOptions): string[] {
  const toCell = ({ text, mark }: TableCell, index: number, rowColour?: Colour) =>
    (columns[index]?.kind === 'figure' ? rightAlignedCell : cell)(text, mark === undefined ? rowColour : colours[mark]);
  // `formatTable` takes the last column for a note.
  const emptyNote = columns.at(-1)?.kind === 'note' ? [] : [cell('')];

  const titles = columns.map(({ title }, index) => toCell({ text: title.toUpperCase() }, index));
  const body = rows.map(({ cells, mark }) => [
    ...cells.map((content, index) => toCell(content, index, index === 0 ? colourOfProblem(mark) : undefined)),
    ...emptyNote,
  ]);
  return formatTable([...titles, ...emptyNote], body, { ...options, width: Math.max(minWidth, options.width) });
}

const timeWidth = 9;
const maxSourceWidth = 12;

function printTimeline({ events }: Timeline, options: TextOptions): string[] {
  const sourceWidth = Math.min(
    maxSourceWidth,
    Math.max(...events.map(({ source }) => displayWidth(sanitizeLine(source)))),
  );
  const lines = events.flatMap(({ atMs, source, text }) => {
    const prefix = `  ${formatFaultOffset(atMs).padStart(timeWidth)}  ${pad(source, sourceWidth)}  `;
    const indent = ' '.repeat(displayWidth(prefix));
    const wrapped = wrapWords(text, options.width - indent.length);
    return wrapped.map((line, index) => `${index === 0 ? prefix : indent}${line}`.trimEnd());
  });
  return [...printHeading('timeline', 'bold', ['seconds since the fault'], options), ...lines];
}
