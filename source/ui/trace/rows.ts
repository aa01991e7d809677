/** Groups statements by transaction, and folds what repeats. Linear in the number of statements. */
import type { LiveStatement } from '../../drills/attach/types.ts';
import type { TraceRow } from './types.ts';

/** A loop may run several statements or transactions in turn. */
const maxLoopLength = 4;
/** Nothing is folded across a pause, so that each request shows its own repeats. */
const pauseMs = 500;

type NonEmpty<T> = [T, ...T[]];
type Runs = NonEmpty<LiveStatement>;
type Transaction = readonly Runs[];

/** `statements` are in the order in which they were sent. A transaction is placed at its first statement. */
export function buildTraceRows(statements: readonly LiveStatement[]): readonly TraceRow[] {
  const rows: TraceRow[] = [];
  for (const burst of splitAtPauses(statements)) {
    const firstRow = rows.length;
    for (const repeats of foldRepeats(burst, isSameTransaction)) {
      const [transaction] = repeats;
      for (const [index, [first]] of transaction.entries()) {
        const runs = repeats.flatMap((repeat) => repeat[index] ?? []);
        const position = toPosition(index, transaction.length);
        rows.push({ runs, latest: runs.at(-1) ?? first, position, isAfterPause: rows.length === firstRow });
      }
    }
  }
  return rows;
}

function splitAtPauses(statements: readonly LiveStatement[]): readonly (readonly Transaction[])[] {
  const bursts: Transaction[][] = [];
  let busyUntil = -Infinity;
  for (const group of Map.groupBy(statements, ({ transaction }) => transaction).values()) {
    if ((group[0]?.sentAt ?? 0) - busyUntil >= pauseMs) bursts.push([]);
    for (const { sentAt, durationMs } of group) busyUntil = Math.max(busyUntil, sentAt + (durationMs ?? 0));
    bursts.at(-1)?.push(foldRepeats(group, isSameStatement));
  }
  return bursts;
}

/** Turns `a b a b c` into `[a a] [b b] [c]`. */
function foldRepeats<T>(items: readonly T[], isSame: (a: T, b: T) => boolean): NonEmpty<T>[] {
  const folded: NonEmpty<T>[] = [];
  let loop = { start: 0, end: 0, length: 1 };
  for (const [index, item] of items.entries()) {
    if (index === loop.end) loop = findLoop(items, index, isSame);
    const offset = index - loop.start;
    if (offset < loop.length) folded.push([item]);
    else folded.at((offset % loop.length) - loop.length)?.push(item);
  }
  return folded;
}

/** Finds the loop from `start` whose whole rounds cover the most items. Without one, it is the single item. */
function findLoop<T>(items: readonly T[], start: number, isSame: (a: T, b: T) => boolean) {
  let best = { start, end: start + 1, length: 1 };
  for (let length = 1; length <= maxLoopLength && best.end < items.length; length += 1) {
    let next = start + length;
    while (next < items.length && isSame(items[next] as T, items[next - length] as T)) next += 1;
    const rounds = Math.floor((next - start) / length);
    const end = start + rounds * length;
    if (rounds > 1 && end > best.end) best = { start, end, length };
  }
  return best;
}

/** An error or a cut never disappears among the runs that went well. */
const isSameStatement = (a: LiveStatement, b: LiveStatement): boolean =>
  a.text === b.text && a.member === b.member && a.error === b.error && a.fate === b.fate && a.cut === b.cut;

function isSameTransaction(a: Transaction, b: Transaction): boolean {
  if (a.length !== b.length) return false;
  return a.every(([statement], index) => {
    const other = b[index];
    return other !== undefined && isSameStatement(statement, other[0]);
  });
}

function toPosition(index: number, count: number): TraceRow['position'] {
  if (count === 1) return 'only';
  if (index === 0) return 'first';
  return index === count - 1 ? 'last' : 'middle';
}
