import type { At, From, SessionsSeen } from '../../systems/kit/sessions.ts';
import { filterFor, keep } from '../../text/filter.ts';
import { type Column, type Section, type Sort, section } from '../../text/table.ts';
import type { ListLayer, RowLayer } from './feature.ts';

/** The details of one row. Facts with empty text are not shown. */
export type About = {
  readonly title: readonly string[];
  readonly facts: readonly (readonly [name: string, text: string])[];
};

type Asked = Pick<ListLayer, 'only' | 'filter'> & { readonly sort: Sort | undefined };

/** One tab of the sessions screen, independent of its row type. */
export type Listing = {
  readonly title: string;
  readonly empty: string;
  /** Returns the summary shown after the title. */
  told(seen: SessionsSeen, isHeld: boolean): readonly string[];
  table(seen: SessionsSeen, asked: Asked): Section;
  about(seen: SessionsSeen, key: string | undefined, more?: RowLayer['more']): About | null;
};

type Parts<Row> = Pick<Listing, 'title' | 'empty'> & {
  readonly told?: Listing['told'];
  readonly columns: readonly Column<Row>[];
  readonly rows: (seen: SessionsSeen) => readonly Row[];
  readonly shown?: (rows: readonly Row[], asked: Asked) => readonly Row[];
  readonly dim?: (row: Row) => boolean;
  /** Returns the texts that the filter searches. */
  readonly words: (row: Row) => readonly string[];
  readonly about: (row: Row, seen: SessionsSeen, more: RowLayer['more']) => About;
};

export function listing<Row extends At>(parts: Parts<Row>): Listing {
  const { title, empty, columns, rows, words, shown = (all) => all, dim = () => false } = parts;
  // Cache the table per response instead of rebuilding it for each frame.
  const made = new WeakMap<SessionsSeen, { readonly key: string; readonly table: Section }>();
  return {
    title,
    empty,
    told: parts.told ?? ((seen) => [String(rows(seen).length)]),
    table(seen, asked) {
      const key = JSON.stringify(asked);
      const known = made.get(seen);
      if (known?.key === key) return known.table;
      const kept = keep(filterFor(asked.filter), shown(rows(seen), asked), (row) =>
        [row.member, ...words(row)].join(' '),
      );
      const table = section({ columns, rows: kept, key: (row) => row.key, trouble: () => null, sort: asked.sort, dim });
      made.set(seen, { key, table });
      return table;
    },
    about(seen, key, more = {}) {
      const row = rows(seen).find((one) => one.key === key);
      return row === undefined ? null : parts.about(row, seen, more);
    },
  };
}

/** A column as wide as its longest text, up to `max`. `stays` is the column's `keep` priority. */
export const nameColumn = <Row>(title: string, stays: number, max: number, of: (row: Row) => string): Column<Row> => ({
  id: title,
  title,
  kind: 'identity',
  width: title.length + 1,
  grows: { by: 'content', max },
  keep: stays,
  cell: of,
  sort: of,
});

/** A column that takes the remaining width. */
export const textColumn = <Row>(title: string, stays: number, of: (row: Row) => string): Column<Row> => ({
  ...nameColumn(title, stays, 0, (row: Row) => of(row).slice(0, 400).replace(/\s+/g, ' ').trim()),
  width: 16,
  grows: { by: 'room', max: 300 },
});

export const figureColumn = <Row>(
  title: string,
  stays: number,
  width: number,
  of: (row: Row) => number | null,
  write: (value: number) => string,
): Column<Row> => ({
  id: title,
  title,
  kind: 'figure',
  width,
  keep: stays,
  sort: of,
  cell(row) {
    const value = of(row);
    return value === null ? '' : write(value);
  },
});

export const memberColumn = nameColumn<At>('MEMBER', 5, 16, ({ member, leads }) => `${member}${leads ? ' ★' : ''}`);
export const clientColumn = nameColumn<From>('CLIENT', 7, 24, ({ client }) => client);
