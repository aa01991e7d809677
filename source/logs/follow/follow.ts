import type { Readable } from 'node:stream';
import { StackError } from '../../base/errors.ts';
import type { LogRange, LogStream, Platform } from '../../platform/platform.ts';
import { requireCapability } from '../../platform/platform.ts';
import { createLineAssembler } from '../assemble.ts';
import type { LogSink, LogTimestamp } from '../types.ts';
import { createLogBookmark, isEarlierTimestamp } from './follow-bookmark.ts';
import { createDuplicateLineDetector, hashLine } from './follow-duplicates.ts';

/** Returns the timestamp of the multi-line entry that a line belongs to; see entries.ts. */
export type MultilineEntryTracker = (text: Uint8Array, at: LogTimestamp) => LogTimestamp;

/** The range of lines requested by the first read. */
export type InitialLogRange = { readonly tail?: number; readonly since?: LogTimestamp; readonly until?: LogTimestamp };

export type ContainerLogFollower = {
  /**
   * Resumes reading until the log ends or, with `follow`, until the container exits. Resolves early if the signal aborts.
   * @throws StackError if the stream cannot be opened or breaks; a partly read line is then read again next time
   */
  attach(platform: Platform, options: { readonly follow: boolean; readonly signal: AbortSignal }): Promise<void>;
  setPaused(shouldPause: boolean): void;
  /** The newest timestamp delivered. */
  readonly newest: LogTimestamp | null;
};

type Options = {
  readonly id: string;
  readonly source: number;
  readonly initialRange: InitialLogRange;
  readonly sink: LogSink;
  readonly createEntryTracker: () => MultilineEntryTracker;
  readonly throttle: ReadThrottle;
  readonly now: () => number;
};

/** Delivers each log line of a container exactly once, however often the stream ends or breaks. */
export function createContainerLogFollower(options: Options): ContainerLogFollower {
  const { id, source, initialRange, sink, createEntryTracker, throttle, now } = options;
  /** Remembers where to resume. After `rewind`, its `take` returns false for lines that were already delivered. */
  const bookmark = createLogBookmark(initialRange.tail);
  /** The first line delivered, which marks the start of the tail. */
  let firstLine: { readonly at: LogTimestamp; readonly text: Buffer } | null = null;
  let isPaused = false;
  let activeStream: PausableStream | null = null;
  const entryTrackers = { out: createEntryTracker(), err: createEntryTracker() };

  function buildRange(follow: boolean): LogRange {
    const since = bookmark.since ?? initialRange.since;
    return {
      follow,
      ...(since === undefined ? {} : { since: formatEngineTime(since) }),
      ...(initialRange.until === undefined ? {} : { until: formatEngineTime(initialRange.until) }),
      ...(bookmark.isFresh && initialRange.tail !== undefined ? { tail: initialRange.tail } : {}),
    };
  }

  async function attach(
    platform: Platform,
    { follow, signal }: Parameters<ContainerLogFollower['attach']>[1],
  ): Promise<void> {
    if (signal.aborted) return;

    let opened: LogStream;
    try {
      const openLog = requireCapability(platform, 'logs');
      opened = await openLog(id, buildRange(follow), signal);
    } catch (error) {
      if (signal.aborted) return;
      throw error;
    }
    if (signal.aborted) {
      // Discard the stream, and leave the bookmark alone: another `attach` call may already be reading with it.
      opened.stream.on('error', () => {}).destroy();
      return;
    }

    bookmark.rewind();
    // Only Podman sets `timestampsEachPart`, so the three Podman workarounds below use it to mean "this is Podman".
    // Workaround 1: Podman 4.3 and 5.4 timestamp in whole seconds, so resuming at the first line of a tail also returns
    // earlier lines of that second. They are dropped until `tailStart`, or a newer line, arrives.
    let tailStart = opened.timestampsEachPart && initialRange.tail !== undefined ? firstLine : null;
    const isRepeated = { out: createDuplicateLineDetector(), err: createDuplicateLineDetector() };
    const assembler = createLineAssembler({
      ...opened,
      now,
      onLine(kind, at, text, cut) {
        // Workaround 2: Podman gives all lines of one read the same timestamp, so equal lines would look like
        // duplicates. Duplicates are therefore dropped only on other engines.
        if (!opened.timestampsEachPart && isRepeated[kind](at, text)) return;
        // Apply `until` here as well, because Swarm's task logs do not support it.
        if (initialRange.until !== undefined && isEarlierTimestamp(initialRange.until, at)) return;
        const isBeforeTail =
          tailStart !== null && !isEarlierTimestamp(tailStart.at, at) && !tailStart.text.equals(text);
        if (isBeforeTail) return;

        tailStart = null;
        firstLine ??= { at, text: Buffer.from(text) };
        // Workaround 3: when a container exits, Podman 4.3 may omit lines near the end of the followed stream. With a
        // hash of each delivered line, the bookmark can recognize the omitted lines in the next read.
        const hash = opened.timestampsEachPart ? hashLine(at, text) : undefined;
        if (bookmark.take(at, hash)) sink({ source, kind, at, entry: entryTrackers[kind](text, at), text, cut });
      },
    });
    const { stream } = opened;
    // Both the throttle and the caller pause the stream. The throttle must not resume what the caller has paused.
    const gate: PausableStream = {
      pause: () => stream.pause(),
      resume: () => {
        if (!isPaused) stream.resume();
      },
    };
    activeStream = gate;

    try {
      await drain(stream, signal, (chunk) => {
        assembler.push(chunk);
        throttle.consume(gate, chunk.length);
        if (isPaused) gate.pause();
      });
      // A followed stream may end because the engine stopped, so leave a partial line for the next read.
      assembler.end(!follow && !signal.aborted);
    } finally {
      if (activeStream === gate) activeStream = null;
    }
  }

  return {
    attach,
    setPaused(shouldPause) {
      isPaused = shouldPause;
      if (shouldPause) activeStream?.pause();
      else activeStream?.resume();
    },
    get newest() {
      return bookmark.newest;
    },
  };
}

