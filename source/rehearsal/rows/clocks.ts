/**
 * Learns which cells are *clocks*: values that follow the time, such as `updated_at`, and so differ in every request
 * without being damage. A balance of 1800000000 looks like a Unix time too, but it moves differently. A *cell* is a
 * column, or a field of a JSON column. The code is pure.
 */
import { findTimes, isNumber, listSteps, toSeconds } from '../trace/values.ts';
import { type Cell, generalizeField, listCells } from './cells.ts';
import { type StoredChange, toTableId } from './types.ts';

/** Tells for each cell with a time or a counter, by `toClockId`, whether it follows the clock. */
export type Clocks = ReadonlyMap<string, boolean>;

/**
 * A new value that looks like a time. `step` is its distance from the cell's previous value, or null if there was none.
 * `readAt` is when paws-top read the row, in seconds.
 */
type Move = { readonly text: string; readonly step: number | null; readonly readAt: number | null };

/** A value within this distance of its reading is the current time. */
const presentSeconds = 60;
/** A row is read up to two seconds after it was written, and its time may be in whole seconds. */
const maxDriftSeconds = 3;

export const toClockId = (tableId: string, { column, field }: Pick<Cell, 'column' | 'field'>): string =>
  [tableId, column, generalizeField(field)].join('\0');

/** Whether the column, or a field of its document, follows the clock. */
export function containsClock(clocks: Clocks, tableId: string, column: string): boolean {
  const prefix = toClockId(tableId, { column, field: '' });
  return [...clocks].some(([id, isClock]) => isClock && id.startsWith(prefix));
}

const hasReadingTime = (move: Move): move is Move & { readonly readAt: number } => move.readAt !== null;
const measureRange = (numbers: readonly number[]): number => Math.max(...numbers) - Math.min(...numbers);

function measureStep(before: string | undefined, after: string): number | null {
  if (before === undefined) return null;
  return isNumber(after) ? (listSteps(before, after)?.[0] ?? null) : Date.parse(after) - Date.parse(before);
}

/** Lists the new time-like values in one request's changes, by `toClockId`. */
function listMoves(changes: readonly StoredChange[]): Map<string, Move[]> {
  const movesByCell = new Map<string, Move[]>();
  for (const change of changes) {
    const before = listCells(change.before);
    const readAt = change.readAt === undefined ? null : change.readAt / 1_000;
    for (const [name, cell] of listCells(change.after)) {
      const earlier = findTimes(before.get(name)?.value ?? '');
      for (const [index, text] of findTimes(cell.value ?? '').entries()) {
        if (earlier.includes(text)) continue;
        const id = toClockId(toTableId(change), cell);
        const moves = movesByCell.get(id) ?? [];
        moves.push({ text, step: measureStep(earlier[index], text), readAt });
        movesByCell.set(id, moves);
      }
    }
  }
  return movesByCell;
}

/** `moves` are those of one value, in the requests that changed it. */
function followsClock(moves: readonly Move[], requestCount: number): boolean {
  const steps = moves.map(({ step }) => step).filter((step) => step !== null);
  // A value that moves equally far in every request, as with `+ interval '1 day'`, is no clock. A clock's first step
  // would be longer, because a pause precedes the first clean request.
  if (requestCount > 1 && steps.length === requestCount && measureRange(steps) === 0) return false;
  // Only a number can be something other than a time. A formatted date cannot.
  if (!moves.every(({ text }) => isNumber(text))) return true;
  if (steps.some((step) => step < 0)) return false;
  if (requestCount === 1) return true;
  if (!moves.every(hasReadingTime)) return false;

  const offsets = moves.map(({ text, readAt }) => toSeconds(text) - readAt);
  if (offsets.every((offset) => Math.abs(offset) < presentSeconds)) return true;

  // An expiry, such as "now plus one hour", is a clock too: it advances, and keeps its distance from the present.
  const seconds = moves.map(({ text }) => toSeconds(text));
  const hasAdvanced = steps.some((step) => step > 0) || measureRange(seconds) > 0;
  // That distance may vary by the rounding plus half of the elapsed time. For a fixed value, it varies by all of it.
  const rounding = seconds.every(Number.isInteger) ? 1 : 0;
  const elapsed = measureRange(moves.map(({ readAt }) => readAt));
  return hasAdvanced && measureRange(offsets) <= Math.min(maxDriftSeconds, rounding + elapsed / 2);
}

/** Lists the cells whose numbers change without looking like times. They may still grow into that range. */
function listCounters(change: StoredChange): string[] {
  const after = listCells(change.after);
  const counters = [...listCells(change.before)].filter(([name, { value: earlier }]) => {
    const value = after.get(name)?.value;
    if (!earlier || !value || earlier === value) return false;
    return findTimes(earlier).length === 0 && findTimes(value).length === 0 && listSteps(earlier, value) !== null;
  });
  return counters.map(([, cell]) => toClockId(toTableId(change), cell));
}

/** `requests` are the net changes of clean requests. */
export function learnClocks(requests: readonly (readonly StoredChange[])[]): Clocks {
  const samples = requests.filter(({ length }) => length > 0).map(listMoves);
  const clocks = new Map<string, boolean>();
  for (const id of new Set(samples.flatMap((sample) => [...sample.keys()]))) {
    const lists = samples.map((sample) => sample.get(id)).filter((moves) => moves !== undefined);
    // A request may move several values in one cell. Each position is followed across the requests by itself.
    const series = (lists[0] ?? []).map((_, position) => lists.flatMap((moves) => moves[position] ?? []));
    const isClock = series.every((moves) => followsClock(moves, samples.length));
    clocks.set(id, isClock);
  }
  for (const id of requests.flat().flatMap(listCounters)) clocks.set(id, false);
  return clocks;
}
