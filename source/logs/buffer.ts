import { createLogColumns, createSlotComparator, readColumnValue } from './buffer-columns.ts';
import { createLogLevelCache } from './buffer-levels.ts';
import { chunkBytes, createChunkedTextStore } from './chunks.ts';
import { parseLogLevel } from './levels.ts';
import { createSortedSlots } from './order.ts';
import { createSlotSorter } from './order-runs.ts';
import { type LogBuffer, type LogBufferBounds, type LogLine, type LogLineId, lineKinds } from './types.ts';

export const defaultLogBufferBounds: LogBufferBounds = { lines: 100_000, bytes: 64_000_000 };

/** Pending lines are merged automatically at this size, so that a flood of old log lines stays within the bounds. */
const batch = { lines: 8192, bytes: 8_000_000 };

const noSlots = new Int32Array(0);

/**
 * Creates a buffer of the newest log lines. Each line costs its text plus about 70 bytes, all outside the JavaScript
 * heap, so a flood creates no garbage. `levelOf` parses the log level from a single line.
 */
export function createLogBuffer(bounds: LogBufferBounds, levelOf = parseLogLevel): LogBuffer {
  const capacity = bounds.lines + batch.lines;
  const columns = createLogColumns(capacity);
  const { ms, ns, entryMs, entryNs, source, kind, continues, cut, level, length, seq } = columns;
  const before = createSlotComparator(columns);
  const chunks = createChunkedTextStore(columns);
  const order = createSortedSlots(bounds.lines, before);
  const sortRuns = createSlotSorter(batch.lines, before);
  const levels = createLogLevelCache(columns, order, before, (slot) => levelOf(chunks.text(slot)));

  /** Free list of slots. Slots from `untouched` on have never been used, so they cost no memory yet. */
  const freeSlots = new Int32Array(capacity);
  let free = 0;
  let untouched = 0;
  /** Slots that are not merged into the sort order yet, in arrival order. */
  const pending = new Int32Array(batch.lines);
  let waiting = 0;
  let waitingBytes = 0;
  let arrived = 0;
  /** The seq of the last line that `settle` returned, and the number of lines merged automatically since then. */
  let lastReportedSeq = 0;
  let autoMergedCount = 0;
  let added = 0;
  let evicted = 0;
  let keptBytes = 0;
  let version = 0;

  const clear = () => {
    order.clear();
    chunks.clear();
    seq.fill(0, 0, untouched);
    free = 0;
    untouched = 0;
    waiting = 0;
    waitingBytes = 0;
    lastReportedSeq = arrived;
    autoMergedCount = 0;
    added = 0;
    evicted = 0;
    keptBytes = 0;
    version += 1;
  };
  const add = (line: LogLine) => {
    const text = line.text.length > chunkBytes ? line.text.subarray(0, chunkBytes) : line.text;
    const slot = free > 0 ? readColumnValue(freeSlots, --free) : untouched++;
    ms[slot] = line.at.ms;
    ns[slot] = line.at.ns;
    entryMs[slot] = line.entry.ms;
    entryNs[slot] = line.entry.ns;
    source[slot] = line.source;
    kind[slot] = lineKinds.indexOf(line.kind);
    continues[slot] = line.entry === line.at ? 0 : 1;
    cut[slot] = line.cut + line.text.length - text.length;
    level[slot] = 0;
    chunks.put(slot, text);
    arrived += 1;
    seq[slot] = arrived;
    pending[waiting] = slot;
    waiting += 1;
    waitingBytes += text.length;
    if (waiting === batch.lines || waitingBytes >= batch.bytes) autoMergedCount += mergePending().length;
  };

  /** Evicts the oldest lines until the bounds are met, and returns how many of them were pending. Call it before merging. */
  const evict = (): number => {
    let old = 0;
    let fresh = 0;
    let kept = order.size + waiting;
    let bytes = keptBytes + waitingBytes;
    const isFresh = () =>
      fresh < waiting && (old === order.size || before(readColumnValue(pending, fresh), order.slotAt(old)));
    while (kept > bounds.lines || bytes > bounds.bytes) {
      const slot = isFresh() ? readColumnValue(pending, fresh++) : order.slotAt(old++);
      levels.dropped(slot);
      kept -= 1;
      bytes -= readColumnValue(length, slot);
      chunks.free(slot);
      seq[slot] = 0;
      freeSlots[free++] = slot;
    }
    if (kept === 0) levels.oldest(null);
    else levels.oldest(isFresh() ? readColumnValue(pending, fresh) : order.slotAt(old));
    order.drop(old);
    evicted += old + fresh;
    keptBytes = bytes;
    return fresh;
  };
  /** Merges the pending lines into the sort order and returns the slots that were kept. The array is valid until the next `add`. */
  const mergePending = (): Int32Array => {
    sortRuns(pending, waiting);
    const kept = pending.subarray(evict(), waiting);
    order.merge(kept);
    added += waiting;
    version += 1;
    waiting = 0;
    waitingBytes = 0;
    return kept;
  };
  const settle = (): Int32Array => {
    const last = waiting > 0 ? mergePending() : noSlots;
    const since = lastReportedSeq;
    lastReportedSeq = arrived;
    if (autoMergedCount === 0) return last.length === 0 ? noSlots : last.slice();
    autoMergedCount = 0;
    const all = new Int32Array(order.size);
    let count = 0;
    for (let position = 0; position < order.size; position += 1) {
      const slot = order.slotAt(position);
      if (readColumnValue(seq, slot) > since) all[count++] = slot;
    }
    return all.slice(0, count);
  };
  const contains = (line: LogLineId) => line.seq > 0 && seq[line.slot] === line.seq;

  return {
    bounds,
    add,
    settle,
    get size() {
      return order.size;
    },
    slotAt: order.slotAt,
    positionOf: (line) => (contains(line) ? order.search((slot) => before(slot, line.slot)) : null),
    positionAt: (moment) => order.search((slot) => readColumnValue(entryMs, slot) < moment),
    idOf: (slot) => ({ slot, seq: readColumnValue(seq, slot) }),
    contains,
    ms: (slot) => readColumnValue(ms, slot),
    ns: (slot) => readColumnValue(ns, slot),
    source: (slot) => readColumnValue(source, slot),
    kind: (slot) => lineKinds[readColumnValue(kind, slot)] ?? 'out',
    cut: (slot) => readColumnValue(cut, slot),
    continues: (slot) => readColumnValue(continues, slot) === 1,
    level: levels.of,
    bytes: chunks.bytes,
    text: chunks.text,
    get counts() {
      return { added, lost: evicted, keptBytes };
    },
    get version() {
      return version;
    },
    clear,
    shared: { chunk: columns.chunk, offset: columns.offset, length, seq, chunks: chunks.all },
  };
}
