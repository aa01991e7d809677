import { type Spans, span, spansWidth } from '../../text/spans.ts';
import type { TableSection } from '../../text/table.ts';

/** Counts the lines of the tables, including headings but not the gaps between tables. */
export const countTableLines = (sections: readonly TableSection[]): number =>
  sections.reduce((sum, part) => sum + part.keys.length + (part.hasHeader ? 1 : 0), 0);

/** A line that is drawn only if it is visible. `key` identifies a data row, and is null for a heading or a gap. */
type Row = { readonly key: string | null; readonly draw: () => Spans };

const drawCaption = ({ caption }: TableSection, columns: number): Spans =>
  caption === undefined
    ? []
    : [...caption, span(` ${'─'.repeat(Math.max(0, columns - spansWidth(caption) - 1))}`, 'faint')];

/** Separates the tables with a line if there is room. If they do not fit at all, keeps only the first heading. */
export function layOutTableRows(sections: readonly TableSection[], columns: number, lines: number): readonly Row[] {
  const spare = lines - countTableLines(sections);
  return sections.flatMap((section, index) => {
    const rows = section.keys.map((key, row): Row => ({ key, draw: () => section.row(row, columns) }));
    if (section.hasHeader && (index === 0 || spare >= 0))
      rows.unshift({ key: null, draw: () => section.header(columns) });
    if (index > 0 && spare >= sections.length - 1)
      rows.unshift({ key: null, draw: () => drawCaption(section, columns) });
    const { note } = section;
    if (note !== undefined && spare > 0) rows.push({ key: null, draw: () => note(columns) });
    return rows;
  });
}

/**
 * Returns the rows that fit in `lines`: the first page if it contains the selection, and otherwise a page centred on
 * the selection. Without a selection, `showsEnd` chooses the last page. The top heading stays visible. `position` is a
 * text such as `5–12 of 40`, and is empty if all rows fit.
 */
export function visibleTableRows(rows: readonly Row[], selected: string | undefined, lines: number, showsEnd: boolean) {
  if (rows.length <= lines) return { rows, position: [] };

  const headingLines = rows[0]?.key === null ? 1 : 0;
  const room = Math.max(1, lines - headingLines);
  const selectedLine = rows.findIndex(({ key }) => key === selected);
  const maxTop = rows.length - room;
  const topForSelection =
    selectedLine < headingLines + room ? headingLines : Math.min(maxTop, selectedLine - Math.floor(room / 2));
  const top = selectedLine < 0 && showsEnd ? maxTop : topForSelection;
  const countAbove = (line: number): number => rows.slice(0, line).filter(({ key }) => key !== null).length;
  const position = `${countAbove(top) + 1}–${countAbove(top + room)} of ${countAbove(rows.length)}`;

  return {
    rows: [...rows.slice(0, headingLines), ...rows.slice(top, top + room)].slice(0, lines),
    position: maxTop > headingLines ? [span(position, 'faint')] : [],
  };
}
