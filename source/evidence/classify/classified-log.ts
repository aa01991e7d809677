/** Turns the log of a server or a client into errors, answers and events. Each line is classified once. */

import { clip, sanitizeLine } from '../../base/format.ts';
import { createLogRedactor } from '../../base/redact/log-redactor.ts';
import type { ContainerDetails } from '../../platform/container.ts';
import type { TimedLine } from '../../platform/log-lines.ts';
import { LogSource } from '../observe/log-source.ts';
import { type Crash, CrashReader } from './crashes.ts';
import { ErrorLines } from './error-lines.ts';
import { findClientErrors, findServerErrors, type Occurrence } from './occurrences.ts';
import { RecentEntries } from './recent-entries.ts';
import { findRefusal, type Refusal } from './refusals.ts';
import { parseResponseStatus, Responses } from './responses.ts';

type Options = Omit<ConstructorParameters<typeof LogSource>[0], 'onLines'> & {
  /** The member's name, or the client's display name. */
  readonly name: string;
  /** Lines that are no answer to a request are ignored. */
  readonly hasOnlyAnswers?: boolean;
  readonly side: 'server' | 'client';
  /**
   * Also called without occurrences, if a server has crashed, or a client has failed a request or says that it waits.
   * `hasUnreadPast` means that the log is too busy to show when these errors began.
   */
  readonly onErrors: (log: ClassifiedLog, occurrences: readonly Occurrence[], hasUnreadPast: boolean) => void;
};

/** A read that is cut off within this time cannot show for how long an error has recurred. */
const shortReadMs = 6_000;
/** PostgreSQL logs this after a start, a crash and a promotion. */
const readyText = 'database system is ready to accept';
/** The official image runs its init scripts with psql, which names the file and the line of an error. */
const initErrorPattern = /^psql:\/docker-entrypoint-initdb\.d\/(.+?: (?:ERROR|error): .*)/;
/** An error in CREATE ROLE or INSERT may quote a password that no variable has. */
const quotedValue = /(?<=at or near )"E?'.*|(?<=\w: )".*/;

/** Matches a line that says that the program waits. `waiting 5s` does not count: it is a pause between two rounds. */
const waitPattern =
  /\b(?:a?wait(?:ing|s)?(?! (?:for )?[\d.]+ ?(?:m?s|sec|min))|unavailable|retrying|not (?:yet )?(?:ready|available|up)|no response)\b/i;
/** What an idle worker or a spare instance waits for. */
const intendedWaitPattern =
  /\b(?:jobs?|tasks?|messages|queue|work|events?|notifications?|requests|changes|new|next|leader(?:ship)?|lease|standby|spare)\b/i;
/** Caddy logs "load complete" after a reload (caddyconfig/load.go, handleLoad). */
const reloadPattern = /[Rr]e(?:starting|loading|configuring)\b|"load complete"/;
const keptWaits = 200;
const minWaitGapMs = 900;
const migrationName = /migrat|flyway|liquibase|alembic|\b(?:init|setup|seed)\b/i;
/** Tables may be missing, and other services may wait, for this long while a migration runs. */
const migrationMs = 120_000;

const isAnswer = ({ text }: TimedLine): boolean => parseResponseStatus(text) !== null;

export class ClassifiedLog {
  readonly name: string;
  readonly side: Options['side'];
  readonly source: LogSource;
  readonly redact: (text: string) => string;
  /** What a client's access log shows. `responses` are its counts for each second. */
  readonly requests = new Responses();
  readonly responses = this.requests.seconds;
  readonly errorLines = new ErrorLines();
  readonly entries = new RecentEntries();
  /** The last lines in which a client says that it waits, at most one a second. */
  readonly waits: TimedLine[] = [];
  /** The last line that shows a 4xx to be due to the client's own set-up; null once it has served a request since. */
  lastRefusal: (TimedLine & Refusal) | null = null;
  /** The last line in which a client says that it reloads its code or its configuration. */
  lastReload: TimedLine | null = null;
  /** When the server last became ready, by our clock. Log lines have the engine's time, which is `skewMs` ahead. */
  readyAt = 0;
  /** The error with which an init script of the server ended. Redacted. */
  initError: string | null = null;
  readonly #crashReader = new CrashReader();
  readonly crashes: readonly Crash[] = this.#crashReader.crashes;
  readonly #onErrors: Options['onErrors'];

