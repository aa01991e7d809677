import { sanitizeLine } from '../../../base/format.ts';
import { findCommands } from '../../../text/commands.ts';
import type { Block, Fact, Mark, ReportDocument, Table } from '../document.ts';
import { tabulateTimeline } from '../result-view.ts';
import { formatWriteTimeline } from './terminal-chart.ts';

/** Prints GitHub's Markdown, for a pull request or a ticket. There is no trailing newline. */
export const printMarkdown = (document: ReportDocument): string => document.flat().map(printBlock).join('\n\n');

/** A pull request shows this much of a code block without scrolling. */
const chartWidth = 90;

function printBlock(block: Block): string {
  switch (block.kind) {
    case 'headline':
      return `### ${escapeText(block.title ?? block.name)}: ${block.verdict}${printDetails(block.details)}`;
    case 'heading':
      return `#### ${escapeText(block.title)}${printDetails(block.details)}`;
    case 'paragraph':
      return printProse(block.text);
    case 'facts':
      return block.facts.map(printFact).join('\n');
    case 'list':
      return block.items.map((text) => `- ${printProse(text)}`).join('\n');
    case 'table':
      return printTable(block);
    case 'command':
      return printCode([`$ ${block.text}`]);
    case 'output':
      return printCode(block.lines);
    case 'diagram':
      return printCode(block.lines.map((spans) => spans.map(({ text }) => text).join('')));
    case 'chart':
      return printCode(formatWriteTimeline(block.lanes, { color: false, width: chartWidth }));
    case 'timeline':
      return printTable(tabulateTimeline(block));
  }
}

/**
 * Escapes Markdown's special characters. A zero-width space (`&#8203;`) also keeps a name from becoming a link, an emoji,
 * a mention or a reference in a pull request.
 */
const escapeText = (text: string): string =>
  sanitizeLine(text)
    .replace(/[\\`*_[\]<>|~&$!]/g, '\\$&')
    .replace(/([@#:]|www\.)(?=\S)/g, '$1&#8203;');

/** Returns more backticks than the text has in a row, so that it cannot end the code that they enclose. */
function chooseFence(text: string, minLength: number): string {
  const lengths = (text.match(/`+/g) ?? []).map(({ length }) => length + 1);
  return '`'.repeat(Math.max(minLength, ...lengths));
}

/** Prints the commands in a text as code, because a copy of one would otherwise contain the zero-width spaces. */
function printProse(text: string): string {
  const line = sanitizeLine(text).trim();
  let printed = '';
  let position = 0;
  for (const command of findCommands(line)) {
    const start = line.indexOf(command.text, command.start);
    const fence = chooseFence(command.text, 1);
    const padding = fence.length > 1 ? ' ' : '';
    printed +=
      escapeText(line.slice(position, start).replace(/`$/, '')) + fence + padding + command.text + padding + fence;
    position = start + command.text.length;
    if (line[position] === '`') position += 1;
  }
  printed += escapeText(line.slice(position));
  // At the start of a line, these would begin a heading, a list or a rule.
  return printed.replace(/^[#+-]|(?<=^\d+)[.)](?= |$)/, '\\$&');
}

function printCode(lines: readonly string[]): string {
  const code = lines.map(sanitizeLine).join('\n');
  const fence = chooseFence(code, 3);
  return `${fence}\n${code}\n${fence}`;
}

const printDetails = (details: readonly string[]): string =>
  details.length === 0 ? '' : ` (${escapeText(details.join(' · '))})`;

const emphasizeProblem = (text: string, mark: Mark | undefined): string =>
  mark === undefined || mark === 'passed' || text === '' ? text : `**${text}**`;

function printFact({ label, text, mark }: Fact): string {
  const start = label === '' ? '  - ' : `- ${printProse(label)}: `;
  return start + emphasizeProblem(printProse(text), mark);
}

function printTable({ columns, rows }: Table): string {
  const lines = [
    columns.map(({ title }) => escapeText(title)),
    columns.map(({ kind }) => (kind === 'figure' ? '---:' : '---')),
    ...rows.map((row) => row.cells.map(({ text, mark }) => emphasizeProblem(escapeText(text), mark ?? row.mark))),
  ];
  return lines.map((cells) => `| ${cells.join(' | ')} |`).join('\n');
}
