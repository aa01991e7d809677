import type { SharedLogMemory } from './types.ts';

/**
 * Per-line metadata of the log buffer, with one typed array (a column) for each field of `LogLine`. A slot is a line's
 * index in all of these arrays. `ms` and `ns` hold the line's timestamp. `entryMs` and `entryNs` hold that of the first
 * line of its multi-line entry, so that a stack trace stays together when lines are sorted.
 */
export type LogColumns = Omit<SharedLogMemory, 'chunks'> & {
  readonly ms: Float64Array;
  readonly ns: Int32Array;
  readonly entryMs: Float64Array;
  readonly entryNs: Int32Array;
  readonly source: Int32Array;
  /** Index into `lineKinds`. */
  readonly kind: Uint8Array;
  /** The slot of the first line of the line's entry. */
  readonly head: Int32Array;
  /** The number of bytes that were truncated from the end of the line. */
  readonly cut: Float64Array;
  /** The cached level of an entry, at its first line. 0: not computed yet; 1: no level; 2 or more: index into `logLevels`, plus 2. */
  readonly level: Uint8Array;
};

/** Whether the line in slot `a` sorts before the line in slot `b`. There are no ties, because `seq` is unique. */
export type SlotComparator = (a: number, b: number) => boolean;

/** Allocates the columns. Pages that are never written use no physical memory. */
export function createLogColumns(slots: number): LogColumns {
  const shared = () => new Int32Array(new SharedArrayBuffer(slots * Int32Array.BYTES_PER_ELEMENT));
  return {
    ms: new Float64Array(slots),
    ns: new Int32Array(slots),
    entryMs: new Float64Array(slots),
    entryNs: new Int32Array(slots),
    source: new Int32Array(slots),
    kind: new Uint8Array(slots),
    head: new Int32Array(slots),
    cut: new Float64Array(slots),
    level: new Uint8Array(slots),
    chunk: shared(),
    offset: shared(),
    length: shared(),
    next: shared(),
    revision: new Float64Array(slots),
    seq: new Float64Array(new SharedArrayBuffer(slots * Float64Array.BYTES_PER_ELEMENT)),
  };
}

/** Orders lines by their entry's timestamp, then by source, then by arrival. */
export function createSlotComparator({ entryMs, entryNs, source, seq }: LogColumns): SlotComparator {
  return (a, b) => {
    const byMs = readColumnValue(entryMs, a) - readColumnValue(entryMs, b);
    if (byMs !== 0) return byMs < 0;
    const byNs = readColumnValue(entryNs, a) - readColumnValue(entryNs, b);
    if (byNs !== 0) return byNs < 0;
    const bySource = readColumnValue(source, a) - readColumnValue(source, b);
    return bySource !== 0 ? bySource < 0 : readColumnValue(seq, a) < readColumnValue(seq, b);
  };
}

/** Reads an element whose index is known to be in range. */
export function readColumnValue(column: Float64Array | Int32Array | Uint8Array, index: number): number {
  return column[index] as number;
}
