import {
  createLogMerger,
  isContinuation,
  type LogMerger,
  type LogMergerInput,
  type QueuedLogLine,
} from '../../logs/merge.ts';
import type { LogSink } from '../../logs/types.ts';
import { appendLine, type QueuedEntry } from './logs-entries.ts';
import type { LogEntryFilter } from './logs-filter.ts';
import type { PipeWriter } from './logs-output.ts';
import type { LogFormatter } from './logs-text.ts';

export type LogPrinter = {
  /** Receives the lines of all sources, and opens a source on its first line if necessary. */
  readonly sink: LogSink;
  /** Registers a source. Until it has caught up or ended, the other sources' lines wait for its earlier ones. */
  open(source: number): void;
  /** Says that a source has sent all its past lines, and goes on with live ones. */
  caughtUp(source: number): void;
  /** Says that a source will send no more lines. */
  end(source: number): void;
  /** Resolves when all received lines are printed. Every source must have ended or caught up. */
  finish(): Promise<void>;
  stop(): void;
};

export type LogPrinterOptions = {
  readonly selection: LogEntryFilter;
  readonly format: LogFormatter;
  /** Sets the level of each entry, called in output order; null if levels are not needed. */
  readonly readLevel: ((entry: QueuedEntry) => void) | null;
  readonly output: PipeWriter;
  /** Pauses or resumes a source (backpressure). */
  readonly setPaused: (source: number, isPaused: boolean) => void;
  /** Called on an error in the pipeline; nothing more is printed after that. */
  readonly onError: (error: unknown) => void;
};

/** Reordering window: how long a line waits for earlier lines from other sources. */
const windowMs = 250;
const flushIntervalMs = 50;
/** Lines are filtered and printed in batches of this size. */
const maxBatchBytes = 256 * 1024;
/** With this much output waiting to be written, the merger releases no more lines. */
const maxPendingBytes = 2 * 2 ** 20;

/**
 * Merges, filters and prints log lines, and pauses the sources while the output cannot keep up. Lines wait in the
 * merger until their order is settled, and then collect in `batch`. Several batches can be filtered at once, but they
 * are written in order.
 */
export function createLogPrinter(options: LogPrinterOptions): LogPrinter {
  const { selection, format, readLevel, output, setPaused, onError } = options;
  const inputs = new Map<number, LogMergerInput>();
  const merger: LogMerger = createLogMerger({ out: addToBatch, windowMs, clock: () => performance.now() });
  let batch: QueuedEntry[] = [];
  let batchSize = 0;

  /** Bytes that have been batched but not printed yet. */
  let pendingBytes = 0;
  /** Resolves when the latest batch, and so every earlier one, has been written. */
  let printed: Promise<void> = Promise.resolve();
  let isScheduled = false;
  /** Runs while the merger holds lines, to print them when their reordering window ends. */
  let timer: NodeJS.Timeout | null = null;

  /** Returns whether there is room for more lines. */
  function addToBatch(line: QueuedLogLine): boolean {
    // A batch ends only between two entries.
    if (batchSize >= maxBatchBytes && !isContinuation(line)) printBatch();
    appendLine(batch, line);
    batchSize += line.end - line.start + lineOverheadBytes;
    return pendingBytes + batchSize < maxPendingBytes;
  }

  function printBatch(): void {
    if (batch.length === 0) return;

    const bytes = batchSize;
    if (readLevel !== null) for (const entry of batch) readLevel(entry);
    const selected = selection.select(batch);
    batch = [];
    batchSize = 0;
    pendingBytes += bytes;

    const previousBatch = printed;
    printed = (async () => {
      const entries = await selected;
      await previousBatch;
      if (entries.length > 0) await output.write(format(entries));
      pendingBytes -= bytes;
      if (merger.size > 0) schedule();
    })();
    printed.catch(onError);
  }

  /** Schedules one flush for a whole burst of lines instead of one per line. */
  function schedule(): void {
    if (isScheduled) return;
    isScheduled = true;
    setImmediate(printReadyLines);
  }

  function printReadyLines(): void {
    isScheduled = false;
    if (pendingBytes < maxPendingBytes) merger.emitReady();
    printBatch();
    if (merger.size > 0) timer ??= setTimeout(onTimer, flushIntervalMs);
  }

  function onTimer(): void {
    timer = null;
    printReadyLines();
  }

  function open(source: number): LogMergerInput {
    const existing = inputs.get(source);
    if (existing !== undefined) return existing;
    const input = merger.open(source, (isPaused) => setPaused(source, isPaused));
    inputs.set(source, input);
    return input;
  }

  return {
    sink(line) {
      open(line.source).add(line);
      schedule();
    },
    open: (source) => void open(source),
    caughtUp(source) {
      inputs.get(source)?.caughtUp();
      schedule();
    },
    end(source) {
      inputs.get(source)?.end();
      inputs.delete(source);
      schedule();
    },
    async finish() {
      while (merger.size > 0 || batch.length > 0 || pendingBytes > 0) {
        if (pendingBytes < maxPendingBytes) merger.flush();
        printBatch();
        await printed;
      }
    },
    stop() {
      if (timer !== null) clearTimeout(timer);
      timer = null;
    },
  };
}

/** Estimated memory overhead per line, in addition to its text. */
const lineOverheadBytes = 100;
