import type { LogTimestamp } from '../types.ts';

/** Tracks how much of a container's log has been delivered, so that resuming neither duplicates nor misses lines. */
export type LogBookmark = {
  /** The timestamp to resume from. null: repeat the range of the first read. */
  readonly since: LogTimestamp | null;
  /** True if no line has been delivered yet. */
  readonly isFresh: boolean;
  /** The newest timestamp delivered. */
  readonly newest: LogTimestamp | null;
  /** Call before reading the log again from `since`. */
  rewind(): void;
  /**
   * Returns whether the line is new, and if so records it as delivered. Pass the line's `hash` if the last lines of a
   * stream may have gaps: those lines are then recognised by their hash instead of by their position.
   */
  take(at: LogTimestamp, hash?: number): boolean;
};

/** Reading resumes at least this far back, because stdout and stderr lines can be slightly out of timestamp order. */
const overlapMs = 1000;

/** How many of the last delivered lines are remembered by hash, at least. */
const minHashes = 1024;

/** A point from which reading can resume. `count` is the number of lines delivered at or after it. */
type Mark = { readonly at: LogTimestamp; count: number };

/**
 * The engine returns the lines at or after a given timestamp, always in the same order. The bookmark therefore counts
 * the lines delivered since a mark, and skips that many when the log is read again from that mark. This also works when
 * lines share a timestamp, or when stderr lines arrive after newer stdout lines.
 *
 * A mark is set only on a line newer than all previous lines, so its count starts at zero. Reading resumes from the
 * second-to-last mark, which is at least `overlapMs` older than the last.
 *
 * Until there are two marks, the whole log is read again. If the first read asked for only the last `tail` lines, that
 * would return too much, so reading then resumes from the first mark.
 */
export function createLogBookmark(tail = Number.POSITIVE_INFINITY): LogBookmark {
  let newest: LogTimestamp | null = null;
  let previousMark: Mark | null = null;
  let lastMark: Mark | null = null;
  /** Number of lines delivered while there is at most one mark. */
  let countFromStart = 0;
  /** After a `rewind`, this many delivered lines are still expected again. None is newer than `skipUntil`. */
  let toSkip = 0;
  let skipUntil: LogTimestamp | null = null;
  /** The hashes of the last delivered lines, if the caller passes them. */
  let hashes: number[] = [];
  /** The hashes of the last lines that remain to be skipped. */
  let hashesToSkip: number[] = [];

  const resumeMark = (): Mark | null => previousMark ?? (tail === Number.POSITIVE_INFINITY ? null : lastMark);

  /** Whether the line was delivered before the last `rewind`. If so, it counts as skipped. */
  function skipIfDelivered(at: LogTimestamp, hash: number | undefined): boolean {
    // This line is newer than any delivered, so stop skipping. The engine must have discarded some of the counted lines.
    if (skipUntil !== null && isEarlierTimestamp(skipUntil, at)) {
      toSkip = 0;
      return false;
    }

    // Only the last lines have remembered hashes, so earlier ones are skipped by count. Among the last ones, an unknown
    // hash is a line that the previous stream left out.
    const isDelivered = hash === undefined || toSkip > hashesToSkip.length || removeIfPresent(hashesToSkip, hash);
    if (isDelivered) toSkip--;
    return isDelivered;
  }

  function advanceTo(at: LogTimestamp): void {
    newest = at;
    if (lastMark === null || at.ms - lastMark.at.ms >= overlapMs) {
      previousMark = lastMark;
      lastMark = { at, count: 0 };
    }
  }

  /** Counts a delivered line for each point from which a new read would return it. */
  function countLine(at: LogTimestamp): void {
    if (previousMark === null) countFromStart++;
    if (lastMark !== null && !isEarlierTimestamp(at, lastMark.at)) {
      lastMark.count++;
      if (previousMark !== null) previousMark.count++;
    } else if (previousMark !== null && !isEarlierTimestamp(at, previousMark.at)) previousMark.count++;
  }

  return {
    get since() {
      return resumeMark()?.at ?? null;
    },
    get isFresh() {
      return newest === null;
    },
    get newest() {
      return newest;
    },
    rewind() {
      toSkip = resumeMark()?.count ?? countFromStart;
      skipUntil = newest;
      hashesToSkip = hashes.slice(Math.max(0, hashes.length - toSkip));
    },
    take(at, hash) {
      if (toSkip > 0 && skipIfDelivered(at, hash)) return false;

      if (hash !== undefined) {
        hashes.push(hash);
        if (hashes.length > 2 * minHashes) hashes = hashes.slice(-minHashes);
      }
      if (newest === null || isEarlierTimestamp(newest, at)) advanceTo(at);
      countLine(at);
      return true;
    },
  };
}

function removeIfPresent(list: number[], value: number): boolean {
  const index = list.indexOf(value);
  if (index >= 0) list.splice(index, 1);
  return index >= 0;
}

export function isEarlierTimestamp(a: LogTimestamp, b: LogTimestamp): boolean {
  return a.ms === b.ms ? a.ns < b.ns : a.ms < b.ms;
}
