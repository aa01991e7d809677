import { createFrameReader, type LogMessageCallback } from '../platform/frames.ts';
import { createTimestampReader } from './timestamp.ts';
import { createTtyStreamReader, dockerLogMessageBytes } from './tty-stream.ts';
import type { LogTimestamp } from './types.ts';

/** Maximum number of bytes kept per line; the rest is truncated. */
export const maxLogLineBytes = 64 * 1024;

const lineFeed = 10;
const carriageReturn = 13;

/**
 * Receives one complete container log line. `text` is valid only during the call. `cut` is the number of bytes that
 * were truncated from its end.
 */
export type LogLineCallback = (kind: 'out' | 'err', at: LogTimestamp, text: Uint8Array, cut: number) => void;

export type LineAssembler = {
  push(chunk: Uint8Array): void;
  /** Ends the stream. If `isComplete` is true the log itself is complete, so an unterminated last line is emitted too. */
  end(isComplete: boolean): void;
};

type Options = {
  /** Whether the stream is multiplexed into frames. False for a container with a TTY. */
  readonly framed: boolean;
  /** True for Podman, which timestamps each part of a line separately and terminates a line even if its process died. */
  readonly timestampsEachPart: boolean;
  readonly onLine: LogLineCallback;
  /** Current time in epoch ms, used for text that precedes the first timestamp. */
  readonly now: () => number;
};

/** The start of a line whose newline has not arrived yet. */
type PartialLine = {
  bytes: Uint8Array;
  length: number;
  /** The number of bytes that were dropped because the line is too long. */
  cut: number;
  /** Null while no line is in progress; the object is reused. */
  at: LogTimestamp | null;
  /** Number of trailing `\r` bytes so far, whether kept or truncated. */
  trailingReturns: number;
};

/**
 * Assembles lines from the bytes of a log stream that was requested with timestamps. Docker splits a line longer than
 * 16 KiB into parts that all carry the first part's timestamp (moby daemon/logger/copier.go). A shorter part without a
 * newline is the last output of a process.
 */
export function createLineAssembler({ framed, timestampsEachPart, onLine, now }: Options): LineAssembler {
  const timestampReader = createTimestampReader();
  const partialLines = { out: createPartialLine(), err: createPartialLine() };
  let lastTimestamp: LogTimestamp = { ms: now(), ns: 0 };
  let ttyReader: ReturnType<typeof createTtyStreamReader> | null = framed ? null : createTtyStreamReader(onMessage);
  const frames = createFrameReader(onMessage);

  /** Handles one engine message, `bytes[from, to)`. `skipped` bytes were cut from its end, which ends the line. */
  function onMessage(...[kind, bytes, from, to, skipped]: Parameters<LogMessageCallback>): void {
    // This leaves the time in `timestampReader`, or returns -1 if the message has no timestamp.
    const textStart = timestampReader.read(bytes, from, to);
    if (textStart >= 0 && !isSameTimestamp(timestampReader, lastTimestamp))
      lastTimestamp = { ms: timestampReader.ms, ns: timestampReader.ns };

    const partial = partialLines[kind];
    if (partial.at !== null) {
      // On Docker, another timestamp means another line. Podman's timestamps cannot tell, since each part has its own.
      const continues = timestampsEachPart || textStart < 0 || isSameTimestamp(timestampReader, partial.at);
      if (!continues) emitPartialLine(kind);
    }

    let start = textStart < 0 ? from : textStart;
    if (skipped === 0) start = emitCompleteLines(kind, bytes, start, to);
    if (start < 0) return;

    // What remains of the message has no newline, and so begins or continues a partial line.
    partial.at ??= lastTimestamp;
    append(partial, bytes, start, to);
    partial.cut += skipped;
    // Docker sends unterminated text only when it fills a whole part or when the process has died.
    const isLast = !timestampsEachPart && textStart >= 0 && to - textStart < dockerLogMessageBytes;
    if (skipped > 0 || isLast) emitPartialLine(kind);
  }

  /** Emits the lines that end in this message. Returns the offset of the remainder, or -1 if a newline ends the message. */
  function emitCompleteLines(kind: 'out' | 'err', bytes: Uint8Array, from: number, to: number): number {
    const partial = partialLines[kind];
    let start = from;
    let newline = bytes.indexOf(lineFeed, start);
    while (newline >= 0 && newline < to) {
      if (partial.at === null) {
        onLine(kind, lastTimestamp, bytes.subarray(start, endWithoutReturns(bytes, start, newline)), 0);
      } else {
        append(partial, bytes, start, newline);
        emitPartialLine(kind);
      }

      start = newline + 1;
      if (start >= to) return -1;
      newline = bytes.indexOf(lineFeed, start);
    }
    return start;
  }

  function emitPartialLine(kind: 'out' | 'err'): void {
    const line = partialLines[kind];
    if (line.at === null) return;

    const { at, bytes, length, cut, trailingReturns } = line;
    line.at = null;
    line.length = 0;
    line.cut = 0;
    line.trailingReturns = 0;

    // Trailing CRs count neither as text nor as truncated bytes.
    const keptReturns = Math.max(0, trailingReturns - cut);
    const cutTextBytes = Math.max(0, cut - trailingReturns);
    onLine(kind, at, bytes.subarray(0, length - keptReturns), cutTextBytes);
  }

  return {
    push(chunk) {
      if (ttyReader !== null) return ttyReader.push(chunk);

      const unframedStart = frames.push(chunk);
      if (unframedStart < 0) return;

      // The stream is unexpectedly not framed: fall back to plain text rather than lose it.
      ttyReader = createTtyStreamReader(onMessage);
      ttyReader.push(frames.rest);
      ttyReader.push(chunk.subarray(unframedStart));
    },
    end(isComplete) {
      if (!isComplete) return;
      ttyReader?.end();
      emitPartialLine('out');
      emitPartialLine('err');
    },
  };
}