/** Formats a timestamp as `seconds.nanoseconds`, the form that Docker and Podman accept. */
function formatEngineTime({ ms, ns }: LogTimestamp): string {
  const seconds = Math.floor(ms / 1000);
  const nanoseconds = (ms - seconds * 1000) * 1e6 + ns;
  return `${seconds}.${String(nanoseconds).padStart(9, '0')}`;
}

/** Consumes the stream with 'data' events, because async iteration costs more than all the processing of a line. */
function drain(stream: Readable, signal: AbortSignal, push: (chunk: Buffer) => void): Promise<void> {
  return new Promise((resolve, reject) => {
    const stop = (): void => {
      stream.removeAllListeners('data').destroy();
      resolve();
    };

    const done = (settle: () => void): void => {
      signal.removeEventListener('abort', stop);
      settle();
    };

    const onBroken = (cause?: Error): void =>
      done(() => reject(new StackError('closed', 'the log stream closed unexpectedly', cause ? { cause } : {})));
    stream.on('error', onBroken);
    if (signal.aborted) return stop();

    signal.addEventListener('abort', stop, { once: true });
    stream.on('data', push);
    stream.on('end', () => done(resolve));
    stream.on('close', () => onBroken()); // no effect after a normal end
  });
}

export type PausableStream = { pause(): void; resume(): void };

/**
 * Keeps the keyboard responsive during a log flood. All streams share a byte budget per event loop iteration. Once it
 * is spent, streams are paused and then resumed one per iteration.
 */
export type ReadThrottle = { consume(flow: PausableStream, bytes: number): void };

export function createReadThrottle(bytesPerTurn = 64 * 1024): ReadThrottle {
  const waiting: PausableStream[] = [];
  let remainingBytes = bytesPerTurn;
  let isScheduled = false;

  function turn(): void {
    remainingBytes = bytesPerTurn;
    waiting.shift()?.resume();
    isScheduled = waiting.length > 0;
    if (isScheduled) setImmediate(turn);
  }

  return {
    consume(flow, bytes) {
      remainingBytes -= bytes;
      if (remainingBytes > 0) return;

      flow.pause();
      waiting.push(flow);
      if (isScheduled) return;

      isScheduled = true;
      setImmediate(turn);
    },
  };
}
