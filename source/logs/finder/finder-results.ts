import { lineMatchCodes } from './finder-jobs.ts';

/** Search results by slot. A result is valid only for the line that occupied the slot when it was sent to the worker. */
export type SlotMatchResults = {
  isHit(slot: number): boolean;
  /** Whether the slot holds a line that has not been tested yet. */
  needsTest(slot: number): boolean;
  /** Records which lines occupy these slots as they are sent to the worker. */
  recordSent(slots: Int32Array): void;
  /** Stores the first `count` results. Returns the slots to retry: those not reached and those whose text was being moved. */
  store(slots: Int32Array, results: Uint8Array, count: number): Int32Array;
  /** Counts only lines that are still in the buffer. */
  count(): { readonly hits: number; readonly tested: number };
  clear(): void;
};

/** `seq` is the buffer's column `revision`. It changes when an entry grows or is evicted, which invalidates its result. */
export function createSlotMatchResults(seq: Float64Array, maxSlotsPerJob: number): SlotMatchResults {
  const resultBySlot = new Uint8Array(seq.length);
  /** By slot: the sequence number of the line that the result is for. */
  const testedSeq = new Float64Array(seq.length);
  /** By index in the current job: the sequence number of the line that was sent. */
  const sentSeq = new Float64Array(maxSlotsPerJob);
  const isTested = (slot: number) => resultBySlot[slot] !== lineMatchCodes.none && testedSeq[slot] === seq[slot];

  return {
    isHit: (slot) => resultBySlot[slot] === lineMatchCodes.hit && testedSeq[slot] === seq[slot],
    needsTest: (slot) => seq[slot] !== 0 && !isTested(slot),
    recordSent(slots) {
      for (let index = 0; index < slots.length; index++) sentSeq[index] = seq[slots[index] as number] as number;
    },
    store(slots, results, count) {
      const moved: number[] = [];
      for (let index = 0; index < count; index++) {
        const slot = slots[index] as number;
        const result = results[index] as number;
        if (result === lineMatchCodes.none) moved.push(slot);
        else if (seq[slot] === sentSeq[index]) {
          resultBySlot[slot] = result;
          testedSeq[slot] = seq[slot] as number;
        }
      }
      return Int32Array.from([...moved, ...slots.subarray(count)]);
    },
    count() {
      let hits = 0;
      let tested = 0;
      for (let slot = 0; slot < resultBySlot.length; slot++) {
        if (!isTested(slot)) continue;
        tested++;
        if (resultBySlot[slot] === lineMatchCodes.hit) hits++;
      }
      return { hits, tested };
    },
    clear: () => void resultBySlot.fill(lineMatchCodes.none),
  };
}
