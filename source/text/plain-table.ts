/** Formats the text that commands print: tables, headings and wrapped lines. The screen uses spans.ts and table.ts. */
import { styleText } from 'node:util';
import { clip, displayWidth, pad, sanitizeLine } from '../base/format.ts';
import type { Level } from '../base/levels.ts';
import { wrapAroundCommands } from './commands.ts';
import { fitColumns } from './table.ts';
import { wrapText } from './text.ts';

/** `width` is the terminal width or the maximum text width. `ascii` restricts the output to ASCII. */
export type TextOptions = { readonly color: boolean; readonly width: number; readonly ascii?: boolean };

export type Colour = 'green' | 'yellow' | 'red' | 'magenta' | 'bold' | 'dim';
export type Cell = { readonly text: string; readonly align: 'left' | 'right'; readonly colour: Colour | undefined };

export const cell = (text: string, colour?: Colour): Cell => ({ text: sanitizeLine(text), align: 'left', colour });
export const rightAlignedCell = (text: string, colour?: Colour): Cell => ({ ...cell(text, colour), align: 'right' });

/** Colours the text if `on` is true, without checking whether stdout supports colour. */
export const colourize = (text: string, colour: Colour | undefined, on: boolean): string =>
  on && colour !== undefined && text !== '' ? styleText(colour, text, { validateStream: false }) : text;

export const levelColours: Readonly<Record<Level, Colour>> = {
  ok: 'green',
  degraded: 'yellow',
  down: 'red',
  unknown: 'magenta',
};

/** Formats a heading such as `etcd  ok · quorum 3/3 · leader etcd2`, clipped to the width. */
export function formatHeading(
  title: string,
  level: Level | null,
  facts: readonly string[],
  { color, width: columns }: TextOptions,
): string {
  const restColumns = columns - title.length - 2 - (level?.length ?? 0);
  const separator = level === null ? '' : ' · ';
  const rest = clip(separator + facts.join(' · '), restColumns);
  const levelText = level === null ? '' : colourize(level, levelColours[level], color);
  return `${colourize(title, 'bold', color)}  ${levelText}${rest}`;
}

/**
 * Formats an aligned table, indented by two spaces. A long first column is truncated. The last column takes the
 * remaining width and is omitted if empty. If the table is too wide, the middle columns that no longer fit are dropped.
 */
export function formatTable(
  head: readonly (string | Cell)[],
  rows: readonly (readonly Cell[])[],
  { color, width: columns }: TextOptions,
): string[] {
  const titles = head.map((title) =>
    typeof title === 'string' ? cell(title, 'dim') : { ...title, colour: 'dim' as const },
  );
  // The first column is called the name, and the last one the note.
  const hasNotes = rows.some((row) => (row.at(-1)?.text ?? '') !== '');
  const sizes = (hasNotes ? titles : titles.slice(0, -1)).map((_, index) => {
    const maxWidth = Math.max(...[titles, ...rows].map((line) => displayWidth(line[index]?.text ?? '')));
    const isNameOrNote = index === 0 || index === titles.length - 1;
    const width = isNameOrNote ? Math.min(maxWidth, minColumnWidth) : maxWidth;
    return { index, width, maxWidth, priority: isNameOrNote ? 0 : -index };
  });
  const shown = fitColumns(sizes, columns - gap.length, gap.length);

  return [titles, ...rows].map((line) => {
    const texts = shown.map(({ index, width }) => pad(line[index]?.text ?? '', width, line[index]?.align));
    // Trailing blanks are removed before colouring, because they would then be hidden behind an escape code.
    const lastFilled = texts.findLastIndex((text) => text.trim() !== '');
    const cells = texts.slice(0, lastFilled + 1).map((text, position) => {
      const colour = line[shown[position]?.index ?? 0]?.colour;
      return colourize(position === lastFilled ? text.trimEnd() : text, colour, color);
    });
    return `${gap}${cells.join(gap)}`;
  });
}

const gap = '  ';
/** The minimum width at which a name or a note is still readable. */
const minColumnWidth = 10;

/** Wraps text at spaces. A word that is longer than a line is clipped. */
export const wrapWords = (text: string, columns: number): string[] =>
  wrapText(sanitizeLine(text), columns, 'keep').map((line) => clip(line, columns));

/** Wraps text that may suggest commands. One that does not fit gets a longer line, which the terminal wraps by itself. */
export const wrapAdvice = (text: string, columns: number): string[] =>
  wrapAroundCommands(sanitizeLine(text), columns, wrapWords).map((line) =>
    typeof line === 'string' ? line : line.text,
  );

export const wrapWithHangingIndent = (label: string, text: string, columns: number): string[] =>
  wrapAdvice(text, columns - label.length).map(
    (line, index) => `${index === 0 ? label : ' '.repeat(label.length)}${line}`,
  );

/** Joins blocks of lines into one text, separated by empty lines. */
export function joinBlocks(blocks: readonly (readonly string[])[], { ascii }: Pick<TextOptions, 'ascii'>): string {
  const text = blocks.map((lines) => lines.join('\n')).join('\n\n');
  return ascii ? toAsciiText(text) : text;
}

/** Replaces each non-ASCII character with an ASCII substitute of the same width. */
export const toAsciiText = (text: string): string =>
  text.replace(/[^\x00-\x7f]/gu, (sign) => asciiSubstitutes[sign] ?? '?'.repeat(displayWidth(sign)));

const asciiSubstitutes: Readonly<Record<string, string>> = {
  '–': '-',
  '−': '-',
  '·': '|',
  '…': '~',
  '→': '>',
  '★': '*',
  '’': "'",
  '█': '#',
  '▄': '=',
  '✖': 'X',
  '×': 'x',
  '▲': '^',
  '├': '|',
  '─': '-',
  '┤': '|',
};
