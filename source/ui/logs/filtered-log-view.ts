import { isErrorLevel } from '../../logs/entry/levels.ts';
import type { LogBuffer, LogLevel, LogLineId } from '../../logs/types.ts';
import type { LogLayout } from './log-types.ts';

/** Determines which lines of a buffer are shown. */
export type LogFilter = {
  /** The sources to show, or null for all. */
  readonly sources: ReadonlySet<number> | null;
  /** The levels to show, or null for all. */
  readonly levels: readonly LogLevel[] | null;
  /** Tests whether an entry is shown, apart from its service and its level. */
  readonly includes?: ((head: number) => boolean) | undefined;
  /** Shows every line of an entry, and not only its first. */
  readonly isUnfolded?: boolean;
  /** Tests whether an entry, given by its first line, matches the search. Null if there is no search. */
  readonly matches: ((slot: number) => boolean) | null;
  /** The number of lines to show around each match, or null to show all lines whether or not they match. */
  readonly context: number | null;
  /** Tests whether the entry at a position is counted in a later, equal one. Such entries are still saved. */
  readonly isRepeated?: (position: number) => boolean;
};

/** Returns the next position that passes the filter, in the walk's direction, or -1 at the end. */
export type PositionIterator = () => number;

/**
 * A filtered view of a buffer. It stores no results; each query scans the buffer from the given position. A position is
 * a line's rank in time order, from 0 for the oldest. A slot is where the line is stored, and is reused after the line
 * is evicted. A `LogLineId` keeps identifying one line while positions shift.
 */
export type FilteredLogView = {
  /** Whether a line passes the service and level filters. The search is not applied. */
  readonly passes: (slot: number) => boolean;
  /** Iterates over the shown positions after `from`. Pass -1 to start at the oldest, or `size` to go back from the newest. */
  readonly walk: (from: number, direction: 1 | -1) => PositionIterator;
  /** Returns a line's position. For a hidden line, uses the next shown line, then the previous one, then -1. */
  readonly nearestPosition: (line: LogLineId) => number;
  readonly layout: Omit<LogLayout, 'ids'>;
};

export function createFilteredLogView(buffer: LogBuffer, filter: LogFilter): FilteredLogView {
  const { sources, matches, includes, isUnfolded = false } = filter;
  const context = matches === null ? null : filter.context;

  const shownLevels = filter.levels === null ? null : new Set(filter.levels);
  // This may run for every line in a frame, so the cheapest and most selective test comes first.
  const passes = (slot: number): boolean => {
    const head = buffer.head(slot);
    if ((head !== slot && !isUnfolded) || includes?.(head) === false) return false;
    if (sources !== null) {
      const source = buffer.source(slot);
      // Markers have no source and appear for all services.
      if (source >= 0 && !sources.has(source)) return false;
    }
    // Notes added by paws-top have no level, so the level filter does not apply to them.
    return shownLevels === null || shownLevels.has(buffer.level(slot) ?? 'info') || buffer.kind(slot) === 'note';
  };

  /** Iterates over the lines that pass the service and level filters. */
  function plainWalk(from: number, direction: 1 | -1): PositionIterator {
    let position = from;
    return () => {
      const { size } = buffer;
      do position += direction;
      while (position >= 0 && position < size && !passes(buffer.slotAt(position)));
      return position >= 0 && position < size ? position : -1;
    };
  }

  const isHit = (slot: number): boolean => matches?.(buffer.head(slot)) === true && passes(slot);

  /** Returns a walk over the first lines of the entries that pass a test. */
  const walkEntries =
    (test: (head: number) => boolean): FilteredLogView['walk'] =>
    (from, direction) => {
      const next = plainWalk(from, direction);
      const isWanted = (slot: number) => buffer.head(slot) === slot && test(slot);
      return () => {
        let position = next();
        while (position >= 0 && !isWanted(buffer.slotAt(position))) position = next();
        return position;
      };
    };
  const hitWalk = walkEntries(isHit);
  const errorWalk = walkEntries((head) => isErrorLevel(buffer.level(head)) && (context === null || isHit(head)));

  /** Iterates over matches and their context lines. Lines far from a match cost only the match test. */
  function contextWalk(from: number, direction: 1 | -1, contextLines: number): PositionIterator {
    let position = from;
    let lastReturned = from;
    // How many more lines are shown as the context after the last match.
    let contextLeft = remainingContext(from, direction, contextLines);
    // The positions to return next, last one first. A match is pushed before the context that leads up to it.
    const queued: number[] = [];

    /** Queues the match at `position` and the context lines before it that have not been returned yet. */
    const queueMatch = (): void => {
      queued.push(position);
      const back = plainWalk(position, -direction as 1 | -1);
      for (let remaining = contextLines; remaining > 0; remaining -= 1) {
        const before = back();
        // Stop at the end of the buffer, or at a line that this walk has already returned.
        if (before < 0 || (before - lastReturned) * direction <= 0) break;
        queued.push(before);
      }
    };

    return () => {
      const next = queued.pop();
      if (next !== undefined) return next;

      const { size } = buffer;
      for (position += direction; position >= 0 && position < size; position += direction) {
        const slot = buffer.slotAt(position);
        if (isHit(slot)) {
          queueMatch();
          lastReturned = position;
          contextLeft = contextLines;
          return queued.pop() ?? -1;
        }
        if (contextLeft > 0 && passes(slot)) {
          contextLeft -= 1;
          lastReturned = position;
          return position;
        }
      }
      return -1;
    };
  }

  /** Returns how many context lines remain to be shown after `from` because of an earlier match. */
  function remainingContext(from: number, direction: 1 | -1, contextLines: number): number {
    const back = plainWalk(from + direction, -direction as 1 | -1);
    for (let remaining = contextLines; remaining > 0; remaining -= 1) {
      const before = back();
      if (before < 0) return 0;
      if (isHit(buffer.slotAt(before))) return remaining;
    }
    return 0;
  }

  const walkWithRepeats = (from: number, direction: 1 | -1): PositionIterator =>
    context === null ? plainWalk(from, direction) : contextWalk(from, direction, context);

  function walk(from: number, direction: 1 | -1): PositionIterator {
    const next = walkWithRepeats(from, direction);
    return () => {
      let position = next();
      while (position >= 0 && filter.isRepeated?.(position)) position = next();
      return position;
    };
  }

  const nearestPosition = (line: LogLineId): number => {
    // An evicted line is older than every buffered line.
    const shown = isUnfolded || !buffer.contains(line) ? line : buffer.idOf(buffer.head(line.slot));
    const position = buffer.positionOf(shown) ?? 0;
    const next = walk(position - 1, 1)();
    return next >= 0 ? next : walk(position, -1)();
  };

  const layout = createLogLayout(buffer, { walk, walkWithRepeats, hitWalk, errorWalk, nearestPosition });
  return { passes, walk, nearestPosition, layout };
}

