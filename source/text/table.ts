/**
 * Lays out the screen's tables: chooses the columns that fit the width, sorts the rows, and renders each row as spans.
 * The tables that commands print choose their columns with the same `fitColumns`.
 */

import { fitSpans, type Spans, span, spansWidth, type TextSpan } from './spans.ts';
import { padToWidth, sanitizeText, widthOf } from './text.ts';
import type { Style } from './theme.ts';

/** Only a left-aligned cell may have several spans. */
type Cell = Spans | TextSpan | string;

/** A table column. `identity` columns are left-aligned; `figure` (numeric) columns are right-aligned and sort descending. */
export type Column<Row> = {
  readonly id: string;
  readonly title: string;
  readonly kind: 'identity' | 'figure';
  readonly width: number;
  /** Lets the column grow up to `max`: to fit its longest cell (`content`) or to fill the free space (`room`). */
  readonly grows?: { readonly by: 'content' | 'room'; readonly max: number };
  /** The column's minimum width as a fraction of the table's width. It applies only if it exceeds `width`. */
  readonly minShare?: number;
  /** Priority when not all columns fit: columns with a higher number are placed first. */
  readonly priority: number;
  /** Renders a cell. Wherever `columns` is a number, it is a width in terminal columns. */
  cell(row: Row, columns: number): Cell;
  /** Returns the sort key of a row. A column without this method is not sortable. */
  sort?(row: Row): number | string | null;
};

type ColumnContent<Row> = Pick<Column<Row>, 'cell' | 'sort' | 'grows' | 'minShare'>;

const columnOfKind =
  (kind: Column<never>['kind']) =>
  <Row>(id: string, title: string, width: number, priority: number, content: ColumnContent<Row>): Column<Row> => {
    return { id, title, kind, width, priority, ...content };
  };

export const leftAlignedColumn = columnOfKind('identity');
export const rightAlignedColumn = columnOfKind('figure');

export type SortOrder = { readonly column: string; readonly descending: boolean };

export type SortableColumn = SortOrder & { readonly title: string };

/** Returns the sort order after a column is chosen: its initial direction, or reversed if it was already the sort column. */
export const nextSortOrder = ({ column, descending }: SortableColumn, before: SortOrder | undefined): SortOrder => ({
  column,
  descending: before?.column === column ? !before.descending : descending,
});

/** One table of a pane, ready to draw. Rows are rendered on demand, for a width of `columns` characters. */
export type TableSection = {
  readonly keys: readonly string[];
  readonly hasHeader: boolean;
  /** The keys of the rows that have failed. */
  readonly failingKeys?: readonly string[];
  /** A last line that cannot be selected. It is drawn only if all rows fit above it. */
  readonly note?: ((columns: number) => Spans) | undefined;
  /** Names a table that follows another, on the line between them. */
  readonly caption?: Spans;
  readonly sortable: readonly SortableColumn[];
  header(columns: number): Spans;
  row(index: number, columns: number): Spans;
};

export type TableSectionOptions<Row> = {
  readonly columns: readonly Column<Row>[];
  readonly rows: readonly Row[];
  readonly key: (row: Row) => string;
  /** Returns a message that replaces a row's metrics, as alternative wordings, longest first; or null. */
  readonly problemMessages?: (row: Row) => readonly TextSpan[] | null;
  /** Whether to dim a row because its metrics may be stale. */
  readonly dim?: (row: Row) => boolean;
  readonly isFailing?: (row: Row) => boolean;
  readonly sort?: SortOrder | undefined;
};

/** Builds a table from rows of any type. The result does not expose the row type. */
export function createTableSection<Row>(options: TableSectionOptions<Row>): TableSection {
  const { columns, key, problemMessages: problemMessagesOf = () => null, dim = () => false, sort } = options;
  const rows = sortRows(options);
  const layoutsByWidth = new Map<number, ColumnLayout<Row>>();

  const layoutFor = (width: number): ColumnLayout<Row> => {
    const layout = layoutsByWidth.get(width) ?? layOutColumns(columns, rows, width);
    layoutsByWidth.set(width, layout);
    return layout;
  };

  return {
    keys: rows.map(key),
    failingKeys: rows.filter(options.isFailing ?? (() => false)).map(key),
    hasHeader: true,
    sortable: columns
      .filter((column) => column.sort !== undefined)
      .map(({ id, title, kind }) => ({ column: id, title, descending: kind === 'figure' })),
    header: (width) =>
      layoutFor(width).map(({ column, width: room, gapBefore }) => {
        if (sort?.column !== column.id)
          return span(' '.repeat(gapBefore) + padToWidth(column.title, room, alignOf(column)), 'faint');
        // The sort arrow may use the gap between columns, so that a title as wide as its column is not truncated.
        const borrowed = Math.min(1, gapBefore);
        const title = `${sort.descending ? '↓' : '↑'}${column.title}`;
        return span(' '.repeat(gapBefore - borrowed) + padToWidth(title, room + borrowed, alignOf(column)), 'strong');
      }),
    row(index, width) {
      const row = rows[index];
      if (row === undefined) return [];

      const layout = layoutFor(width);
      const problemMessages = problemMessagesOf(row);
      const isDimmed = dim(row);
      // A row with a problem keeps only its first two identity columns. The message takes the place of the others.
      const shownColumns =
        problemMessages === null ? layout : layout.filter(({ column }) => column.kind === 'identity').slice(0, 2);
      const spans: TextSpan[] = [];
      for (const { column, width: room, gapBefore } of shownColumns) {
        const cell = column.cell(row, room);
        const gap = ' '.repeat(gapBefore);
        if (isSpans(cell)) {
          spans.push(span(gap), ...fitSpans(cell, room));
          continue;
        }
        const { text, style } = typeof cell === 'string' ? span(sanitizeText(cell)) : cell;
        const shownStyle = chooseStyle(style, isDimmed, problemMessages !== null);
        spans.push(span(gap + padToWidth(text, room, alignOf(column)), shownStyle));
      }
      if (problemMessages === null) return spans;

      const room = width - spansWidth(spans) - 2;
      const wording = problemMessages.find(({ text }) => widthOf(text) <= room) ?? problemMessages.at(-1);
      return wording === undefined ? spans : [...spans, span('  '), wording];
    },
  };
}

