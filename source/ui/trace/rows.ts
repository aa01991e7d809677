/** Builds the rows of the trace list: groups statements by transaction, and folds repeats into one row. */
import type { LiveStatement } from '../../rehearsal/attach/types.ts';
import type { TraceRow } from './types.ts';

/** The longest sequence of statements or transactions that is recognized as a repeating loop. */
const maxLoopLength = 4;
/** Nothing is folded across a pause, so that each request shows its own repeats. */
const pauseMs = 500;

type NonEmpty<T> = [T, ...T[]];
/** The executions of one statement that share a row. */
type Runs = NonEmpty<LiveStatement>;
/** The rows of one transaction, or of several equal ones. */
type Transaction = readonly Runs[];

/** `statements` are in the order in which they were sent. A transaction is placed at its first statement. */
export function buildTraceRows(statements: readonly LiveStatement[]): readonly TraceRow[] {
  const rows: TraceRow[] = [];
  for (const burst of splitAtPauses(statements)) {
    const firstRow = rows.length;
    for (const repeats of foldRepeats(burst, isSameTransaction)) {
      const transaction = repeats.reduce(addRuns);
      for (const runs of transaction) {
        const position = findPosition(runs, transaction);
        rows.push({ runs, latest: runs.at(-1) ?? runs[0], position, isAfterPause: rows.length === firstRow });
      }
    }
  }
  return rows;
}

/** Appends the runs of a repeated transaction to those of `first`, in place, and returns `first`. */
function addRuns(first: Transaction, repeat: Transaction): Transaction {
  for (let index = 0; index < repeat.length; index += 1) first[index]?.push(...(repeat[index] ?? []));
  return first;
}

/**
 * Groups the statements into transactions, and those into bursts separated by pauses. A transaction that repeats the
 * previous one is merged in place, because this runs over thousands of statements per frame and must allocate little.
 */
function splitAtPauses(statements: readonly LiveStatement[]): readonly (readonly Transaction[])[] {
  // Transactions are numbered in the order in which they began.
  const ordered = statements.toSorted((a, b) => a.transaction - b.transaction);
  const bursts: Transaction[][] = [];
  let busyUntil = -Infinity;
  for (let start = 0, end = 0; start < ordered.length; start = end) {
    const first = ordered[start] as LiveStatement;
    if (first.sentAt - busyUntil >= pauseMs) bursts.push([]);
    for (; ordered[end]?.transaction === first.transaction; end += 1) {
      const { sentAt, durationMs } = ordered[end] as LiveStatement;
      busyUntil = Math.max(busyUntil, sentAt + (durationMs ?? 0));
    }

    const previous = bursts.at(-1)?.at(-1);
    const isMerged = previous?.length === end - start && mergeIfSame(previous, ordered, start);
    if (!isMerged) bursts.at(-1)?.push(foldRepeats(ordered.slice(start, end), isSameStatement));
  }
  return bursts;
}

/** Adds one statement to each row of the transaction, from `start` on. Returns false, and adds none, if one differs. */
function mergeIfSame(transaction: Transaction, statements: readonly LiveStatement[], start: number): boolean {
  for (let index = 0; index < transaction.length; index += 1) {
    if (!isSameStatement((transaction[index] as Runs)[0], statements[start + index] as LiveStatement)) return false;
  }
  for (let index = 0; index < transaction.length; index += 1)
    transaction[index]?.push(statements[start + index] as LiveStatement);
  return true;
}

/** Turns `a b a b c` into `[a a] [b b] [c]`. */
function foldRepeats<T>(items: readonly T[], isSame: (a: T, b: T) => boolean): NonEmpty<T>[] {
  const folded: NonEmpty<T>[] = [];
  for (let start = 0; start < items.length;) {
    const { end, length } = findLoop(items, start, isSame);
    const firstFold = folded.length;
    for (let offset = 0; start + offset < end; offset += 1) {
      const item = items[start + offset] as T;
      if (offset < length) folded.push([item]);
      else folded[firstFold + (offset % length)]?.push(item);
    }
    start = end;
  }
  return folded;
}

/**
 * Finds the repeating sequence at `start` whose whole repetitions cover the most items. Returns the sequence's
 * `length`, and the index at which its repetitions `end`. If nothing repeats, the sequence is the single item.
 */
function findLoop<T>(items: readonly T[], start: number, isSame: (a: T, b: T) => boolean) {
  let best = { end: start + 1, length: 1 };
  for (let length = 1; length <= maxLoopLength && best.end < items.length; length += 1) {
    let next = start + length;
    while (next < items.length && isSame(items[next] as T, items[next - length] as T)) next += 1;
    const rounds = Math.floor((next - start) / length);
    const end = start + rounds * length;
    if (rounds > 1 && end > best.end) best = { end, length };
  }
  return best;
}

/** Whether two runs may share a row. Their results must match too, so that an error or a cut is never hidden. */
const isSameStatement = (a: LiveStatement, b: LiveStatement): boolean =>
  a.text === b.text && a.member === b.member && a.error === b.error && a.fate === b.fate && a.cut === b.cut;

function isSameTransaction(a: Transaction, b: Transaction): boolean {
  if (a.length !== b.length) return false;
  return a.every((runs, index) => {
    const other = b[index];
    return other !== undefined && isSameStatement(runs[0], other[0]);
  });
}

function findPosition(runs: Runs, transaction: Transaction): TraceRow['position'] {
  if (transaction.length === 1) return 'only';
  if (runs === transaction[0]) return 'first';
  return runs === transaction.at(-1) ? 'last' : 'middle';
}
