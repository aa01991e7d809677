import { createMerge, type Inlet, type Merge, type Waiting } from '../../logs/merge.ts';
import type { Level, Sink } from '../../logs/types.ts';
import type { Output } from './logs-output.ts';
import type { Selection } from './logs-select.ts';
import type { Format } from './logs-text.ts';

/** The pipeline that carries log lines from their sources to stdout. */
export type Printer = {
  /** Receives the lines of all sources, and opens a source on its first line if necessary. */
  readonly sink: Sink;
  open(source: number): void;
  caughtUp(source: number): void;
  end(source: number): void;
  /** Resolves when all received lines are printed. Every source must have ended or caught up. */
  finish(): Promise<void>;
  stop(): void;
};

export type PrinterOptions = {
  readonly selection: Selection;
  readonly format: Format;
  /** Returns the log level of each line, called in output order; null if levels are not needed. */
  readonly levelOf: ((line: Waiting) => Level | null) | null;
  readonly output: Output;
  /** Pauses or resumes a source (backpressure). */
  readonly hold: (source: number, on: boolean) => void;
  /** Called on an error in the pipeline; nothing more is printed after that. */
  readonly failed: (error: unknown) => void;
};

/** Reordering window: how long a line waits for earlier lines from other sources. */
const windowMs = 250;
const lookMs = 50;
/** The size of a batch that is filtered and printed together, and the backlog at which sources are paused. */
const batchBytes = 256 * 1024;
const mostBytes = 2 * 2 ** 20;

/** Merges, filters and prints log lines, and pauses the sources while the output cannot keep up. */
export function createPrinter({ selection, format, levelOf, output, hold, failed }: PrinterOptions): Printer {
  const inlets = new Map<number, Inlet>();
  const merge: Merge = createMerge({ out, windowMs, clock: () => performance.now() });
  let batch: Waiting[] = [];
  let size = 0;
  /** Bytes that have been batched but not printed yet. */
  let behind = 0;
  let printed: Promise<void> = Promise.resolve();
  let scheduled = false;
  let timer: NodeJS.Timeout | null = null;

  function out(line: Waiting): boolean {
    if (levelOf !== null) line.level = levelOf(line);
    batch.push(line);
    size += line.end - line.start + lineBytes;
    if (size >= batchBytes) print();
    return behind + size < mostBytes;
  }

  function print(): void {
    if (batch.length === 0) return;
    const bytes = size;
    const selected = selection.select(batch);
    batch = [];
    size = 0;
    behind += bytes;
    const before = printed;
    printed = (async () => {
      const lines = await selected;
      await before;
      if (lines.length > 0) await output.write(format(lines));
      behind -= bytes;
      if (merge.size > 0) schedule();
    })();
    printed.catch(failed);
  }

  /** Schedules one flush for a whole burst of lines instead of one per line. */
  function schedule(): void {
    if (scheduled) return;
    scheduled = true;
    setImmediate(flow);
  }

  function flow(): void {
    scheduled = false;
    if (behind < mostBytes) merge.flow();
    print();
    if (merge.size > 0) timer ??= setTimeout(later, lookMs);
  }

  function later(): void {
    timer = null;
    flow();
  }

  function open(source: number): Inlet {
    const known = inlets.get(source);
    if (known !== undefined) return known;
    const inlet = merge.open(source, (on) => hold(source, on));
    inlets.set(source, inlet);
    return inlet;
  }

  return {
    sink(line) {
      (inlets.get(line.source) ?? open(line.source)).add(line);
      schedule();
    },
    open: (source) => void open(source),
    caughtUp(source) {
      inlets.get(source)?.caughtUp();
      schedule();
    },
    end(source) {
      inlets.get(source)?.end();
      inlets.delete(source);
      schedule();
    },
    async finish() {
      while (merge.size > 0 || batch.length > 0 || behind > 0) {
        if (behind < mostBytes) merge.flush();
        print();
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
const lineBytes = 100;
