/** The types through which the screen opens consoles, lists connection strings, and asks for missing passwords. */
import type { Problem } from '../../../base/errors.ts';
import type { ProjectCommand } from '../../../base/project-command.ts';
import type { ActionTarget } from './types.ts';

/** `client` is psql, redis-cli or etcdctl. `cluster` is patronictl, or the client if the system has no such tool. */
export type ConsoleKind = 'shell' | 'client' | 'cluster' | ProjectCommand;

/** Shells and database consoles that take over the terminal. */
export type ConsoleFinder = {
  listCommands?(): readonly ProjectCommand[];
  /** Finds the console to open, without changing anything or using the terminal. @throws StackError if there is none */
  find(kind: ConsoleKind, subject: ActionTarget): Promise<FoundConsole>;
};

export type FoundConsole = {
  /** A title such as `psql on patroni2`. */
  readonly title: string;
  /** A hint on how to exit, such as `exit with \q or Ctrl+D`. */
  readonly exitHint: string;
  /** Runs the console in the terminal, which the UI must have released. Aborting ends the console. Never throws. */
  run(signal: AbortSignal): Promise<ConsoleExit>;
};

export type ConsoleExit = {
  /** A message about an abnormal exit; null if it exited normally. */
  readonly message: string | null;
  /** True if the last output would disappear before the user could read it. */
  readonly hasUnreadOutput: boolean;
};

/** A program or library that a connection string is written for. */
export type ClientName =
  | 'psql'
  | 'psycopg'
  | 'pgx'
  | 'JDBC'
  | 'SQLAlchemy 2'
  | 'node-postgres'
  | 'redis-cli'
  | 'ioredis'
  | 'redis-py'
  | 'Spring Boot 3'
  | 'etcdctl';

export type ConnectionString = {
  /** A short title that names the client or purpose, such as `JDBC`. */
  readonly title: string;
  /** The clients that the string works with; test/commands/advice/clients.compat.test.ts tests it with each. */
  readonly clients: readonly ClientName[];
  readonly redacted: string;
  /** The string with the real password. It is never displayed; `redacted`, which has `…` as the password, is shown. */
  readonly withPassword: string;
  readonly note: string | null;
};

export type ConnectionStringSource = {
  /** Returns the cached connection strings; `refresh` rediscovers the members. */
  list(): readonly ConnectionString[];
  refresh(): Promise<void>;
};

/** Servers that ask for a password which paws-top does not have, or that rejected a typed one. */
export type PasswordQuestion = {
  /** An address or some members, such as `PostgreSQL on pg1, pg2`. */
  readonly subject: string;
  /** The logins for which the typed password is used. */
  readonly logins: readonly string[];
  readonly problem: Problem;
};

export type PasswordPrompts = {
  list(): Promise<readonly PasswordQuestion[]>;
  /** Resolves when the servers have been polled with the password. */
  answer(question: PasswordQuestion, password: string): Promise<void>;
};
