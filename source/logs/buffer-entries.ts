import { type LogColumns, readColumnValue } from './buffer-columns.ts';
import { levelLineCount, readEntryLevel } from './entry/entry.ts';
import { type LogLevel, type LogLine, logLevels } from './types.ts';

// The codes in the `level` column.
const notComputed = 0;
const noLevel = 1;
const firstLevelCode = 2;

/**
 * Links the buffered lines of each entry. A slot is a line's index in the buffer's columns, and an entry is known by
 * the slot of its first line, its head.
 */
export type BufferedEntries = {
  /** Call for each new line, once its other columns are set. */
  link(slot: number, line: LogLine): void;
  /** Returns the slots of the first `count` lines of the entry. */
  listSlots(head: number, count?: number): number[];
  /** Returns the level of the entry, which is computed on first use. */
  levelOf(head: number): LogLevel | null;
  /** Makes a line the head of its entry, whose earlier lines were evicted. Call it before their slots are reused. */
  promote(oldest: number): void;
};

export function createBufferedEntries(columns: LogColumns, readText: (slot: number) => string): BufferedEntries {
  const { head, next, revision, level, seq, entryMs, entryNs, source, kind } = columns;
  /** The slot of each stream's last line, at three times its source plus its kind. */
  const lastSlots: number[] = [];

  function listSlots(first: number, count = Infinity): number[] {
    const slots: number[] = [];
    for (let slot = first; slot >= 0 && slots.length < count; slot = readColumnValue(next, slot)) slots.push(slot);
    return slots;
  }

  function computeLevelCode(first: number): number {
    if (level[first] === notComputed) {
      const parsed = readEntryLevel(listSlots(first, levelLineCount).map(readText));
      level[first] = parsed === null ? noLevel : logLevels.indexOf(parsed) + firstLevelCode;
    }
    return readColumnValue(level, first);
  }

  /** The stream's last line may have been evicted, and its slot reused. */
  const isEndOfEntry = (last: number, slot: number): boolean =>
    last !== slot &&
    seq[last] !== 0 &&
    next[last] === -1 &&
    source[last] === source[slot] &&
    kind[last] === kind[slot] &&
    entryMs[last] === entryMs[slot] &&
    entryNs[last] === entryNs[slot];

  return {
    link(slot, line) {
      const stream = 3 * (line.source + 1) + readColumnValue(kind, slot);
      const last = lastSlots[stream] ?? slot;
      lastSlots[stream] = slot;
      // `entry` is the time of the entry's first line. On that line, it is the same object as `at`.
      const first = line.entry !== line.at && isEndOfEntry(last, slot) ? readColumnValue(head, last) : slot;
      head[slot] = first;
      next[slot] = -1;
      level[slot] = notComputed;
      revision[first] = readColumnValue(seq, slot);
      if (first === slot) return;

      next[last] = slot;
      // The new line may be a stack frame.
      if (level[first] === noLevel) level[first] = notComputed;
    },
    listSlots,
    levelOf: (first) => logLevels[computeLevelCode(first) - firstLevelCode] ?? null,
    promote(oldest) {
      level[oldest] = computeLevelCode(readColumnValue(head, oldest));
      for (const slot of listSlots(oldest)) {
        head[slot] = oldest;
        revision[oldest] = readColumnValue(seq, slot);
      }
    },
  };
}
