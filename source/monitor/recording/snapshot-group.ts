import { deflate, inflateSync } from 'node:zlib';
import type { Snapshot } from '../../model/snapshot.ts';
import { createSnapshotDecoder, createSnapshotEncoder, type SnapshotFrame } from './snapshot-codec.ts';

export type SnapshotGroup = ReturnType<typeof createSnapshotGroup>;

/** Two numbers: the snapshot's time and the offset at which its frame ends. */
const indexBytesPerSnapshot = 16;

/**
 * Stores a run of snapshots compactly in memory, for snapshot-history.ts. Each snapshot is encoded as a frame: the
 * first in full, and every other as a delta from the previous one. Closing the group compresses its frames together.
 */
export function createSnapshotGroup() {
  let times: number[] = [];
  /** For each snapshot, the offset at which its frame ends when all frames are joined. */
  let frameEnds: number[] = [];
  let totalBytes = 0;
  /** Null once the group is closed. The infinite interval turns off periodic keyframes (full snapshots). */
  let encoder: ReturnType<typeof createSnapshotEncoder> | null = createSnapshotEncoder(Number.POSITIVE_INFINITY);
  let content: { frames: Uint8Array[] } | { packed: Buffer } = { frames: [] };

  /** Closes the group to further additions and compresses it off the main thread. */
  function close(): void {
    if (encoder === null || !('frames' in content)) return;

    encoder = null;
    const joined = Buffer.concat(content.frames);
    content = { frames: [joined] };
    deflate(joined, (error, packed) => {
      // If compression fails for lack of memory, keep the data uncompressed.
      if (error === null) content = { packed };
    });
  }

  function readAllFrames(): Uint8Array {
    if ('packed' in content) return inflateSync(content.packed);
    return content.frames.length === 1 && content.frames[0] ? content.frames[0] : Buffer.concat(content.frames);
  }

  return {
    /** The snapshot times in epoch ms, ascending. */
    get times(): readonly number[] {
      return times;
    },
    add(snapshot: Snapshot): void {
      if (encoder === null || !('frames' in content)) return;

      const { bytes } = encoder.encode(snapshot, times.length === 0);
      // Copy the frame, because it may be a view of a larger buffer.
      content.frames.push(Uint8Array.from(bytes));
      totalBytes += bytes.length;
      frameEnds.push(totalBytes);
      times.push(snapshot.at);
    },
    /** Discards the snapshots taken after `at` and closes the group. */
    truncate(at: number): void {
      close();
      times = times.filter((time) => time <= at);
      frameEnds = frameEnds.slice(0, times.length);
    },
    close,
    /** Returns a reader that caches decoded snapshots. Consecutive snapshots share the objects that did not change. */
    open(): (index: number) => Snapshot {
      const decoder = createSnapshotDecoder();
      const decoded: Snapshot[] = [];
      let allFrames = readAllFrames();

      return (index) => {
        if ((frameEnds[index] ?? 0) > allFrames.length) allFrames = readAllFrames(); // frames were added after `open` was called
        for (let next = decoded.length; next <= index; next += 1) {
          const frame: SnapshotFrame = {
            key: next === 0,
            bytes: allFrames.subarray(frameEnds[next - 1] ?? 0, frameEnds[next]),
          };
          decoded.push(decoder.decode(frame));
        }
        return decoded[index] as Snapshot;
      };
    },
    bytes() {
      const contentBytes =
        'packed' in content ? content.packed.length : content.frames.reduce((sum, { length }) => sum + length, 0);
      return contentBytes + indexBytesPerSnapshot * times.length;
    },
  };
}
