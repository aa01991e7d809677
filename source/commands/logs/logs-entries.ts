import { levelLineCount, readEntryLevel } from '../../logs/entry/entry.ts';
import { compareTimestamps, isContinuation, type QueuedLogLine } from '../../logs/merge.ts';
import type { LogLevel } from '../../logs/types.ts';

/** The lines of one entry. If its later lines arrive after the first were printed, they form a fragment. */
export type QueuedEntry = {
  readonly lines: [QueuedLogLine, ...QueuedLogLine[]];
  readonly isFragment: boolean;
  /** Null until `createLevelReader` has read it. */
  level: LogLevel | null;
};

export const decodeLogLine = ({ chunk, start, end }: QueuedLogLine): string => chunk.toString('utf8', start, end);

export const identifyStream = ({ lines: [{ source, kind }] }: QueuedEntry): string => `${source}${kind}`;

/** Adds the next line of the merged log to the entries. */
export function appendLine(entries: QueuedEntry[], line: QueuedLogLine): void {
  const continues = isContinuation(line);
  // The other stream may have an entry with the same time.
  const isOpen = ({ lines: [first] }: QueuedEntry): boolean =>
    first.source === line.source && first.kind === line.kind && compareTimestamps(first.entry, line.entry) === 0;
  const open = continues ? entries.slice(-4).findLast(isOpen) : undefined;
  if (open === undefined) entries.push({ lines: [line], isFragment: continues, level: null });
  else open.lines.push(line);
}

/** Returns a function that sets the level of each entry, in order. A fragment has the level of its entry. */
export function createLevelReader(): (entry: QueuedEntry) => void {
  const lastLevels = new Map<string, LogLevel | null>();
  const decodeStart = ({ chunk, start, end }: QueuedLogLine) =>
    chunk.toString('latin1', start, Math.min(end, start + levelScanBytes));

  return (entry) => {
    const stream = identifyStream(entry);
    if (entry.isFragment && lastLevels.has(stream)) entry.level = lastLevels.get(stream) ?? null;
    else if (entry.lines[0].kind !== 'note')
      entry.level = readEntryLevel(entry.lines.slice(0, levelLineCount).map(decodeStart));
    lastLevels.set(stream, entry.level);
  };
}

/** How far into a line a level can appear (see levels.ts). */
const levelScanBytes = 4_096;
