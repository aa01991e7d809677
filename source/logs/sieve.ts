/** Keeps track of which buffered entries pass a test, such as the mutes, without delaying a key. */
import type { EntryTest } from './entry/selectors.ts';
import { createSlotQueue } from './finder/finder-queue.ts';
import { readBufferedEntry } from './read-buffered.ts';
import type { LogBuffer, LogSieve } from './types.ts';

const sliceMs = 8;
const entriesPerClockCheck = 32;
/** This many lines on each side of the cursor are tested first. */
const nearbyLines = 500;

type Options = {
  readonly mask: (line: string) => string;
  readonly after: (ms: number, run: () => void) => () => void;
  /** Called when entries have been tested between two frames. */
  readonly onProgress: () => void;
};

export function createLogSieve<Criterion>(
  buffer: LogBuffer,
  createTest: (criterion: Criterion) => EntryTest,
  { mask, after, onProgress }: Options,
): LogSieve<Criterion> {
  const { revision } = buffer.shared;
  /** By slot: the revision of the entry that was tested, negated if it failed. Its pages cost nothing until a test is set. */
  const results = new Float64Array(revision.length);
  const queue = createSlotQueue();
  const batch = new Int32Array(entriesPerClockCheck);
  let current: { readonly criterion: Criterion; readonly test: EntryTest; readonly needles: readonly Buffer[] } | null =
    null;
  let cancelSlice: (() => void) | null = null;

  const needsTest = (slot: number): boolean => revision[slot] !== 0 && Math.abs(results[slot] ?? 0) !== revision[slot];
  const passes = (slot: number): boolean =>
    current !== null && revision[slot] !== 0 && results[slot] === revision[slot];

  function testEntry(head: number, { test, needles }: NonNullable<typeof current>): boolean {
    const slots = buffer.entrySlots(head);
    if (!slots.some((slot) => needles.some((needle) => buffer.bytes(slot).includes(needle)))) return false;
    return test.passes({
      source: buffer.source(head),
      text: () => slots.map(buffer.text).join('\n'),
      read: () => readBufferedEntry(buffer, head, mask),
    });
  }

  function runSlice(): void {
    const until = performance.now() + sliceMs;
    while (current !== null && queue.length > 0 && performance.now() < until) {
      for (const head of queue.take(batch, needsTest))
        results[head] = (testEntry(head, current) ? 1 : -1) * (revision[head] ?? 0);
    }
    if (queue.length === 0 || cancelSlice !== null) return;

    cancelSlice = after(0, () => {
      cancelSlice = null;
      runSlice();
      onProgress();
    });
  }

  function queuePositions(from: number, to: number): void {
    const start = Math.max(0, from);
    const slots = new Int32Array(Math.min(buffer.size, to) - start);
    for (let index = 0; index < slots.length; index += 1) slots[index] = buffer.slotAt(start + index);
    queue.push(slots);
  }

  return {
    set(criterion, near = null) {
      if (current !== null) results.fill(0);
      current = null;
      queue.clear();
      cancelSlice?.();
      cancelSlice = null;
      if (criterion === null) return;

      const test = createTest(criterion);
      current = { criterion, test, needles: test.needles.map((needle) => Buffer.from(needle)) };
      queuePositions(0, buffer.size);
      const position = near === null ? null : buffer.positionOf(near);
      if (position !== null) {
        queuePositions(position - nearbyLines, position + nearbyLines);
        queuePositions(position, position + 1);
      }
      runSlice();
    },
    test(heads) {
      if (current === null) return;
      queue.push(heads);
      // If lines arrive faster than they can be tested, most queued ones are already evicted.
      if (queue.length > 2 * revision.length) {
        queue.clear();
        queuePositions(0, buffer.size);
      }
      runSlice();
    },
    get criterion() {
      return current?.criterion ?? null;
    },
    passes,
    count() {
      let count = 0;
      if (current !== null) for (let slot = 0; slot < results.length; slot += 1) if (passes(slot)) count += 1;
      return count;
    },
    get isComplete() {
      return queue.length === 0;
    },
  };
}
