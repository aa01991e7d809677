/** Folds a service's repeated log lines into one, so that a heartbeat does not push all other lines out of the pane. */

import type { LogFeed, RecentLine } from '../../evidence/services/types.ts';

/** The last of `count` equal lines that a service has logged in a row. */
export type FoldedLine = {
  readonly line: RecentLine;
  readonly count: number;
  /** True if earlier lines were not read, so that the real count may be higher. */
  readonly isLowerBound: boolean;
};

/** How far back a service's repeats are counted. This bounds the work of a frame. */
const maxCountedLines = 100;

/** A log seldom changes between two frames, so the folds of its counted lines are kept, by the last of them. */
const foldsByLastLine = new WeakMap<RecentLine, readonly FoldedLine[]>();

/** An entry without a level may report anything. */
const isRoutine = ({ line: { level } }: FoldedLine): boolean => level === 'info' || level === 'debug';

/**
 * Returns the last `count` folded lines of these containers up to a time, oldest first. Of the `quiet` containers, the
 * routine lines are left out.
 */
export function readFoldedLines(
  feed: Pick<LogFeed, 'read'>,
  containers: readonly string[],
  count: number,
  until: number,
  quiet: readonly string[] = [],
): readonly FoldedLine[] {
  const read = (container: string, limit: number) => feed.read(container, limit, until).lines;

  function foldAllCounted(container: string): readonly FoldedLine[] {
    const limit = Math.max(maxCountedLines, count);
    const [last] = read(container, 1);
    const kept = last && limit === maxCountedLines && foldsByLastLine.get(last);
    if (kept) return kept;

    const lines = read(container, limit);
    const folded = foldRepeats(lines, lines.length === limit);
    // A shorter log may yet get its older lines.
    if (last && lines.length === maxCountedLines) foldsByLastLine.set(last, folded);
    return folded;
  }

  function foldLog(container: string): readonly FoldedLine[] {
    // One more line shows whether the first one is a repeat.
    const folded = foldRepeats(read(container, count + 1), false);
    return folded.every((entry) => entry.count === 1) ? folded : foldAllCounted(container);
  }

  // Each log that has a line takes at least one row, so only the most recent logs can be shown.
  return containers
    .filter((container) => !quiet.includes(container))
    .map((container) => ({ container, lastAt: read(container, 1)[0]?.at ?? 0 }))
    .sort((a, b) => a.lastAt - b.lastAt)
    .slice(-count)
    .flatMap(({ container }) => foldLog(container))
    .concat(quiet.flatMap(foldAllCounted).filter((entry) => !isRoutine(entry)))
    .sort((a, b) => a.line.at - b.line.at)
    .slice(-count);
}

function foldRepeats(lines: readonly RecentLine[], isCutOff: boolean): readonly FoldedLine[] {
  const folded: FoldedLine[] = [];
  for (const line of lines) {
    const previous = folded.at(-1);
    if (previous?.line.text === line.text && previous.line.level === line.level)
      folded[folded.length - 1] = { ...previous, line, count: previous.count + 1 };
    else folded.push({ line, count: 1, isLowerBound: isCutOff && previous === undefined });
  }
  return folded;
}
