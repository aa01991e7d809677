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
      const transaction = repeats.reduce(addRuns);
      for (const runs of transaction) {
        const position = findPosition(runs, transaction);
        rows.push({ runs, latest: runs.at(-1) ?? runs[0], position, isAfterPause: rows.length === firstRow });
      }
    }
  }
  return rows;
}

/** Changes and returns `first`. */
function addRuns(first: Transaction, repeat: Transaction): Transaction {
  for (let index = 0; index < repeat.length; index += 1) first[index]?.push(...(repeat[index] ?? []));
  return first;
}

function splitAtPauses(statements: readonly LiveStatement[]): readonly (readonly Transaction[])[] {
  const bursts: Transaction[][] = [];
  let busyUntil = -Infinity;
  for (const group of groupByTransaction(statements)) {
    if (group[0].sentAt - busyUntil >= pauseMs) bursts.push([]);
    for (const { sentAt, durationMs } of group) busyUntil = Math.max(busyUntil, sentAt + (durationMs ?? 0));
    bursts.at(-1)?.push(group.length === 1 ? [group] : foldRepeats(group, isSameStatement));
  }
  return bursts;
}

/** Unlike those of `Map.groupBy`, these groups are known not to be empty. */
function groupByTransaction(statements: readonly LiveStatement[]): Iterable<Runs> {
  const groups = new Map<number, Runs>();
  for (const statement of statements) {
    const group = groups.get(statement.transaction);
    if (group === undefined) groups.set(statement.transaction, [statement]);
    else group.push(statement);
  }
  return groups.values();
}

/** Turns `a b a b c` into `[a a] [b b] [c]`. */
function foldRepeats<T>(items: readonly T[], isSame: (a: T, b: T) => boolean): NonEmpty<T>[] {
  const folded: NonEmpty<T>[] = [];
  for (let start = 0; start < items.length; ) {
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

/** Finds the loop from `start` whose whole rounds cover the most items. Without one, it is the single item. */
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

/** An error or a cut never disappears among the runs that went well. */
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