const isSpans = (cell: Cell): cell is Spans => Array.isArray(cell);

function chooseStyle(style: Style, isDimmed: boolean, hasProblem: boolean): Style {
  if (isDimmed) return style === 'bad' || style === 'warning' ? style : 'faint';
  return hasProblem && style === 'plain' ? 'faint' : style;
}

const alignOf = (column: Column<never>): 'left' | 'right' => (column.kind === 'identity' ? 'left' : 'right');

/** A column gets at least `width` or is left out. Those with a higher `priority` are placed first. */
type ColumnSize = { readonly width: number; readonly maxWidth: number; readonly priority: number };

export const totalWidthOf = (columns: readonly Pick<ColumnSize, 'width'>[], gap: number): number =>
  columns.reduce((sum, { width }) => sum + width + gap, -gap);

/** Returns the columns that fit in `room`, in their own order. They share the spare width from left to right. */
export function fitColumns<Column extends ColumnSize>(all: readonly Column[], room: number, gap: number): Column[] {
  // If one does not fit, a narrower column of lower priority may still be placed.
  let chosen: readonly Column[] = [];
  for (const column of all.toSorted((a, b) => b.priority - a.priority)) {
    const withColumn = all.filter((other) => other === column || chosen.includes(other));
    if (chosen.length === 0 || totalWidthOf(withColumn, gap) <= room) chosen = withColumn;
  }

  let spare = room - totalWidthOf(chosen, gap);
  return chosen.map((column) => {
    const growth = Math.max(0, Math.min(spare, column.maxWidth - column.width));
    spare -= growth;
    return { ...column, width: column.width + growth };
  });
}

/** The columns that are shown at one width of the table, each with its own width and the gap before it. */
type ColumnLayout<Row> = readonly {
  readonly column: Column<Row>;
  readonly width: number;
  readonly gapBefore: number;
}[];

/** A narrower table has gaps of one character instead of two. */
const minWidthForWideGaps = 44;
/** More than any priority, so that empty columns are placed last. */
const emptyColumnPenalty = 1_000_000;

/** Chooses the columns that fit, their widths and the gap before each. Leftover space goes before the first metric. */
function layOutColumns<Row>(all: readonly Column<Row>[], rows: readonly Row[], width: number): ColumnLayout<Row> {
  const gap = width >= minWidthForWideGaps ? 2 : 1;
  const sizes = all.map((column) => {
    const least = contentWidth(column, rows, width);
    const maxWidth = column.grows?.by === 'room' ? column.grows.max : least;
    return { column, width: least, maxWidth, priority: column.priority };
  });

  const isCrowded = totalWidthOf(sizes, gap) > width;
  for (const size of sizes) if (isCrowded && isEmpty(size.column, rows)) size.priority -= emptyColumnPenalty;
  const chosen = fitColumns(sizes, width, gap);

  // Width that no column takes widens each gap by up to two.
  let spare = Math.max(0, width - totalWidthOf(chosen, gap));
  const extraGap = Math.min(2, Math.floor(spare / Math.max(1, chosen.length - 1)));
  spare -= extraGap * (chosen.length - 1);
  const firstMetricIndex = chosen.findIndex(({ column }) => column.kind === 'figure');

  return chosen.map(({ column, width: room }, index) => ({
    column,
    width: Math.min(room, width),
    gapBefore: (index === 0 ? 0 : gap + extraGap) + (index === firstMetricIndex ? spare : 0),
  }));
}

/** Whether all cells are blank. An unsortable column, such as a chart, never counts: it would move others as it fills. */
const isEmpty = <Row>(column: Column<Row>, rows: readonly Row[]): boolean =>
  column.sort !== undefined && rows.length > 0 && rows.every((row) => textOf(column.cell(row, column.width)) === '');

function textOf(cell: Cell): string {
  if (typeof cell === 'string') return sanitizeText(cell);
  return isSpans(cell) ? cell.map(({ text }) => text).join('') : cell.text;
}

function contentWidth<Row>(column: Column<Row>, rows: readonly Row[], tableWidth: number): number {
  const share = Math.floor(tableWidth * (column.minShare ?? 0));
  if (column.grows?.by !== 'content') return Math.max(column.width, Math.min(share, column.grows?.max ?? 0));

  let widest = column.width;
  for (const row of rows) {
    const cell = column.cell(row, column.grows.max);
    widest = Math.max(widest, widthOf(textOf(cell)));
  }
  return Math.min(widest, column.grows.max);
}

/** Sorts the rows by a column. Rows without a value come last in both directions. */
function sortRows<Row>({ rows, columns, sort }: TableSectionOptions<Row>): readonly Row[] {
  const sortKeyOf = columns.find((column) => column.id === sort?.column)?.sort;
  if (sortKeyOf === undefined || sort === undefined) return rows;

  const direction = sort.descending ? -1 : 1;
  return [...rows].sort((a, b) => {
    const left = sortKeyOf(a);
    const right = sortKeyOf(b);
    if (left === null || right === null) return Number(left === null) - Number(right === null);
    const order =
      typeof left === 'string' ? left.localeCompare(String(right), 'en', { numeric: true }) : left - Number(right);
    return order * direction;
  });
}
