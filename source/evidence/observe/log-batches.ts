/** Decides when the lines of a followed log are passed on, and keeps them from waking the process one by one. */
import { shortenToTick } from '../../base/tick.ts';
import type { HoldStream } from '../../platform/platform.ts';

/** The lines of one message arrive separately, and are passed on together. */
const batchMs = 500;
/** A log that has been silent for this long is no longer looked at, and its next line wakes the process. */
const silentAfterMs = 3_000;
/**
 * A busier log is read as it arrives, because it would fall behind once it fills the socket's buffer. The smallest is
 * that of macOS, with 8 KiB (sysctl net.local.stream.recvspace).
 */
const maxHeldBytes = 4_096;

/** Calls `flush` at the end of each batch that has received something, and from `end`. */
export function createLogBatches(flush: () => void) {
  let hold: HoldStream | undefined;
  let release: (() => void) | undefined;
  let cancel: (() => void) | null = null;
  let batchBytes = 0;
  let lastChunkAt = 0;

  function beginBatch(): void {
    release = batchBytes <= maxHeldBytes ? hold?.() : undefined;
    const timer = setTimeout(readHeldLines, shortenToTick(batchMs)).unref();
    cancel = () => clearTimeout(timer);
  }

  /** The event loop reads its sockets between the timers and the immediates. */
  function readHeldLines(): void {
    if (release === undefined) {
      endBatch();
      return;
    }
    release();
    const immediate = setImmediate(endBatch);
    cancel = () => clearImmediate(immediate);
  }

  function endBatch(): void {
    const hasReceived = batchBytes > 0;
    cancel = null;
    if (hold !== undefined && performance.now() - lastChunkAt < silentAfterMs) beginBatch();
    batchBytes = 0;
    if (hasReceived) flush();
  }

  return {
    noteChunk(bytes: number, holdStream: HoldStream | undefined): void {
      hold = holdStream;
      batchBytes += bytes;
      lastChunkAt = performance.now();
      if (cancel === null) beginBatch();
    },
    end(): void {
      cancel?.();
      flush();
    },
  };
}
