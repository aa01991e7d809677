import type { ClientRowFields, MemberRowFields, SessionsState } from '../../systems/contract/sessions.ts';
import { applyFilter, createTextFilter } from '../../text/filter.ts';
import {
  type Column,
  createTableSection,
  leftAlignedColumn,
  rightAlignedColumn,
  type SortOrder,
  type TableSection,
} from '../../text/table.ts';
import type { SessionDetailLayer, SessionListLayer } from './session-types.ts';

/** The details of one row. Facts with empty text are not shown. */
export type RowDetails = {
  readonly title: readonly string[];
  readonly facts: readonly (readonly [name: string, text: string])[];
};

type TableOptions = Pick<SessionListLayer, 'onlyMatches' | 'filter'> & { readonly sort: SortOrder | undefined };

/** One tab of the sessions screen, independent of its row type. */
export type SessionTab = {
  readonly title: string;
  readonly empty: string;
  /** Returns the summary shown after the title. */
  summary(response: SessionsState, isPaused: boolean): readonly string[];
  table(response: SessionsState, options: TableOptions): TableSection;
  details(response: SessionsState, key: string | undefined, fetched?: SessionDetailLayer['fetched']): RowDetails | null;
};

type TabDefinition<Row> = Pick<SessionTab, 'title' | 'empty'> & {
  readonly summary?: SessionTab['summary'];
  readonly columns: readonly Column<Row>[];
  readonly rows: (response: SessionsState) => readonly Row[];
  /** Selects and adjusts the rows before the typed filter is applied. */
  readonly shown?: (rows: readonly Row[], options: TableOptions) => readonly Row[];
  readonly dim?: (row: Row) => boolean;
  readonly searchTexts: (row: Row) => readonly string[];
  readonly details: (row: Row, response: SessionsState, fetched: SessionDetailLayer['fetched']) => RowDetails;
};

export function createSessionTab<Row extends MemberRowFields>(definition: TabDefinition<Row>): SessionTab {
  const { title, empty, columns, rows, searchTexts, shown = (all) => all, dim = () => false } = definition;
  return {
    title,
    empty,
    summary: definition.summary ?? ((response) => [String(rows(response).length)]),
    table(response, options) {
      const toSearchText = (row: Row): string => [row.member, ...searchTexts(row)].join(' ');
      const subset = shown(rows(response), options);
      const kept = applyFilter(createTextFilter(options.filter), subset, toSearchText);
      return createTableSection({ columns, rows: kept, key: (row) => row.key, sort: options.sort, dim });
    },
    details(response, key, fetched = {}) {
      const row = rows(response).find((row) => row.key === key);
      return row === undefined ? null : definition.details(row, response, fetched);
    },
  };
}

/** A column as wide as its longest text, up to `max`. A narrow table drops the lowest `priority` first. */
export const contentWidthColumn = <Row>(
  title: string,
  priority: number,
  max: number,
  read: (row: Row) => string,
): Column<Row> =>
  leftAlignedColumn(title, title, title.length + 1, priority, {
    grows: { by: 'content', max },
    cell: read,
    sort: read,
  });

/** A column that takes the table's spare width. Its text, such as a query, is shortened and joined into one line. */
export const fillWidthColumn = <Row>(title: string, priority: number, read: (row: Row) => string): Column<Row> => ({
  ...contentWidthColumn(title, priority, 0, (row: Row) => read(row).slice(0, 400).replace(/\s+/g, ' ').trim()),
  width: 16,
  grows: { by: 'room', max: 300 },
});

export const numberColumn = <Row>(
  title: string,
  priority: number,
  width: number,
  read: (row: Row) => number | null,
  format: (value: number) => string,
): Column<Row> =>
  rightAlignedColumn(title, title, width, priority, {
    sort: read,
    cell(row) {
      const value = read(row);
      return value === null ? '' : format(value);
    },
  });

const memberLabel = ({ member, isLeader }: MemberRowFields): string => `${member}${isLeader ? ' ★' : ''}`;
export const memberColumn = contentWidthColumn('SERVER', 5, 16, memberLabel);
export const clientColumn = contentWidthColumn<ClientRowFields>('CLIENT', 7, 24, ({ client }) => client);