type LogWalks = Pick<FilteredLogView, 'walk' | 'nearestPosition'> & {
  /** Like `walk`, but visits only the search matches. */
  readonly hitWalk: FilteredLogView['walk'];
  readonly errorWalk: FilteredLogView['walk'];
  readonly walkWithRepeats: FilteredLogView['walk'];
};

/** Translates between buffer positions and the line IDs that the UI state holds. */
function createLogLayout(buffer: LogBuffer, walks: LogWalks): FilteredLogView['layout'] {
  const { walk, walkWithRepeats, hitWalk, errorWalk, nearestPosition } = walks;
  const idAt = (position: number): LogLineId | null => (position < 0 ? null : buffer.idOf(buffer.slotAt(position)));
  const newest = (): number => walk(buffer.size, -1)();
  const oldest = (): number => walk(-1, 1)();

  const findNext =
    (walkOver: FilteredLogView['walk']): LogLayout['nextMatch'] =>
    (from, direction) => {
      if (from === null) return direction > 0 ? null : idAt(walkOver(buffer.size, -1)());
      const position = buffer.positionOf(from);
      // For an evicted line, search forward from the oldest buffered line.
      if (position === null) return direction < 0 ? null : idAt(walkOver(-1, 1)());
      return idAt(walkOver(position, direction)());
    };

  return {
    step(from, by) {
      if (by === Infinity) return idAt(newest());
      if (by === -Infinity) return idAt(oldest());

      let at = from === null ? newest() : nearestPosition(from);
      if (at < 0) return null;

      const next = walk(at, by < 0 ? -1 : 1);
      for (let remaining = Math.abs(by); remaining > 0; remaining -= 1) {
        const further = next();
        if (further < 0) break;
        at = further;
      }
      return idAt(at);
    },
    first: () => idAt(oldest()),
    slots() {
      const slots = new Int32Array(buffer.size);
      let length = 0;
      const next = walkWithRepeats(-1, 1);
      for (let position = next(); position >= 0; position = next()) {
        const head = buffer.slotAt(position);
        if (buffer.head(head) === head) for (const slot of buffer.entrySlots(head)) slots[length++] = slot;
      }
      return slots.subarray(0, length);
    },
    last: () => idAt(newest()),
    nextMatch: findNext(hitWalk),
    nextError: findNext(errorWalk),
    at: (ms) => idAt(walk(buffer.positionAt(ms) - 1, 1)()),
    ms: (line) => (buffer.contains(line) ? buffer.ms(line.slot) : null),
  };
}
