import { type LogColumns, readColumnValue } from './buffer-columns.ts';

/** The chunk size, which also limits a text's length. It is many times the longest line, so little space is wasted. */
export const chunkBytes = 1024 * 1024;

/** Compaction runs only if at least this many chunks are wasted and this many were filled since the last compaction. */
const slackChunks = 2;
const maxOverheadRatio = 1.2;
/** Compaction empties the chunks that hold less text than this. */
const sparseChunkBytes = 0.8 * chunkBytes;

/**
 * Stores line texts in shared memory chunks. A chunk is reused once all its lines have been evicted. A slot is a line's
 * index in the arrays `chunk`, `offset` and `length`, which locate its text, and in `seq`, which is 0 if the slot is
 * free.
 */
export type ChunkedTextStore = {
  /** All allocated chunks. The list never shrinks. */
  readonly all: readonly SharedArrayBuffer[];
  /** Stores a copy of a slot's text, which must not exceed `chunkBytes`. The caller sets the slot's seq afterwards. */
  put(slot: number, text: Uint8Array): void;
  /** Frees a slot. Its text remains readable until the next `put`. */
  free(slot: number): void;
  bytes(slot: number): Buffer;
  text(slot: number): string;
  clear(): void;
};

/**
 * Lines are evicted by timestamp but stored in arrival order, so chunks can become fragmented. When the chunks take
 * more than 1.2 times the size of their texts, the sparse ones are compacted.
 */
export function createChunkedTextStore({ chunk, offset, length, seq }: LogColumns): ChunkedTextStore {
  const all: SharedArrayBuffer[] = [];
  const buffers: Buffer[] = [];
  const linesByChunk: number[] = [];
  const bytesByChunk: number[] = [];
  /** The indexes of the chunks that hold no text, and can be reused. */
  let unused: number[] = [];
  /** The index of the chunk that new text is appended to, at the offset `filled`; -1 if there is none. */
  let current = -1;
  let filled = 0;
  /** The total size of the texts that have not been freed. */
  let liveBytes = 0;
  let bytesSinceCompaction = 0;

  const fits = (size: number) => current !== -1 && filled + size <= chunkBytes;

  const startChunk = () => {
    const next = unused.pop();
    current = next ?? all.length;
    filled = 0;
    if (next !== undefined) return;

    const memory = new SharedArrayBuffer(chunkBytes);
    all.push(memory);
    buffers.push(Buffer.from(memory));
    linesByChunk.push(0);
    bytesByChunk.push(0);
  };

  const adjustUsage = (index: number, lineDelta: number, byteDelta: number) => {
    linesByChunk[index] = (linesByChunk[index] as number) + lineDelta;
    bytesByChunk[index] = (bytesByChunk[index] as number) + byteDelta;
    liveBytes += byteDelta;
  };

  const releaseText = (index: number, size: number) => {
    adjustUsage(index, -1, -size);
    if (linesByChunk[index] !== 0) return;
    if (index === current) filled = 0;
    else unused.push(index);
  };

  const moveToCurrentChunk = (slot: number) => {
    const size = readColumnValue(length, slot);
    if (!fits(size)) startChunk();
    const from = readColumnValue(chunk, slot);
    const start = readColumnValue(offset, slot);
    buffers[from]?.copy(buffers[current] as Buffer, filled, start, start + size);
    // An offset of -1 tells the search worker that the text is being moved.
    Atomics.store(offset, slot, -1);
    Atomics.store(chunk, slot, current);
    Atomics.store(offset, slot, filled);
    filled += size;
    adjustUsage(current, 1, size);
    releaseText(from, size);
  };

  const compact = () => {
    bytesSinceCompaction = 0;
    const sparse = bytesByChunk.map((size, index) => index !== current && size < sparseChunkBytes);
    for (let slot = 0; slot < seq.length; slot += 1)
      if (readColumnValue(seq, slot) !== 0 && sparse[readColumnValue(chunk, slot)] === true) moveToCurrentChunk(slot);
  };

  const isFragmented = () => {
    const usedChunks = all.length - unused.length;
    const isWasteful = (usedChunks - slackChunks) * chunkBytes > maxOverheadRatio * liveBytes;
    // Compaction visits every slot, so it waits until enough new text has arrived to be worth that cost.
    const isDue = bytesSinceCompaction > liveBytes / 4 + slackChunks * chunkBytes;
    return isWasteful && isDue;
  };

  return {
    all,
    put(slot, text) {
      const size = text.length;
      if (!fits(size) && isFragmented()) compact();
      if (!fits(size)) startChunk();
      buffers[current]?.set(text, filled);
      chunk[slot] = current;
      offset[slot] = filled;
      length[slot] = size;
      filled += size;
      bytesSinceCompaction += size;
      adjustUsage(current, 1, size);
    },
    free: (slot) => releaseText(readColumnValue(chunk, slot), readColumnValue(length, slot)),
    bytes(slot) {
      const start = readColumnValue(offset, slot);
      return (buffers[readColumnValue(chunk, slot)] as Buffer).subarray(start, start + readColumnValue(length, slot));
    },
    text(slot) {
      const start = readColumnValue(offset, slot);
      const end = start + readColumnValue(length, slot);
      return (buffers[readColumnValue(chunk, slot)] as Buffer).toString('utf8', start, end);
    },
    clear() {
      linesByChunk.fill(0);
      bytesByChunk.fill(0);
      unused = all.map((_, index) => index);
      current = -1;
      filled = 0;
      liveBytes = 0;
    },
  };
}
