/**
 * A failing statement need not mean that an application is broken: it may expect the error. These types describe what a
 * server can tell about that, such as whether the table still gets new rows, and what in the catalog causes the error.
 * The readings are plain data, so they can be replayed.
 */
import type { MemberAccess } from '../../../model/access.ts';
import type { ErrorOutcome } from '../../../model/errors.ts';

/** What a statement works on. The names are as the catalog has them. */
export type StatementTarget = {
  readonly operation: 'insert' | 'update' | 'delete' | 'select' | 'other';
  readonly schema: string | null;
  readonly table: string | null;
  /** The statement failed with a duplicate key, which one of the table's sequences may have caused. */
  readonly hasDuplicateKey?: boolean;
};

/** An error in a server's log. Not redacted. */
export type FailedStatement = {
  readonly text: string;
  readonly statement: string | null;
  readonly context?: string | undefined;
  readonly duplicateKey?: string | undefined;
};

/** A table's cumulative statistics. Only the difference between two readings has a meaning. */
export type TableCounters = {
  /**
   * These three count the rows of committed transactions. `changed` includes inserts, updates and deletes, and
   * `changedInDatabase` is its sum over all of the user's tables.
   */
  readonly inserted: number;
  readonly changed: number;
  readonly changedInDatabase: number;
  /** `updates`, `deletes` and `scans` also count the attempts that failed. */
  readonly updates: number;
  readonly deletes: number;
  readonly scans: number;
  /** Changes when the table is created anew or truncated. Null if no single table was counted. */
  readonly storage?: number | null;
};

/** One reading of a failed statement's table: its counters, and its definition in the `catalog`. */
export type WorkReading<Catalog = unknown> = {
  /** The session that had the error; null if it has ended. */
  readonly session: Readonly<{ role: string; application: string; address: string | null }> | null;
  readonly database: string;
  /** `database` is a guess: the session has ended, and the database that it more likely used lacks the table. */
  readonly isDatabaseGuessed?: boolean;
  /** The table that was counted; null for all tables of the database. */
  readonly table: string | null;
  /** Null if the server does not count. */
  readonly counters: TableCounters | null;
  /** The addresses of connected clients that lack the privilege for the operation on that table. */
  readonly deniedAddresses?: readonly string[];
  readonly catalog: Catalog;
};

/** `isProof` means that no application could expect this error, so it counts as a failure whatever the counters say. */
export type CatalogCause = NonNullable<ErrorOutcome['cause']> & { readonly isProof?: boolean };

/** Whether the reason for an error, such as a missing table, still exists. */
export type CauseState = 'in-place' | 'gone' | 'unknown';

export type StatementWork<Catalog = unknown> = {
  /** Reads the target's counters and catalog. `pid` is the server's process that had the error. @throws StackError */
  read(access: MemberAccess, target: StatementTarget, pid: string | undefined): Promise<WorkReading<Catalog>>;
  /** Explains the error from the catalog; undefined if the catalog shows no cause. Pure. */
  findCause(failure: FailedStatement, reading: WorkReading<Catalog>): CatalogCause | undefined;
  /** Tells whether the statement would still fail in this way. Pure. */
  checkCause(failure: FailedStatement, reading: WorkReading<Catalog>): CauseState;
};

type CommandTotals = {
  readonly succeeded: number;
  readonly failed: number;
  /** The server refuses paws-top's own use of the command, so `failed` may include the probes of its earlier runs. */
  readonly mayIncludeProbes?: true;
  /** Every failure came while the command ran, so none is a refusal by the ACL. */
  readonly isNeverRejected?: true;
};

/** The totals of a server that counts its errors, and does not log them. */
export type CommandCounts = {
  /** The applications' commands that have ever failed. */
  readonly commands: Readonly<Record<string, CommandTotals>>;
  /** By the first word of the reply. */
  readonly errors: Readonly<Record<string, number>>;
};
