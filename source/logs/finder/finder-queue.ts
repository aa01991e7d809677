/** The lines that wait to be searched, as slots (indexes in the log buffer). The newest lines are taken first. */
export type SlotQueue = {
  /** Adds slots, given oldest first. They must be newer than the slots already queued. */
  push(slots: Int32Array): void;
  /** Fills `into`, newest first, and discards slots that fail `isWanted`. Returns the filled part. */
  take<Slots extends Int32Array>(into: Slots, isWanted: (slot: number) => boolean): Slots;
  /** Requeues slots from the last `take`, given in the order it returned them. */
  putBack(slots: Int32Array): void;
  clear(): void;
  readonly length: number;
};

export function createSlotQueue(): SlotQueue {
  /** The arrays that were pushed, oldest first. They are not joined, so that a push copies nothing. */
  const parts: Int32Array[] = [];
  /** The length of `parts` after the last `take`. `putBack` inserts at this index, so that newer slots are taken first. */
  let putBackIndex = 0;
  let length = 0;

  return {
    push(slots) {
      if (slots.length === 0) return;
      parts.push(slots);
      length += slots.length;
    },
    take(into, isWanted) {
      let count = 0;
      while (count < into.length) {
        const part = parts.pop();
        if (part === undefined) break;

        let end = part.length;
        while (end > 0 && count < into.length) {
          const slot = part[--end] as number;
          if (isWanted(slot)) into[count++] = slot;
        }

        length -= part.length - end;
        if (end > 0) parts.push(part.subarray(0, end));
      }

      putBackIndex = parts.length;
      return into.subarray(0, count) as typeof into;
    },
    putBack(slots) {
      if (slots.length === 0) return;
      parts.splice(putBackIndex, 0, slots.toReversed());
      length += slots.length;
    },
    clear() {
      parts.length = 0;
      putBackIndex = 0;
      length = 0;
    },
    get length() {
      return length;
    },
  };
}