const isSameTimestamp = (a: LogTimestamp, b: LogTimestamp): boolean => a.ms === b.ms && a.ns === b.ns;

function createPartialLine(): PartialLine {
  return { bytes: new Uint8Array(0), length: 0, cut: 0, at: null, trailingReturns: 0 };
}

/** Appends bytes to a partial line, truncating at `maxLogLineBytes`. */
function append(line: PartialLine, bytes: Uint8Array, begin: number, to: number): void {
  const overflows = to - begin > maxLogLineBytes - line.length;
  const from = overflows ? discardOverwritten(line, bytes, begin, to) : begin;
  const taken = Math.min(to - from, maxLogLineBytes - line.length);
  if (line.length + taken > line.bytes.length) {
    const larger = new Uint8Array(Math.min(maxLogLineBytes, Math.max(1024, 2 * (line.length + taken))));
    larger.set(line.bytes.subarray(0, line.length));
    line.bytes = larger;
  }

  line.bytes.set(bytes.subarray(from, from + taken), line.length);
  line.length += taken;
  line.cut += to - from - taken;
  const returns = to - endWithoutReturns(bytes, from, to);
  const isOnlyReturns = returns === to - from;
  line.trailingReturns = isOnlyReturns ? line.trailingReturns + returns : returns;
}

/**
 * Makes room by discarding text that is overwritten after a `\r`, as in a progress bar, and keeps the final state that
 * a terminal would show. Returns the offset where the new text begins.
 */
function discardOverwritten(line: PartialLine, bytes: Uint8Array, from: number, to: number): number {
  const text = bytes.subarray(from, endWithoutReturns(bytes, from, to));
  if (text.length === 0) return from;

  const lastReturn = text.lastIndexOf(carriageReturn);
  // A CR in the new text, or just before it, overwrites all that was kept. Otherwise, look for one in the kept text.
  if (lastReturn >= 0 || line.trailingReturns > 0) {
    line.length = 0;
    line.cut = 0;
    line.trailingReturns = 0;
  } else if (line.cut === 0) {
    const lastKeptReturn = line.bytes.subarray(0, line.length).lastIndexOf(carriageReturn);
    line.bytes.copyWithin(0, lastKeptReturn + 1, line.length);
    line.length -= lastKeptReturn + 1;
  }
  return from + lastReturn + 1;
}

/** Returns the end offset without trailing CRs. A TTY ends lines with CR LF, or CR CR LF if the program writes CR LF. */
function endWithoutReturns(bytes: Uint8Array, from: number, to: number): number {
  let end = to;
  while (end > from && bytes[end - 1] === carriageReturn) end--;
  return end;
}