  constructor(options: Options) {
    this.name = options.name;
    this.side = options.side;
    this.redact = createLogRedactor(options.details.env);
    this.source = new LogSource({
      ...options,
      readsWholeRun: options.side === 'client',
      onLines: (lines, isCutOff) => this.#classify(options.hasOnlyAnswers ? lines.filter(isAnswer) : lines, isCutOff),
    });
    this.#onErrors = options.onErrors;
  }

  get details(): ContainerDetails {
    return this.source.details;
  }

  /** The last failed request that no success has ended. */
  get lastFailure(): TimedLine | null {
    return this.requests.unresolved.at(-1)?.line ?? null;
  }

  /** When its container started, by our clock. */
  get startedAt(): number {
    return (this.details.container.startedAt ?? 0) - this.source.skewMs;
  }

  /**
   * When the user last restarted or reloaded it, by our clock, which may have repaired it. A restart by the engine does
   * not count, because that changes nothing.
   */
  get changedAt(): number {
    const startedAt = this.details.container.restarts === 0 ? this.startedAt : 0;
    return Math.max(startedAt, (this.lastReload?.at ?? 0) - this.source.skewMs);
  }

  /** Whether its last answer was a 5xx, and came after this time by our clock. */
  hasFailedSince(time: number): boolean {
    return (this.requests.failures.at(-1)?.at ?? 0) > time;
  }

  /** Whether it is named like a migration, and is in the first minutes of its first run. */
  isNewMigration(now: number): boolean {
    const { state, restarts } = this.details.container;
    return state === 'running' && restarts === 0 && now - this.startedAt < migrationMs && migrationName.test(this.name);
  }

  #classify(lines: readonly TimedLine[], isCutOff: boolean): void {
    // Remember the latest symptoms, to tell afterwards whether these lines have added one.
    const lastWait = this.waits.at(-1);
    const { lastSuspect } = this.entries;
    const { lastFailure, lastRefusal } = this;
    if (this.side === 'server') this.#noteServerEvents(lines);
    else this.#noteClientEvents(lines);

    const occurrences = this.side === 'server' ? findServerErrors(lines) : findClientErrors(lines, this.details.env);
    const coveredMs = (lines.at(-1)?.at ?? 0) - (lines[0]?.at ?? 0);
    const hasSymptom =
      this.waits.at(-1) !== lastWait ||
      this.entries.lastSuspect !== lastSuspect ||
      this.lastFailure !== lastFailure ||
      this.requests.findRedirectLoop() !== undefined ||
      this.lastRefusal !== lastRefusal ||
      this.responses.slice(-2).some(({ failed }) => failed > 0);
    if (occurrences.length > 0 || hasSymptom) this.#onErrors(this, occurrences, isCutOff && coveredMs < shortReadMs);
  }

  #noteServerEvents(lines: readonly TimedLine[]): void {
    for (const { at, text } of lines) {
      if (this.#crashReader.read({ at, text })) this.#onErrors(this, [], false);
      if (text.includes(readyText)) this.readyAt = at - this.source.skewMs;
      const initError = initErrorPattern.exec(text)?.[1]?.replace(quotedValue, '"…"');
      if (initError !== undefined) this.initError = clip(this.redact(sanitizeLine(initError)), 240);
    }
  }

  #noteClientEvents(lines: readonly TimedLine[]): void {
    for (const line of lines) {
      this.requests.add(line, this.source.skewMs, this.details.healthCheckPath);
      this.errorLines.add(line);
      this.entries.add(line);
      const refusal = findRefusal(line.text);
      if (refusal !== undefined) this.lastRefusal = { ...line, ...refusal };
      if (reloadPattern.test(line.text)) this.lastReload = line;
      if (line.at - (this.waits.at(-1)?.at ?? 0) < minWaitGapMs) continue;
      // An indented line is a part of a stack trace, which may quote `await`.
      if (waitPattern.test(line.text) && !/^\s/.test(line.text) && !intendedWaitPattern.test(line.text))
        this.waits.push(line);
    }
    if (this.requests.servedAt + this.source.skewMs > (this.lastRefusal?.at ?? Infinity)) this.lastRefusal = null;
    this.waits.splice(0, this.waits.length - keptWaits);
  }
}
