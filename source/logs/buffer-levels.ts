import { type LogColumns, readColumnValue, type SlotComparator } from './buffer-columns.ts';
import type { SortedSlots } from './order.ts';
import { type LogLevel, logLevels } from './types.ts';

// The codes in the `level` column.
const notComputed = 0;
const noLevel = 1;
const firstLevelCode = 2;

/**
 * Log levels of the buffered lines, each computed on first use. A slot is a line's index in the buffer's columns. An
 * entry is a message of one or more lines, such as a stack trace, of which only the first states the level.
 */
export type LogLevelCache = {
  levelOf(slot: number): LogLevel | null;
  /** Call for each evicted line, oldest first. */
  onEvicted(slot: number): void;
  /** Call when eviction is finished, with the oldest remaining line, or null if none remains. */
  onEvictionEnd(slot: number | null): void;
};

/** Creates the cache. `parseOwnLevel` parses the level from a line's text; a continuation line inherits its entry's level. */
export function createLogLevelCache(
  { level, continues, entryMs, entryNs, source }: LogColumns,
  order: SortedSlots,
  isBefore: SlotComparator,
  parseOwnLevel: (slot: number) => LogLevel | null,
): LogLevelCache {
  /** The slot that was evicted last; -1 between evictions. */
  let lastEvicted = -1;
  /** The first slot of `lastEvicted`'s entry that the current eviction removed. */
  let evictedEntryStart = -1;

  const isContinuation = (slot: number) => readColumnValue(continues, slot) === 1;
  const isSameEntry = (a: number, b: number) =>
    readColumnValue(entryMs, a) === readColumnValue(entryMs, b) &&
    readColumnValue(entryNs, a) === readColumnValue(entryNs, b) &&
    readColumnValue(source, a) === readColumnValue(source, b);

  /** Returns the level code of an entry's oldest buffered line. A continuation line whose start was evicted has no level. */
  const resolveFirstLineCode = (slot: number) => {
    const cached = readColumnValue(level, slot);
    if (cached !== notComputed) return cached;
    const parsed = isContinuation(slot) ? null : parseOwnLevel(slot);
    const code = parsed === null ? noLevel : logLevels.indexOf(parsed) + firstLevelCode;
    level[slot] = code;
    return code;
  };

  /** Caches the entry's level on all its lines up to this one, so that a long stack trace is traversed only once. */
  const resolveCode = (slot: number) => {
    let code = readColumnValue(level, slot);
    if (code !== notComputed || !isContinuation(slot)) return resolveFirstLineCode(slot);

    // Walk back through the entry to a line whose level is known, or to its first line.
    const position = order.search((other) => isBefore(other, slot));
    let walked = position;
    while (code === notComputed) {
      const previous = walked > 0 ? order.slotAt(walked - 1) : -1;
      if (previous === -1 || !isSameEntry(previous, slot)) break;
      walked -= 1;
      code = isContinuation(previous) ? readColumnValue(level, previous) : resolveFirstLineCode(previous);
    }
    if (code === notComputed) code = noLevel;
    for (; walked <= position; walked += 1) level[order.slotAt(walked)] = code;
    return code;
  };

  return {
    levelOf: (slot) => logLevels[resolveCode(slot) - firstLevelCode] ?? null,
    onEvicted(slot) {
      if (lastEvicted === -1 || !isContinuation(slot) || !isSameEntry(lastEvicted, slot)) evictedEntryStart = slot;
      lastEvicted = slot;
    },
    onEvictionEnd(slot) {
      // If the eviction cut an entry in two, pass its level on now, while the evicted text can still be read.
      if (slot !== null && isContinuation(slot) && lastEvicted !== -1 && isSameEntry(lastEvicted, slot))
        level[slot] = resolveFirstLineCode(evictedEntryStart);
      lastEvicted = -1;
    },
  };
}
