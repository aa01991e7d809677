import type { ErrorKind } from '../../../model/errors.ts';

/** For a fix that begins so, the screen offers the team's own command. */
export const migrationAdvice = "Run the application's migrations";

/** The values that the text of a fix can mention. An unknown role or database is null. */
export type FixContext = {
  /** What the first group of the pattern has captured. */
  readonly name: string;
  readonly role: string | null;
  readonly database: string | null;
  readonly member: string;
  /** Present if the member is a Sentinel. `variable` is the client's setting that leads to it. */
  readonly sentinel?: Readonly<{ masterNames: readonly string[]; variable: string | null }> | undefined;
  /** The name by which commands such as `paws-top logs` address the member, if it is known. */
  readonly service?: string | null;
  readonly client: string;
  /** The command that applies the stack's files. */
  readonly upCommand?: string;
  /** The client has exited with this error, and may be the migration itself. */
  readonly isJob?: boolean;
  readonly statement?: string | null;
};

/** An error that is recognised by the server's or the library's own words, which every framework passes on. */
export type KnownClientError = {
  readonly kind: ErrorKind;
  /** The matched text identifies the error, so that its line in the server's log and in the client's become one row. */
  readonly pattern: RegExp;
  /** The SQLSTATE, which PostgreSQL does not log by default. Set only where judging the error's effect needs it. */
  readonly sqlState?: string;
  /** Other programs use the same words, so the line must also name the database or its driver. */
  readonly isAmbiguous?: true;
  /** Absent if the error alone does not show what to do. */
  readonly fix?: (context: FixContext) => string;
};

/** Prefixes the advice with an explanation of its placeholder ROLE, if the client's role is unknown. */
export const explainRole = (advice: string, { role, client }: FixContext): string =>
  role === null ? `ROLE stands for the login of ${client}. ${advice}` : advice;
