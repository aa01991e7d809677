import type { Spans } from '../../text/spans.ts';
import { span } from '../../text/spans.ts';
import type { TableSection } from '../../text/table.ts';

/** Counts the lines of the tables, including headings but not the gaps between tables. */
export const countTableLines = (sections: readonly TableSection[]): number =>
  sections.reduce((sum, part) => sum + part.keys.length + (part.hasHeader ? 1 : 0), 0);

/** `key` identifies a data row. It is null for a heading or a gap. */
type Row = { readonly key: string | null; readonly spans: Spans };

/** The lines of all tables in a pane, in order. Each line is built on demand. */
type Rows = {
  readonly lineCount: number;
  at(line: number): Row;
  /** Returns the line index of a row key, or -1 if there is none. */
  lineOf(key: string | undefined): number;
  /** Counts the data rows above a line, excluding headings and gaps. */
  before(line: number): number;
};

export function layOutTableRows(sections: readonly TableSection[], columns: number, lines: number): Rows {
  // Separate the tables with blank lines if there is room. If they do not fit at all, keep only the first heading.
  const spare = lines - countTableLines(sections);
  let lineCount = 0;
  // For each table, the line indexes of its heading, of its first data row, and of the line after its last.
  const parts = sections.map((section, index) => {
    const gap = index > 0 && spare >= sections.length - 1 ? 1 : 0;
    const heading = lineCount + gap;
    const showsHeading = section.hasHeader && (index === 0 || spare >= 0);
    const first = showsHeading ? heading + 1 : heading;
    lineCount = first + section.keys.length;
    return { section, heading, first, end: lineCount };
  });

  return {
    lineCount,
    at(line) {
      const part = parts.find(({ end }) => line < end);
      if (part === undefined || line < part.heading) return { key: null, spans: [] };
      const { section, first } = part;
      if (line < first) return { key: null, spans: section.header(columns) };
      return { key: section.keys[line - first] ?? null, spans: section.row(line - first, columns) };
    },
    lineOf(key) {
      if (key === undefined) return -1;
      for (const { section, first } of parts) {
        const index = section.keys.lastIndexOf(key);
        if (index >= 0) return first + index;
      }
      return -1;
    },
    before: (line) =>
      parts.reduce((sum, { first, end }) => sum + Math.max(0, Math.min(line, end) - Math.min(line, first)), 0),
  };
}

/**
 * Returns the first page if it contains the selection, and otherwise centres the selection. The top heading stays
 * visible. `prefersLastPage` applies only without a selection. `position` says which rows these are, unless all fit.
 */
export function visibleTableRows(rows: Rows, selected: string | undefined, lines: number, prefersLastPage: boolean) {
  const range = (from: number, to: number) =>
    Array.from({ length: Math.max(0, to - from) }, (_, index) => rows.at(from + index));
  if (rows.lineCount <= lines) return { rows: range(0, rows.lineCount), position: [] };

  // The first line is a heading if it is not counted as a data row.
  const headingLines = rows.before(1) === 0 ? 1 : 0;
  const room = Math.max(1, lines - headingLines);
  const selectedLine = rows.lineOf(selected);
  const maxTop = rows.lineCount - room;
  const topForSelection =
    selectedLine < headingLines + room ? headingLines : Math.min(maxTop, selectedLine - Math.floor(room / 2));
  const top = selectedLine < 0 && prefersLastPage ? maxTop : topForSelection;
  const position = `${rows.before(top) + 1}–${rows.before(top + room)} of ${rows.before(rows.lineCount)}`;

  return {
    rows: [...range(0, headingLines), ...range(top, top + room)].slice(0, lines),
    position: maxTop > headingLines ? [span(position, 'faint')] : [],
  };
}
