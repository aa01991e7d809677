/** The one reader of a container's log. It passes new lines on, and keeps the last ones. */

import { setTimeout as sleep } from 'node:timers/promises';
import { StackError, toProblem } from '../../base/errors.ts';
import { reportIfBug } from '../../base/internal-errors.ts';
import { toPlainPostgresLine } from '../../base/log-formats/postgres-json.ts';
import { shortenToTick } from '../../base/tick.ts';
import type { ContainerDetails } from '../../platform/container.ts';
import { readLogLines, type TimedLine } from '../../platform/log-lines.ts';
import type { Platform } from '../../platform/platform.ts';
import { LogTail, maxKeptLines, type OnLines } from './log-tail.ts';

type Options = {
  readonly platform: Platform;
  readonly details: ContainerDetails;
  readonly now: () => number;
  /** When another member stopped, by the engine's clock. Reading starts before that, to include the reaction to it. */
  readonly peerLostAt?: number | undefined;
  /** The first read takes a running container's last lines however old they are: an old failure may still stand. */
  readonly readsWholeRun?: boolean;
  readonly onLines?: OnLines;
  readonly inTurn?: ReadQueue;
};
type ReadQueue = (read: () => Promise<void>) => Promise<void>;

/** The times are by the engine's clock, which is `skewMs` ahead of ours. */
export type RecentLog = Readonly<{ lines: readonly TimedLine[]; now: number; skewMs: number }>;
/** @throws StackError */
export type ReadLog = (details: ContainerDetails) => Promise<RecentLog>;

export const logWindowMs = 600_000;
const maxKeptCharacters = 500_000;
const retryMs = 10_000;
const maxConcurrentReads = 24;

/** Lets reads take turns, so that those of a large project do not slow the engine until they time out. */
export function createReadQueue(): ReadQueue {
  const waiting: (() => void)[] = [];
  let freeCount = maxConcurrentReads;
  return async (read) => {
    if (freeCount > 0) freeCount--;
    else await new Promise<void>((resolve) => waiting.push(resolve));
    await read().finally(() => {
      const next = waiting.shift();
      if (next === undefined) freeCount++;
      else next();
    });
  };
}

export class LogSource {
  details: ContainerDetails;
  skewMs = 0;
  /** The last lines, oldest first. */
  readonly lines: TimedLine[] = [];
  /** Why the last read failed. */
  failure: string | null = null;
  /** A second listener, for the screen. */
  onLines: ((lines: readonly TimedLine[]) => void) | null = null;

  readonly #options: Options;
  readonly #stop = new AbortController();
  #tail: LogTail | null = null;
  #reading: Promise<void> | null = null;
  /** Where the first read began, by the engine's clock. */
  #since = 0;
  #keptCharacters = 0;
  #isFollowing = false;
  /** A container keeps its logging driver, so one that cannot be read is not asked again. */
  isUnreadable = false;
  /** The exit up to which the log has been read. NaN equals no value, so the first read always happens. */
  #readExitAt: number | null | undefined = Number.NaN;

  constructor(options: Options) {
    this.#options = options;
    this.details = options.details;
  }

  /** Whether the log is so busy that lines are being skipped. */
  get isSampled(): boolean {
    return this.details.container.state === 'running' && this.#tail?.isSampled === true;
  }

  /** Catches up with the log. Never rejects. */
  read(): Promise<void> {
    if (this.#isFollowing) return this.#reading ?? Promise.resolve();
    const { inTurn = (read) => read() } = this.#options;
    this.#reading ??= inTurn(() => this.#attempt((tail, signal) => tail.read(signal))).finally(() => {
      this.#reading = null;
    });
    return this.#reading;
  }

  /** Catches up, and returns the last lines, with PostgreSQL's JSON records as plain lines. @throws StackError */
  async readRecent(): Promise<RecentLog> {
    await this.read();
    if (this.failure !== null) throw new StackError('closed', this.failure);
    const lines = this.lines.map(({ at, text }) => ({ at, text: toPlainPostgresLine(text) }));
    return { lines, now: this.#options.now() + this.skewMs, skewMs: this.skewMs };
  }

  /** Returns those of this run's last lines that are older than the first read has reached. Never rejects. */
  async readOlder(): Promise<readonly TimedLine[]> {
    const { id, state, startedAt } = this.details.container;
    if (state !== 'running' || startedAt === null || startedAt >= this.#since) return [];
    try {
      const range = { since: `${Math.floor(startedAt / 1_000)}.0`, tail: maxKeptLines };
      const lines = await readLogLines({ platform: this.#options.platform, id }, range);
      return lines.filter(({ at }) => at <= this.#since);
    } catch (error) {
      reportIfBug('read a log', error);
      this.failure = toProblem(error).message;
      return [];
    }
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
    while (isRunning() && !this.isUnreadable) {
      if (this.failure !== null) await sleep(shortenToTick(retryMs), undefined, { ref: false });
      await this.#attempt((tail, signal) => (this.failure === null ? tail.follow(signal) : tail.read(signal)));
    }
    this.#isFollowing = false;
  }

  stop(): void {
    this.#stop.abort();
  }

  async #attempt(work: (tail: LogTail, signal: AbortSignal) => Promise<void>): Promise<void> {
    if (this.isUnreadable) return;
    try {
      this.#tail ??= await this.#openTail();
      if (!this.#stop.signal.aborted) await work(this.#tail, this.#stop.signal);
      this.failure = null;
    } catch (error) {
      reportIfBug('read a log', error);
      const { code, message } = toProblem(error);
      this.failure = message;
      this.isUnreadable = code === 'rejected.logs-unreadable';
    }
  }

  async #openTail(): Promise<LogTail> {
    const { platform, now, peerLostAt, readsWholeRun } = this.#options;
    const { id, state, startedAt, finishedAt } = this.details.container;
    const skew = await (platform.hosts?.of(id) ?? platform).skew();
    this.skewMs = skew.ms;
    const windowStart = (finishedAt ?? peerLostAt ?? now() + skew.ms) - logWindowMs;
    const runStart = readsWholeRun && state === 'running' ? startedAt : null;
    this.#since = Math.max(0, Math.min(windowStart, runStart ?? Infinity));
    return new LogTail(platform, id, this.#since, (lines, isCutOff) => this.#keep(lines, isCutOff));
  }

  #keep(lines: readonly TimedLine[], isCutOff: boolean): void {
    for (const line of lines) {
      this.lines.push(line);
      this.#keptCharacters += line.text.length;
    }
    while (this.lines.length > maxKeptLines || this.#keptCharacters > maxKeptCharacters)
      this.#keptCharacters -= this.lines.shift()?.text.length ?? 0;
    if (lines.length === 0) return;
    this.#options.onLines?.(lines, isCutOff);
    this.onLines?.(lines);
  }
}
