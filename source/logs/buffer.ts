import {
  createLogColumns,
  createSlotComparator,
  type LogColumns,
  readColumnValue,
  type SlotComparator,
} from './buffer-columns.ts';
import { type BufferedEntries, createBufferedEntries } from './buffer-entries.ts';
import { type ChunkedTextStore, chunkBytes, createChunkedTextStore } from './chunks.ts';
import { createSlotSorter, createSortedSlots, type SlotSorter, type SortedSlots } from './order.ts';
import { type LogBuffer, type LogBufferBounds, type LogLine, type LogLineId, lineKinds } from './types.ts';

export const defaultLogBufferBounds: LogBufferBounds = { lines: 100_000, bytes: 64_000_000 };

/**
 * New lines are pending until `settle` sorts them in. At this size, that happens without a call, so that a flood of
 * lines stays within the bounds.
 */
const maxPending = { lines: 8192, bytes: 8_000_000 };

const noSlots = new Int32Array(0);

/**
 * Creates a buffer of the newest log lines. Each line costs its text plus about 85 bytes, all outside the JavaScript
 * heap, so a flood creates no garbage.
 */
export function createLogBuffer(bounds: LogBufferBounds): LogBuffer {
  const store = new LogLineStore(bounds);
  const { columns, isBefore, chunks, order, entries } = store;
  const { ms, ns, entryMs, source, kind, head, cut, length, seq, next, revision } = columns;
  const contains = (line: LogLineId) => line.seq > 0 && seq[line.slot] === line.seq;

  return {
    bounds,
    add: (line) => store.add(line),
    settle: () => store.settle(),
    get size() {
      return order.size;
    },
    slotAt: order.slotAt,
    countEntries(from, to) {
      let count = 0;
      for (let position = from; position < to; position += 1) {
        const slot = order.slotAt(position);
        if (head[slot] === slot) count += 1;
      }
      return count;
    },
    positionOf: (line) => (contains(line) ? order.search((slot) => isBefore(slot, line.slot)) : null),
    positionAt: (moment) => order.search((slot) => readColumnValue(entryMs, slot) < moment),
    idOf: (slot) => ({ slot, seq: readColumnValue(seq, slot) }),
    arrival: (slot) => readColumnValue(seq, slot) - store.lastClearedSeq,
    contains,
    ms: (slot) => readColumnValue(ms, slot),
    ns: (slot) => readColumnValue(ns, slot),
    source: (slot) => readColumnValue(source, slot),
    kind: (slot) => lineKinds[readColumnValue(kind, slot)] ?? 'out',
    cut: (slot) => readColumnValue(cut, slot),
    head: (slot) => readColumnValue(head, slot),
    entrySlots: (first) => entries.listSlots(first),
    level: (slot) => entries.levelOf(readColumnValue(head, slot)),
    bytes: chunks.bytes,
    text: chunks.text,
    get counts() {
      return store.counts;
    },
    get version() {
      return store.version;
    },
    clear: () => store.clear(),
    shared: { chunk: columns.chunk, offset: columns.offset, length, seq, next, revision, chunks: chunks.all },
  };
}

/**
 * The writing side of the buffer: it assigns slots to new lines, sorts them in, and evicts the oldest ones. Each field
 * of a line is stored in a typed array (a column), and a slot is the line's index in all of them. Slots are reused, so
 * each line also gets a unique sequence number, `seq`, which is 0 in a free slot.
 */
class LogLineStore {
  readonly columns: LogColumns;
  readonly isBefore: SlotComparator;
  readonly chunks: ChunkedTextStore;
  readonly order: SortedSlots;
  readonly entries: BufferedEntries;
  readonly #bounds: LogBufferBounds;
  readonly #sortSlots: SlotSorter;

  /** Free list of slots. Slots from `firstUnusedSlot` on have never been used, so they cost no memory yet. */
  readonly #freeSlots: Int32Array;
  #freeCount = 0;
  #firstUnusedSlot = 0;
  /** Slots that are not merged into the sort order yet, in arrival order. */
  readonly #pending = new Int32Array(maxPending.lines);
  #pendingCount = 0;
  #pendingBytes = 0;
  #lastSeq = 0;
  /** The seq of the last line that `settle` returned, and the number of lines merged automatically since then. */
  #lastReportedSeq = 0;
  #autoMergedCount = 0;
  #added = 0;
  #evicted = 0;
  #keptBytes = 0;
  #version = 0;

  constructor(bounds: LogBufferBounds) {
    const capacity = bounds.lines + maxPending.lines;
    this.columns = createLogColumns(capacity);
    this.isBefore = createSlotComparator(this.columns);
    this.chunks = createChunkedTextStore(this.columns);
    this.order = createSortedSlots(bounds.lines, this.isBefore);
    this.entries = createBufferedEntries(this.columns, this.chunks.text);
    this.#bounds = bounds;
    this.#sortSlots = createSlotSorter(maxPending.lines, this.isBefore);
    this.#freeSlots = new Int32Array(capacity);
  }

