import { createHeap } from './merge-heap.ts';
import type { LineKind, LogLine, LogSink, LogTimestamp } from './types.ts';

/** A log line queued in the merge, with its own copy of the text. */
export type QueuedLogLine = {
  readonly source: number;
  readonly kind: LineKind;
  readonly at: LogTimestamp;
  /** The time of the first line of the message that this line belongs to. */
  readonly entry: LogTimestamp;
  /** The number of bytes that were cut off the end of an overlong line. */
  readonly cut: number;
  /** The text is `chunk[start, end)`. */
  readonly chunk: Buffer;
  readonly start: number;
  readonly end: number;
  /** Arrival time according to the merge's `clock`. */
  readonly arrivedAt: number;
};

export type LogMergerInput = {
  readonly add: LogSink;
  /** Signals that the source's history is complete and only live lines follow, so other sources stop waiting for it. */
  caughtUp(): void;
  end(): void;
};

export type LogMergerOptions = {
  /** Receives the next line. Return false for backpressure, which takes effect after the entry's last line, and call
   * `emitReady` to resume. */
  readonly out: (line: QueuedLogLine) => boolean;
  /**
   * How long a live line waits for earlier lines from other sources. While any source is still reading history, a line
   * instead waits until all such sources have passed its timestamp, which gives the exact order.
   */
  readonly windowMs: number;
  /** Total bytes buffered for all sources before the ones that are ahead are paused. Default: 32 MiB. */
  readonly limit?: number;
  /** A monotonic clock in ms. */
  readonly clock: () => number;
};

export type LogMerger = {
  /** Adds a source. The merge calls `pause(true)` when the source is too far ahead and `pause(false)` to resume it. */
  open(source: number, pause: (isPaused: boolean) => void): LogMergerInput;
  /** Emits the lines that are ready. Call it after lines arrive and whenever the window may have expired. */
  emitReady(): void;
  /** Emits all queued lines, oldest first, until `out` signals backpressure. */
  flush(): void;
  readonly size: number;
};

/** A place in the merged order. Every queued line is one. */
type Position = { readonly entry: LogTimestamp; readonly source: number };

type Queue = {
  readonly source: number;
  readonly pause: (isPaused: boolean) => void;
  lines: QueuedLogLine[];
  /** Index of the first line in `lines` that has not been emitted. */
  head: number;
  bytes: number;
  /** The latest `entry` that the source has sent, which is how far its log has been read. */
  newestEntry: LogTimestamp;
  caughtUp: boolean;
  ended: boolean;
  paused: boolean;
};

/** How far a source's lines may be out of order: stdout and stderr are timestamped separately, and continuation lines lag. */
const slackMs = 250;
const maxQueuedLines = 8_192;
const minQueueBytes = 64 * 1024;
const chunkBytes = 64 * 1024;
const beginning: LogTimestamp = { ms: Number.NEGATIVE_INFINITY, ns: 0 };

/**
 * Merges the nearly sorted logs of several sources into one sorted stream, for the `logs` command, using bounded
 * memory. Each source has a sorted queue, and a heap picks the queue with the earliest line. Lines are ordered by
 * `entry`, then source, then arrival.
 *
 * A line is held back for as long as another source may still send an earlier one; see `windowMs`.
 */
export function createLogMerger({ out, windowMs, limit = 32 * 2 ** 20, clock }: LogMergerOptions): LogMerger {
  /** The queues of the sources that have not ended. */
  const queues: Queue[] = [];
  /** The non-empty queues; the one with the next line to emit is on top. */
  const heap = createHeap(hasEarlierLine);
  const copyLine = createLineCopier(clock);
  let queuedCount = 0;

  const bytesPerQueue = (): number => Math.max(minQueueBytes, limit / Math.max(1, queues.length));
  const isFull = (queue: Queue): boolean => queue.bytes >= bytesPerQueue() || countLines(queue) >= maxQueuedLines;

  function add(queue: Queue, line: LogLine): void {
    const index = insertLine(queue, copyLine(line));
    queuedCount += 1;
    if (countLines(queue) === 1) heap.push(queue);
    else if (index === queue.head) heap.siftUp(queue);

    if (!queue.paused && !queue.ended && isFull(queue)) {
      queue.paused = true;
      queue.pause(true);
    }
  }

  /** Emits the sorted lines up to `last` (null: all). Returns false if `out` signalled backpressure. */
  function emitUpTo(last: Position | null): boolean {
    for (let queue = heap.items[0]; queue !== undefined; queue = heap.items[0]) {
      const line = queue.lines[queue.head] as QueuedLogLine;
      if (last !== null && comparePositions(line, last) > 0) return true;

      removeFirstLine(queue);
      queuedCount -= 1;
      if (queue.lines.length === 0) heap.pop();
      else heap.siftDown();

      if (!out(line) && !isContinuation(queue.lines[queue.head])) return false;
    }
    return true;
  }

  /** Resumes each paused source once its queue is at most half full. */
  function resumeSources(): void {
    for (const queue of queues) {
      if (!queue.paused) continue;
      if (queue.bytes * 2 > bytesPerQueue() || countLines(queue) * 2 > maxQueuedLines) continue;

      queue.paused = false;
      queue.pause(false);
    }
  }

  /** Returns false if `out` signalled backpressure. */
  function emitDueLines(): boolean {
    if (queues.length === 0) return emitUpTo(null); // every source has ended

    const historyPosition = findHistoryPosition(queues);
    if (historyPosition !== null) return emitUpTo(historyPosition);

    const duePosition = findDuePosition(heap.items, clock() - windowMs);
    if (duePosition === null) return true; // no line is due yet
    return emitUpTo(duePosition);
  }

  function emitReady(): void {
    // Emitting lines can resume a source and bring in the lines that others were waiting for.
    let previousCount = -1;
    while (previousCount !== queuedCount) {
      previousCount = queuedCount;
      const hasRoom = emitDueLines();
      resumeSources();
      if (!hasRoom) return;
    }
  }

  return {
    open(source, pause) {
      const queue = createQueue(source, pause);
      queues.push(queue);
      return {
        add: (line) => add(queue, line),
        caughtUp() {
          queue.caughtUp = true;
        },
        end() {
          queue.ended = true;
          queue.paused = false;
          const index = queues.indexOf(queue);
          if (index >= 0) queues.splice(index, 1);
        },
      };
    },
    emitReady,
    flush() {
      emitUpTo(null);
      resumeSources();
    },
    get size() {
      return queuedCount;
    },
  };
}

