/** What the live screen shows about services beyond the report. All shown texts are redacted, and none is recorded. */
import type { LogLevel } from '../../logs/types.ts';

/** The row of one entry. */
export type RecentLine = {
  /** The container's display name. */
  readonly service: string;
  /** Epoch ms, by the engine's clock. */
  readonly at: number;
  readonly level: LogLevel | null;
  readonly text: string;
  /** It reports a 5xx answer, which an access log does at its usual level. */
  readonly hasFailedStatus?: boolean;
  /** Like `+40 lines`; absent if the entry has only one. */
  readonly more?: string;
};

export type LogExcerpt = {
  /** Oldest first. A line is the same object in every excerpt. */
  readonly lines: readonly RecentLine[];
  /** The services that log too much for every line to be read. */
  readonly sampled: readonly string[];
  /** The number of logs that are not followed, because the stack has too many. */
  readonly skippedCount: number;
  readonly failure: string | null;
};

/** All occurrences of one error in an application's log. The texts are those of the last one. */
export type LoggedError = {
  readonly service: string;
  readonly text: string;
  /** Returns the lines of the stack trace. */
  readonly listStack: () => readonly string[];
  readonly count: number;
  /** Epoch ms, by our clock. */
  readonly firstAt: number;
  readonly lastAt: number;
  /** The last occurrence, by the engine's clock. */
  readonly log: { readonly container: string; readonly at: number };
  /** The diagnosis recognises it as a database's error, and so may list it too. */
  readonly isFromDatabase: boolean;
};

export type FailedGet = {
  /** With its query, and not redacted. */
  readonly path: string;
  /** Saves that the request has succeeded, because the log may not show that. */
  noteSuccess(): Promise<void>;
};

export type LogFeed = {
  /** Follows the members' logs too, and this container's even in a very large stack. Applications are always followed. */
  show(container: string | null): void;
  /** Returns the last lines of one container or of all, up to a time by our clock. */
  read(container: string | null, count: number, until: number): LogExcerpt;
  /** Lists the errors of the last ten minutes. */
  listErrors(): readonly LoggedError[];
  /** Returns the failed GET that a finding's `failedRequest` names, if the log shows that the failure still stands. */
  findFailedRequest(container: string, label: string | undefined): FailedGet | null;
  stop(): void;
};

export type DescriptionBlock = {
  readonly title: string;
  readonly entries: readonly (readonly [name: string, value: string])[];
};

export type ServiceReader = {
  /** The caller stops the feed. */
  openLogFeed(onChange: () => void): Promise<LogFeed>;
  /** Reads a container's configuration and processes. @throws StackError */
  describe(container: string): Promise<readonly DescriptionBlock[]>;
  /** Returns the host on which a container's ports are published; null if it is unknown. */
  findHost(containerId: string): string | null;
};
