/** Turns the log of one container into occurrences of errors. */
import { setTimeout as sleep } from 'node:timers/promises';
import { toProblem } from '../../base/errors.ts';
import { clip, sanitizeLine } from '../../base/format.ts';
import { createLogRedactor } from '../../base/redact/log-redactor.ts';
import type { ContainerDetails } from '../../platform/container.ts';
import type { Platform } from '../../platform/platform.ts';
import { errorWindowMs } from '../classify/error-list.ts';
import { findClientErrors, findServerErrors, type Occurrence } from '../classify/occurrences.ts';
import type { TimedLine } from '../judge/recurring-lines.ts';
import { LogTail } from './log-tail.ts';

type Options = {
  readonly platform: Platform;
  readonly details: ContainerDetails;
  /** The member's name, or the client's display name. */
  readonly name: string;
  readonly side: 'server' | 'client';
  readonly now: () => number;
  readonly onErrors: (source: LogSource, occurrences: readonly Occurrence[], hasUnreadPast: boolean) => void;
};

const retryMs = 10_000;
/** A read that is cut off within this time cannot show for how long an error has recurred. */
const shortReadMs = 6_000;
/** PostgreSQL logs this after a start, a crash and a promotion. */
const readyText = 'database system is ready to accept';
/** The official image runs its init scripts with psql, which names the file and the line of an error. */
const initErrorPattern = /^psql:\/docker-entrypoint-initdb\.d\/(.+?: (?:ERROR|error): .*)/;
/** An error in CREATE ROLE or INSERT may quote a password that no variable has. */
const quotedValue = /(?<=at or near )"E?'.*|(?<=\w: )".*/;

export class LogSource {
  readonly name: string;
  readonly side: Options['side'];
  readonly redact: (text: string) => string;
  details: ContainerDetails;
  skewMs = 0;
  /** When the server last became ready, by our clock. */
  readyAt = 0;
  /** The error with which an init script of the server ended. Redacted. */
  initError: string | null = null;
  /** Why the last read failed. */
  failure: string | null = null;

  readonly #options: Options;
  readonly #stop = new AbortController();
  #tail: LogTail | null = null;
  #reading: Promise<void> | null = null;
  #isFollowing = false;
  /** The exit up to which the log has been read. */
  #readExitAt: number | null | undefined = Number.NaN;

  constructor(options: Options) {
    this.#options = options;
    this.name = options.name;
    this.side = options.side;
    this.details = options.details;
    this.redact = createLogRedactor(options.details.env);
  }

  /** Catches up with the log. Never rejects. */
  read(): Promise<void> {
    if (this.#isFollowing) return this.#reading ?? Promise.resolve();
    this.#reading ??= this.#attempt((tail, signal) => tail.read(signal)).finally(() => {
      this.#reading = null;
    });
    return this.#reading;
  }

  /** Keeps up with the log while the container runs, and reads the rest after each exit. Never rejects. */
  async follow(): Promise<void> {
    const isRunning = (): boolean => this.details.container.state === 'running' && !this.#stop.signal.aborted;
    const { finishedAt } = this.details.container;
    if (this.#isFollowing || (!isRunning() && finishedAt === this.#readExitAt)) return;

    const firstRead = this.read();
    this.#isFollowing = true;
    this.#readExitAt = finishedAt;
    await firstRead;
    while (isRunning()) {
      if (this.failure !== null) await sleep(retryMs, undefined, { ref: false });
      await this.#attempt((tail, signal) => (this.failure === null ? tail.follow(signal) : tail.read(signal)));
    }
    this.#isFollowing = false;
  }

  stop(): void {
    this.#stop.abort();
  }

  async #attempt(work: (tail: LogTail, signal: AbortSignal) => Promise<void>): Promise<void> {
    try {
      this.#tail ??= await this.#openTail();
      if (!this.#stop.signal.aborted) await work(this.#tail, this.#stop.signal);
      this.failure = null;
    } catch (error) {
      this.failure = toProblem(error).message;
    }
  }

  async #openTail(): Promise<LogTail> {
    const { platform, now } = this.#options;
    const { id, finishedAt } = this.details.container;
    const skew = await (platform.hosts?.of(id) ?? platform).skew();
    this.skewMs = skew.ms;
    const since = Math.max(0, (finishedAt ?? now() + skew.ms) - errorWindowMs);
    return new LogTail(platform, id, since, (lines, isCutOff) => this.#scan(lines, isCutOff));
  }

  #scan(lines: readonly TimedLine[], isCutOff: boolean): void {
    if (this.side === 'server') this.#noteServerEvents(lines);
    const occurrences = this.side === 'server' ? findServerErrors(lines) : findClientErrors(lines, this.details.env);
    const coveredMs = (lines.at(-1)?.at ?? 0) - (lines[0]?.at ?? 0);
    if (occurrences.length > 0) this.#options.onErrors(this, occurrences, isCutOff && coveredMs < shortReadMs);
  }

  #noteServerEvents(lines: readonly TimedLine[]): void {
    for (const { at, text } of lines) {
      if (text.includes(readyText)) this.readyAt = at - this.skewMs;
      const initError = initErrorPattern.exec(text)?.[1]?.replace(quotedValue, '"…"');
      if (initError !== undefined) this.initError = clip(this.redact(sanitizeLine(initError)), 240);
    }
  }
}
