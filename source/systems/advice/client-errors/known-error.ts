import type { ErrorKind } from '../../../model/errors.ts';

/** What a fix may name. An unknown role or database is a placeholder in capitals; an unknown member or client is described. */
export type FixContext = {
  /** What the first group of the pattern has captured. */
  readonly name: string;
  readonly role: string;
  readonly database: string;
  readonly member: string;
  /** The member as a command's argument, if it is known. */
  readonly service?: string | null;
  readonly client: string;
  readonly statement?: string | null;
};

/** An error that is recognised by the server's or the library's own words, which every framework passes on. */
export type KnownClientError = {
  readonly kind: ErrorKind;
  /** The matched text identifies the error, so that its line in the server's log and in the client's become one row. */
  readonly pattern: RegExp;
  /** PostgreSQL does not log the code by default. Given where the judgement of the outcome depends on it. */
  readonly sqlState?: string;
  /** Other programs use the same words, so the line must also name the database or its driver. */
  readonly isAmbiguous?: true;
  /** Absent if the error alone does not show what to do. */
  readonly fix?: (context: FixContext) => string;
};
