import { readColumnValue, type SlotComparator } from './buffer-columns.ts';

/** Sorts the first `count` slots in place. */
export type SlotSorter = (slots: Int32Array, count: number) => void;

/**
 * Creates a natural merge sort. The lines of each source are mostly in order already, so merging these runs takes only
 * a few comparisons per slot. This is faster than `sort` with a comparator, which does not exploit the runs.
 */
export function createSlotSorter(capacity: number, before: SlotComparator): SlotSorter {
  const spare = new Int32Array(capacity);
  /** The end index of each run. A run starts where the previous one ends. */
  const ends = new Int32Array(capacity);

  const findRuns = (slots: Int32Array, count: number) => {
    let runs = 0;
    for (let index = 1; index < count; index += 1)
      if (before(readColumnValue(slots, index), readColumnValue(slots, index - 1))) ends[runs++] = index;
    ends[runs++] = count;
    return runs;
  };
  const merge = (from: Int32Array, to: Int32Array, start: number, middle: number, end: number) => {
    let left = start;
    let right = middle;
    for (let target = start; target < end; target += 1) {
      const takeLeft =
        left < middle && (right === end || !before(readColumnValue(from, right), readColumnValue(from, left)));
      to[target] = takeLeft ? readColumnValue(from, left++) : readColumnValue(from, right++);
    }
  };

  return (slots, count) => {
    if (count === 0) return;
    let runs = findRuns(slots, count);
    let from = slots;
    let to: Int32Array = spare;
    while (runs > 1) {
      let start = 0;
      let merged = 0;
      for (let run = 0; run < runs; run += 2) {
        const middle = readColumnValue(ends, run);
        const end = run + 1 < runs ? readColumnValue(ends, run + 1) : middle;
        merge(from, to, start, middle, end);
        ends[merged++] = end;
        start = end;
      }
      runs = merged;
      [from, to] = [to, from];
    }
    if (from !== slots) slots.set(from.subarray(0, count));
  };
}
