import { readColumnValue, type SlotComparator } from './buffer-columns.ts';

/** The buffer's slots, sorted by the order of their lines. */
export type SortedSlots = {
  readonly size: number;
  slotAt(position: number): number;
  /** Binary search: returns the first position for which `left` is false. It must be false for all later positions too. */
  search(left: (slot: number) => boolean): number;
  /** Removes the `count` oldest slots. */
  drop(count: number): void;
  /** Merges in sorted slots. The cost is linear in their number plus the number of existing slots that must shift. */
  merge(sorted: Int32Array): void;
  clear(): void;
};

/** Keeps the slots in a window that slides through an array of twice the capacity and moves back when it hits the end. */
export function createSortedSlots(capacity: number, before: SlotComparator): SortedSlots {
  const slots = new Int32Array(Math.max(2 * capacity, 1024));
  let start = 0;
  let end = 0;
  return {
    get size() {
      return end - start;
    },
    slotAt: (position) => readColumnValue(slots, start + position),
    search(left) {
      let low = start;
      let high = end;
      while (low < high) {
        const middle = (low + high) >>> 1;
        if (left(readColumnValue(slots, middle))) low = middle + 1;
        else high = middle;
      }
      return low - start;
    },
    drop(count) {
      start += count;
    },
    merge(sorted) {
      if (end + sorted.length > slots.length) {
        slots.copyWithin(0, start, end);
        end -= start;
        start = 0;
      }
      let kept = end - 1;
      let added = sorted.length - 1;
      let target = end + added;
      end += sorted.length;
      while (added >= 0) {
        const slot = readColumnValue(sorted, added);
        while (kept >= start && before(slot, readColumnValue(slots, kept)))
          slots[target--] = readColumnValue(slots, kept--);
        slots[target--] = slot;
        added -= 1;
      }
    },
    clear() {
      start = 0;
      end = 0;
    },
  };
}
