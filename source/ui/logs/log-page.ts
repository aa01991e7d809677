import type { LogBuffer } from '../../logs/types.ts';
import type { FilteredLogView, PositionIterator } from './filtered-log-view.ts';
import type { LogLayer } from './log-types.ts';

/** The visible buffer slots, oldest first, and how many rows of the first line are scrolled off the top. */
export type LogPage = { readonly slots: readonly number[]; readonly above: number; readonly cursor: number | null };

const empty: LogPage = { slots: [], above: 0, cursor: null };

/**
 * Returns the lines that fit in `rows`. In follow mode the newest line is at the bottom. Otherwise the page starts at
 * the previous top line and scrolls just enough to show the cursor, or centres the cursor if it is far away. Heights
 * are computed only for the lines on the page and up to one page beyond it.
 */
export function layOutLogPage(
  layer: Pick<LogLayer, 'cursor' | 'top'>,
  buffer: LogBuffer,
  view: FilteredLogView,
  rows: number,
  heightOf: (slot: number) => number,
): LogPage {
  // A position is a line's rank in time order, and a slot is where it is stored. A wrapped line takes several rows.
  // `view.walk(from, direction)` yields the positions of the shown lines, excluding `from`, and then -1.
  const slotsOf = (positions: readonly number[]) => positions.map((position) => buffer.slotAt(position));

  /** Collects the lines before `from` until they fill `maxRows`. `used` exceeds that if the earliest does not fit. */
  const collectBackwards = (from: number, maxRows: number): { readonly positions: number[]; readonly used: number } => {
    const positions: number[] = [];
    const next = view.walk(from, -1);
    let used = 0;
    while (used < maxRows) {
      const position = next();
      if (position < 0) break;
      positions.push(position);
      used += heightOf(buffer.slotAt(position));
    }
    return { positions: positions.reverse(), used };
  };

  // Follow mode has no cursor.
  if (layer.cursor === null) {
    const { positions, used } = collectBackwards(buffer.size, rows);
    return positions.length === 0
      ? empty
      : { slots: slotsOf(positions), above: Math.max(0, used - rows), cursor: null };
  }

  const cursor = view.nearestPosition(layer.cursor);
  if (cursor < 0) return empty;
  const cursorSlot = buffer.slotAt(cursor);

  /** Continues a forward walk until the page is full. Any remaining rows are filled with earlier lines. */
  const fillPage = (first: number, positions: number[], next: PositionIterator, usedRows: number): LogPage => {
    let used = usedRows;
    while (used < rows) {
      const position = next();
      if (position < 0) break;
      positions.push(position);
      used += heightOf(buffer.slotAt(position));
    }
    if (used >= rows) return { slots: slotsOf(positions), above: 0, cursor: cursorSlot };

    const before = collectBackwards(first, rows - used);
    return {
      slots: slotsOf([...before.positions, ...positions]),
      above: Math.max(0, before.used + used - rows),
      cursor: cursorSlot,
    };
  };
  const startPageAt = (first: number): LogPage => fillPage(first, [], view.walk(first - 1, 1), 0);
  const centreOnCursor = (): LogPage => {
    const maxRows = Math.max(0, Math.min(Math.floor(rows / 2), rows - heightOf(cursorSlot)));
    const before = collectBackwards(cursor, maxRows);
    // Skip the earliest line if only a part of it fits.
    const firstIndex = before.used > maxRows ? 1 : 0;
    return startPageAt(before.positions[firstIndex] ?? cursor);
  };

  if (layer.top === null) return centreOnCursor();

  const top = view.nearestPosition(layer.top);
  const isCursorBelowTop = cursor >= top;
  const next = view.walk(isCursorBelowTop ? top - 1 : cursor - 1, 1);
  const goal = isCursorBelowTop ? cursor : top;
  const visited: number[] = [];
  let used = 0;

  // Walk from the earlier of the top line and the cursor to the later one, for at most two pages.
  while (used < 2 * rows) {
    const position = next();
    if (position < 0) break;

    visited.push(position);
    used += heightOf(buffer.slotAt(position));
    if (position < goal) continue;
    // The cursor is near the page. If it is above the page, it becomes the first line. If it is on it, nothing scrolls.
    if (!isCursorBelowTop) return startPageAt(cursor);
    if (used <= rows) return fillPage(top, visited, next, used);

    // The cursor is below the page, and becomes the last line.
    const upToCursor = collectBackwards(cursor + 1, rows);
    return { slots: slotsOf(upToCursor.positions), above: Math.max(0, upToCursor.used - rows), cursor: cursorSlot };
  }
  return centreOnCursor();
}
