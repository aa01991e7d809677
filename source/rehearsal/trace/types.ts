/** A trace is the list of the statements that passed through the relays. It is plain data. */
import type { CutKind } from '../../model/drills/rehearsal.ts';
import type { Change, Fate, StatementEffect } from '../../systems/contract/relay/effects.ts';

export type TracedChange = Change & {
  /** For `set`: the values that look like times, in seconds since 1970. In `values`, they are rounded to days. */
  readonly times?: readonly number[];
  rows: number | null;
  fate: Fate;
};

/** Only `changes` contains the application's values. The fields that are not read-only change as answers arrive. */
export type TracedStatement = Pick<StatementEffect, 'role' | 'text' | 'summary'> & {
  /** Statements, connections and transactions are numbered across all relays. */
  readonly number: number;
  readonly connection: number;
  readonly transaction: number;
  /** The index of its relay. */
  readonly server: number;
  readonly system: string;
  /** By `performance.now()`. */
  readonly sentAt: number;
  readonly changes: readonly TracedChange[];
  /** Null until the statement has ended. */
  durationMs: number | null;
  rows: number | null;
  error: string | null;
  /** Whether it was committed. It is `open` until its transaction ends, and `unknown` if no answer was seen. */
  fate: Fate;
  cut: CutKind | null;
  /** The statement, or its answer, contains the id of a test request. */
  carriesId?: boolean;
  /** The statement is a worker's poll, and has found the job of a test request. */
  deliversJob?: boolean;
  /** The tables that the statement can reach, among those that changed or were unreadable when it ran. See `toTableId`. */
  tables?: readonly string[];
  /** The server's catalog shows that the statement runs no trigger, rule or function. */
  hasNoTriggers?: boolean;
};

/** Returns a key that is the same for each execution of a statement. */
export const toStatementKey = ({ server, text }: TracedStatement): string => `${server} ${text}`;
