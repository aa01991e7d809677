/** Decides when the lines of a followed log are passed on, and keeps them from waking the process one by one. */
import { shortenToTick } from '../../base/tick.ts';
import type { HoldStream } from '../../platform/platform.ts';

/** The lines of one message arrive separately, and are passed on together. */
const batchMs = 500;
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
    cancel = null;
    if (batchBytes === 0) return; // the log's next line begins a batch
    if (hold !== undefined) beginBatch();
    batchBytes = 0;
    flush();
  }

  return {
    noteChunk(bytes: number, holdStream: HoldStream | undefined): void {
      hold = holdStream;
      batchBytes += bytes;
      if (cancel === null) beginBatch();
    },
    end(): void {
      cancel?.();
      flush();
    },
  };
}