/** Returns a function that copies lines into shared chunks, because a line's text is valid only during its callback. */
function createLineCopier(clock: () => number): (line: LogLine) => QueuedLogLine {
  let chunk = Buffer.allocUnsafeSlow(chunkBytes);
  let used = 0;

  return ({ source, kind, at, entry, text, cut }) => {
    if (used + text.length > chunk.length) {
      chunk = Buffer.allocUnsafeSlow(Math.max(chunkBytes, text.length));
      used = 0;
    }

    const start = used;
    chunk.set(text, start);
    used += text.length;
    return { source, kind, at, entry, cut, chunk, start, end: used, arrivedAt: clock() };
  };
}

function createQueue(source: number, pause: Queue['pause']): Queue {
  return {
    source,
    pause,
    lines: [],
    head: 0,
    bytes: 0,
    newestEntry: beginning,
    caughtUp: false,
    ended: false,
    paused: false,
  };
}

/** `entry` is the timestamp of an entry's first line. On that line, it is the same object as `at`. */
export const isContinuation = (line: QueuedLogLine | undefined): boolean => line?.entry !== line?.at;

const countLines = ({ lines, head }: Queue): number => lines.length - head;

/** Inserts a line in timestamp order, and returns its index. */
function insertLine(queue: Queue, line: QueuedLogLine): number {
  const { lines } = queue;
  let index = lines.length;
  lines.push(line);
  while (index > queue.head && compareTimestamps((lines[index - 1] as QueuedLogLine).entry, line.entry) > 0) {
    lines[index] = lines[index - 1] as QueuedLogLine;
    index -= 1;
  }
  lines[index] = line;

  queue.bytes += line.end - line.start + lineOverheadBytes;
  if (compareTimestamps(queue.newestEntry, line.entry) < 0) queue.newestEntry = line.entry;
  return index;
}

function removeFirstLine(queue: Queue): void {
  const line = queue.lines[queue.head] as QueuedLogLine;
  queue.head += 1;
  queue.bytes -= line.end - line.start + lineOverheadBytes;

  if (queue.head === queue.lines.length) {
    queue.lines = [];
    queue.head = 0;
  } else if (queue.head >= 1_024 && queue.head * 2 >= queue.lines.length) {
    // Removing lines copies the array, so emitted lines are dropped only once they are many, and half of it.
    queue.lines = queue.lines.slice(queue.head);
    queue.head = 0;
  }
}

/**
 * Returns the position that all sources still reading their history have passed, so that no earlier line can follow.
 * Returns null if all sources have caught up.
 */
function findHistoryPosition(queues: readonly Queue[]): Position | null {
  let earliest: Position | null = null;
  for (const { caughtUp, paused, newestEntry, source } of queues) {
    if (caughtUp) continue;
    // A paused source sends nothing until its lines are emitted, so do not wait for more from it.
    const position = { entry: paused ? newestEntry : { ms: newestEntry.ms - slackMs, ns: newestEntry.ns }, source };
    if (earliest === null || comparePositions(position, earliest) < 0) earliest = position;
  }
  return earliest;
}

/** Returns the position up to which lines must be emitted, because they have waited long enough or their queue is full. */
function findDuePosition(queues: readonly Queue[], arrivedBy: number): Position | null {
  let latest: Position | null = null;
  for (const { lines, head, paused, newestEntry, source } of queues) {
    let dueEnd = head;
    while (dueEnd < lines.length && (lines[dueEnd] as QueuedLogLine).arrivedAt <= arrivedBy) dueEnd += 1;
    if (dueEnd === head && !paused) continue;

    const position = { entry: paused ? newestEntry : (lines[dueEnd - 1] as QueuedLogLine).entry, source };
    if (latest === null || comparePositions(position, latest) > 0) latest = position;
  }
  return latest;
}

/** Memory overhead of a queued line, in addition to its text. */
const lineOverheadBytes = 120;

export function compareTimestamps(a: LogTimestamp, b: LogTimestamp): number {
  return a.ms - b.ms || a.ns - b.ns;
}

function comparePositions(a: Position, b: Position): number {
  return compareTimestamps(a.entry, b.entry) || a.source - b.source;
}

function hasEarlierLine(a: Queue, b: Queue): boolean {
  const order = compareTimestamps((a.lines[a.head] as QueuedLogLine).entry, (b.lines[b.head] as QueuedLogLine).entry);
  return order === 0 ? a.source < b.source : order < 0;
}