  get counts(): LogBuffer['counts'] {
    return { added: this.#added, lost: this.#evicted, keptBytes: this.#keptBytes };
  }

  get lastClearedSeq(): number {
    return this.#lastSeq - this.#added;
  }

  get version(): number {
    return this.#version;
  }

  clear(): void {
    this.order.clear();
    this.chunks.clear();
    this.columns.seq.fill(0, 0, this.#firstUnusedSlot);
    this.columns.revision.fill(0, 0, this.#firstUnusedSlot);
    this.#freeCount = 0;
    this.#firstUnusedSlot = 0;
    this.#pendingCount = 0;
    this.#pendingBytes = 0;
    this.#lastReportedSeq = this.#lastSeq;
    this.#autoMergedCount = 0;
    this.#added = 0;
    this.#evicted = 0;
    this.#keptBytes = 0;
    this.#version += 1;
  }

  add(line: LogLine): void {
    const text = line.text.length > chunkBytes ? line.text.subarray(0, chunkBytes) : line.text;
    const slot = this.#allocateSlot();

    const { ms, ns, entryMs, entryNs, source, kind, cut, seq } = this.columns;
    ms[slot] = line.at.ms;
    ns[slot] = line.at.ns;
    entryMs[slot] = line.entry.ms;
    entryNs[slot] = line.entry.ns;
    source[slot] = line.source;
    kind[slot] = lineKinds.indexOf(line.kind);
    cut[slot] = line.cut + line.text.length - text.length;
    this.chunks.put(slot, text);
    this.#lastSeq += 1;
    seq[slot] = this.#lastSeq;
    this.entries.link(slot, line);

    this.#pending[this.#pendingCount] = slot;
    this.#pendingCount += 1;
    this.#pendingBytes += text.length;
    if (this.#pendingCount === maxPending.lines || this.#pendingBytes >= maxPending.bytes)
      this.#autoMergedCount += this.#mergePending().length;
  }

  /** Sorts in the pending lines. Returns the slots of the lines that were added since the last call, and kept. */
  settle(): Int32Array {
    const merged = this.#pendingCount > 0 ? this.#mergePending() : noSlots;
    const since = this.#lastReportedSeq;
    this.#lastReportedSeq = this.#lastSeq;
    if (this.#autoMergedCount === 0) return merged.length === 0 ? noSlots : merged.slice();

    // Some new lines were merged earlier, so find all of them by their sequence numbers.
    this.#autoMergedCount = 0;
    const all = new Int32Array(this.order.size);
    let count = 0;
    for (let position = 0; position < this.order.size; position += 1) {
      const slot = this.order.slotAt(position);
      if (readColumnValue(this.columns.seq, slot) > since) all[count++] = slot;
    }
    return all.slice(0, count);
  }

  #allocateSlot(): number {
    if (this.#freeCount > 0) return readColumnValue(this.#freeSlots, --this.#freeCount);
    return this.#firstUnusedSlot++;
  }

  /** Merges the pending lines into the sort order and returns the slots that were kept. The array is valid until the next `add`. */
  #mergePending(): Int32Array {
    this.#sortSlots(this.#pending, this.#pendingCount);
    const evictedCount = this.#evict();
    const kept = this.#pending.subarray(evictedCount, this.#pendingCount);
    this.order.merge(kept);

    this.#added += this.#pendingCount;
    this.#version += 1;
    this.#pendingCount = 0;
    this.#pendingBytes = 0;
    return kept;
  }

  /** Evicts the oldest lines until the bounds are met, and returns how many of them were pending. Call it before merging. */
  #evict(): number {
    let evictedSorted = 0;
    let evictedPending = 0;
    let kept = this.order.size + this.#pendingCount;
    /** The lines that follow an evicted line in its entry. */
    const successors: number[] = [];
    let bytes = this.#keptBytes + this.#pendingBytes;

    // The sorted lines and the pending ones are each in order, so the oldest line is at the front of one of them.
    const isOldestPending = () =>
      evictedPending < this.#pendingCount &&
      (evictedSorted === this.order.size ||
        this.isBefore(readColumnValue(this.#pending, evictedPending), this.order.slotAt(evictedSorted)));

    while (kept > this.#bounds.lines || bytes > this.#bounds.bytes) {
      const slot = isOldestPending()
        ? readColumnValue(this.#pending, evictedPending++)
        : this.order.slotAt(evictedSorted++);
      const successor = readColumnValue(this.columns.next, slot);
      if (successor >= 0) successors.push(successor);
      kept -= 1;
      bytes -= readColumnValue(this.columns.length, slot);
      this.chunks.free(slot);
      this.columns.seq[slot] = 0;
      this.columns.revision[slot] = 0;
      this.#freeSlots[this.#freeCount++] = slot;
    }

    for (const slot of successors) if (this.columns.seq[slot] !== 0) this.entries.promote(slot);
    this.order.drop(evictedSorted);
    this.#evicted += evictedSorted + evictedPending;
    this.#keptBytes = bytes;
    return evictedPending;
  }
}
