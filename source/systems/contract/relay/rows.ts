/** What a system provides so that the rows which a request has changed can be read. A Redis key counts as a table. */
import type { Change } from './effects.ts';

/** The application's data, as text by column. It must reach no report and no file. */
export type Row = Readonly<Record<string, string | null>>;

/** `before` and `after` are equal if a row was written with the values that it had. */
export type RowChange = {
  /** A table, or a key without its ids. */
  readonly table: string;
  /** Identifies the row. Null without a primary key: an update then appears as a removal and an addition. */
  readonly key: string | null;
  readonly before: Row | null;
  readonly after: Row | null;
  /** The Redis key with its ids, and its time to live if it has one. */
  readonly exactKey?: string;
  readonly ttlMs?: number | null;
  /** The row is one element of a list, a set or a stream. */
  readonly isElement?: boolean;
};

/** `why` is a clause, such as "permission denied". */
export type UnreadTable = { readonly table: string; readonly why: string };
export type RowReading = { readonly changes: readonly RowChange[]; readonly unread: readonly UnreadTable[] };

export type WritingStatement = { readonly text: string; readonly changes: readonly Change[] };

/**
 * Lists the writing statements so far. A reader calls it after it has fixed the moment that it reads, so that no
 * earlier statement is left out.
 */
export type ListStatements = () => Promise<readonly WritingStatement[]>;

export type RowReader = {
  /**
   * Returns what any client has changed since the last call. The first call only marks the start. Calls must not overlap,
   * and must be at most `readingIntervalMs` apart. After an error, the reader must be closed. @throws StackError
   */
  read(listStatements: ListStatements): Promise<RowReading>;
  /** Whether the statement can change this table, also through a trigger, a function, a cascade or a script. */
  mayChange(statement: WritingStatement, table: string): boolean;
  /** Whether the catalog shows that the statement runs no trigger, rule or function. Absent without a catalog. */
  hasNoTriggers?(statement: WritingStatement): boolean;
  close(): void;
};

/** A Redis key's value appears in its row as a column with this name. */
export const keyValueColumn = '';
/** Each reading replaces the reader's PostgreSQL snapshot, so this also limits how long a snapshot is held. */
export const readingIntervalMs = 2_000;
/** The limit for one reading. PostgreSQL also ends an idle snapshot after this time, in case paws-top is suspended. */
export const readingTimeoutMs = 10_000;
/** The most changed rows that one reading returns for one table. */
export const maxChangedRows = 5_000;

export const removeSchema = (table: string): string => table.replace(/^.*\./, '');
