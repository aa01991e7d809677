/** Reads an entry from the log buffer, at a bounded cost. */
import { formatBytes, plural } from '../base/format.ts';
import { type LogEntry, readLogEntry } from './entry/entry.ts';
import type { LogBuffer } from './types.ts';

/** Both ends of a long trace matter, so this much is read of each. */
const maxEnd = { lines: 1_000, bytes: 100_000 };

/** Returns the masked lines of the entry that begins at the slot `head`. A notice stands for what is left out. */
function readBufferedLines(buffer: LogBuffer, head: number, mask: (line: string) => string): readonly string[] {
  const { start, end, skipped } = splitEnds(buffer, head);
  const read = (slot: number): string => mask(buffer.text(slot));
  const notice = skipped > 0 ? [`… ${plural(skipped, 'line')} left out; saving the log keeps them`] : [];
  return [...start.map(read), ...notice, ...end.map(read)];
}

function splitEnds(buffer: LogBuffer, head: number) {
  const slots = buffer.entrySlots(head);
  const start = takeEnd(buffer, slots);
  const end = takeEnd(buffer, slots.slice(start.length).reverse()).reverse();
  return { start, end, skipped: slots.length - start.length - end.length };
}

function takeEnd(buffer: LogBuffer, slots: readonly number[]): number[] {
  let bytes = 0;
  const count = slots.findIndex((slot, index) => {
    bytes += buffer.shared.length[slot] ?? 0;
    return index > 0 && (index === maxEnd.lines || bytes > maxEnd.bytes);
  });
  return slots.slice(0, count < 0 ? undefined : count);
}

export const readBufferedEntry = (buffer: LogBuffer, head: number, mask: (line: string) => string): LogEntry => ({
  ...readLogEntry(readBufferedLines(buffer, head, mask)),
  level: buffer.level(head),
});

/** Counts the entry's lines that its notice stands for, apart from the notice itself. */
export function countSkippedLines(buffer: LogBuffer, head: number): number {
  return Math.max(0, splitEnds(buffer, head).skipped - 1);
}

/** Says how much was dropped from the entry's overlong lines when they were stored; null if nothing was. */
export function describeCutBytes(buffer: LogBuffer, head: number): string | null {
  const bytes = buffer.entrySlots(head).reduce((sum, slot) => sum + buffer.cut(slot), 0);
  return bytes === 0 ? null : `… ${formatBytes(bytes)} left out, because a line is too long`;
}
