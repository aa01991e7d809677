/** Reads the new lines of one log at a bounded cost: a quiet log is followed, and a flooded one is sampled. */

import { setTimeout as sleep } from 'node:timers/promises';
import { streamLogLines, type TimedLine } from '../../platform/log-lines.ts';
import type { HoldStream, Platform } from '../../platform/platform.ts';
import { createLogBatches } from './log-batches.ts';

/** What one request may deliver in one period. A follower that exceeds it is replaced by one sample each period. */
const budget = { lines: 500, bytes: 2 * 2 ** 20, periodMs: 2_000 };
/** The first read asks for this many lines, too. */
export const maxKeptLines = 1_000;
/** A crash loop slows the engine. */
const readTimeoutMs = 3_000;

/** `isCutOff` means that these are the first lines read, and that the log has earlier ones. */
export type OnLines = (lines: readonly TimedLine[], isCutOff: boolean) => void;

export class LogTail {
  /** Whether the last read had to skip new lines or, if it was the first, found the log growing as fast as that. */
  isSampled = false;
  readonly #platform: Platform;
  readonly #id: string;
  readonly #onLines: OnLines;
  /** The time of the newest line that was read, in fractional ms by the engine's clock. */
  #cursor: number;
  #isFirstRead = true;
  /** The last read hit its limit of lines or time, so the log is sampled instead of followed. */
  #isFlooded = false;

  constructor(platform: Platform, id: string, since: number, onLines: OnLines) {
    this.#platform = platform;
    this.#id = id;
    this.#cursor = since;
    this.#onLines = onLines;
  }

  /** Reads the last lines that were logged since the previous read. @throws StackError */
  async read(signal: AbortSignal): Promise<void> {
    const tail = this.#isFirstRead ? maxKeptLines : budget.lines;
    const lines: TimedLine[] = [];
    const deadline = AbortSignal.timeout(readTimeoutMs);
    try {
      await this.#stream({ tail }, AbortSignal.any([signal, deadline]), lines, () => true);
    } finally {
      this.#isFlooded = lines.length >= tail || deadline.aborted;
      const spanMs = (lines.at(-1)?.at ?? 0) - (lines[0]?.at ?? 0);
      const isTooFast = spanMs < (budget.periodMs * tail) / budget.lines;
      this.isSampled = lines.length >= tail && (!this.#isFirstRead || isTooFast);
      this.#onLines(lines, this.#isFirstRead && this.#isFlooded);
      this.#isFirstRead = false;
    }
  }

  /** Follows the log until it ends or floods, then takes a sample after a pause. @throws StackError */
  async follow(signal: AbortSignal): Promise<void> {
    if (!this.#isFlooded) await this.#followWithinBudget(signal);
    await sleep(budget.periodMs, undefined, { ref: false });
    if (!signal.aborted) await this.read(signal);
  }

  async #followWithinBudget(signal: AbortSignal): Promise<void> {
    const lines: TimedLine[] = [];
    let period = { start: performance.now(), lines: 0, bytes: 0 };
    const batches = createLogBatches(() => {
      period.lines += lines.length;
      this.#onLines(lines.splice(0), false);
    });

    await this.#stream({ tail: budget.lines, follow: true }, signal, lines, (bytes, hold) => {
      batches.noteChunk(bytes, hold);
      const now = performance.now();
      if (now - period.start > budget.periodMs) period = { start: now, lines: 0, bytes: 0 };
      period.bytes += bytes;
      return period.lines + lines.length <= budget.lines && period.bytes <= budget.bytes;
    }).finally(batches.end);
  }

  /** Appends the new lines to `lines`, for as long as `mayContinue` says so after each chunk. */
  async #stream(
    range: { readonly tail: number; readonly follow?: boolean },
    signal: AbortSignal,
    lines: TimedLine[],
    mayContinue: (bytes: number, hold: HoldStream | undefined) => boolean,
  ): Promise<void> {
    const after = this.#cursor;
    const since = `${Math.floor(after / 1_000)}.0`;
    const onLine = (line: TimedLine): void => {
      if (line.at <= after) return;
      this.#cursor = Math.max(this.#cursor, line.at);
      lines.push(line);
    };
    const log = { platform: this.#platform, id: this.#id };
    await streamLogLines(log, { ...range, since }, { signal, onLine, mayContinue });
  }
}
