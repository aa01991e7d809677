/** Reads the new lines of one log at a bounded cost: a quiet log is followed, and a flooded one is sampled. */
import { setTimeout as sleep } from 'node:timers/promises';
import { StackError } from '../../base/errors.ts';
import { createFrameReader } from '../../logs/frames.ts';
import { type Platform, requireCapability } from '../../platform/platform.ts';

export type TimedLine = { readonly at: number; readonly text: string };

/** What one request may deliver in one period. A follower that exceeds it is replaced by one sample each period. */
const budget = { lines: 500, bytes: 2 * 2 ** 20, periodMs: 2_000 };
/** The first read asks for this many lines, too. */
export const maxKeptLines = 1_000;
const maxLineLength = 4_000;
/** A crash loop slows the engine. */
const readTimeoutMs = 3_000;
/** The lines of one message arrive separately, and are passed on together. */
const batchMs = 200;

/** `isCutOff` means that these are the first lines read, and that the log has earlier ones. */
type OnLines = (lines: readonly TimedLine[], isCutOff: boolean) => void;

export class LogTail {
  readonly #platform: Platform;
  readonly #id: string;
  readonly #onLines: OnLines;
  /** The time of the newest line that was read, in fractional ms by the engine's clock. */
  #cursor: number;
  #isFirstRead = true;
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
    let timer: NodeJS.Timeout | undefined;
    const flush = (): void => {
      clearTimeout(timer);
      timer = undefined;
      period.lines += lines.length;
      this.#onLines(lines.splice(0), false);
    };

    await this.#stream({ tail: budget.lines, follow: true }, signal, lines, (bytes) => {
      timer ??= setTimeout(flush, batchMs).unref();
      const now = performance.now();
      if (now - period.start > budget.periodMs) period = { start: now, lines: 0, bytes: 0 };
      period.bytes += bytes;
      return period.lines + lines.length <= budget.lines && period.bytes <= budget.bytes;
    }).finally(flush);
  }

  /** Appends the new lines to `lines`, for as long as `mayContinue` says so after each chunk. */
  async #stream(
    range: { readonly tail: number; readonly follow?: boolean },
    signal: AbortSignal,
    lines: TimedLine[],
    mayContinue: (bytes: number) => boolean,
  ): Promise<void> {
    const after = this.#cursor;
    const since = `${Math.floor(after / 1_000)}.0`;
    const { stream, framed } = await requireCapability(this.#platform, 'logs')(this.#id, { ...range, since }, signal);
    const split = createLineSplitter(framed, (line) => {
      const timed = parseTimedLine(line);
      if (timed === null || timed.at <= after) return;
      this.#cursor = Math.max(this.#cursor, timed.at);
      lines.push(timed);
    });

    try {
      for await (const chunk of stream as AsyncIterable<Uint8Array>) {
        split(chunk);
        if (!mayContinue(chunk.length)) break;
      }
    } catch (cause) {
      if (cause instanceof TypeError) throw cause;
      throw new StackError('closed', 'the log stream ended unexpectedly', { cause });
    }
  }
}

function createLineSplitter(isFramed: boolean, onLine: (line: string) => void): (chunk: Uint8Array) => void {
  const decoder = new TextDecoder();
  let unfinished = '';
  function addText(bytes: Uint8Array): void {
    const lines = (unfinished + decoder.decode(bytes, { stream: !isFramed })).split('\n');
    unfinished = (lines.pop() ?? '').slice(0, maxLineLength);
    for (const line of lines) onLine(line.slice(0, maxLineLength));
  }
  if (!isFramed) return addText;

  const frames = createFrameReader((_kind, bytes, from, to) => addText(bytes.subarray(from, to)));
  return (chunk) => {
    if (frames.push(chunk) !== -1) throw new StackError('garbage', 'the log stream has an invalid frame');
  };
}

/** The engine puts a timestamp and a space before each line. `Date.parse` drops what is below a millisecond. */
function parseTimedLine(line: string): TimedLine | null {
  const space = line.indexOf(' ');
  const stamp = line.slice(0, Math.max(0, space));
  const at = Date.parse(stamp) + Number(`0.${/\.\d{3}(\d+)/.exec(stamp)?.[1] ?? 0}`);
  return Number.isNaN(at) ? null : { at, text: line.slice(space + 1).trimEnd() };
}
