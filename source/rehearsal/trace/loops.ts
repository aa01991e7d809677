/**
 * Judges a write that the application makes in a loop, such as one `INSERT INTO order_items` for each item of an order.
 * A *run* is one execution of the write. If clean requests (those that met no fault) have between 2 and 5 runs, then 4
 * runs may be correct, or may include a duplicate. So this file looks at what happened around the *cut*, the statement
 * at which the trial broke the connection. The code is pure.
 */
import type { WriteDifference } from '../../model/drills/rehearsal.ts';
import { isStored, listAllValues, listWrites, type RequestTrace, type Write } from './stored.ts';
import { hideUuids } from './values.ts';

/** How clean requests run the write. */
export type Loop = {
  readonly minRuns: number;
  readonly maxRuns: number;
  /** All runs of a request are in one transaction. */
  readonly isAtomic: boolean;
  /** No two runs of a request have the same values, so equal values are a repetition. */
  readonly hasDistinctRuns: boolean;
};

/** `isCertain` is false if a correct application could have sent the same statements. */
type LoopFinding = { readonly kind: WriteDifference['kind']; readonly isCertain: boolean };

/** Identifies a run by its values. UUIDs are left out, because a retry may generate new ones. */
const identify = (run: Write): string => listAllValues(run).map(hideUuids).sort().join('\0');
const countTransactions = (runs: readonly Write[]): number =>
  new Set(runs.map((run) => run.statement.transaction)).size;
const hasCopies = (runs: readonly Write[]): boolean => new Set(runs.map(identify)).size < runs.length;

/** `requests` has, for each clean request, its runs of the write. */
export function learnLoop(requests: readonly (readonly Write[])[]): Loop {
  const counts = requests.map(({ length }) => length);
  return {
    minRuns: Math.min(...counts),
    maxRuns: Math.max(...counts),
    isAtomic: requests.every((runs) => countTransactions(runs) <= 1),
    hasDistinctRuns: !requests.some(hasCopies),
  };
}

/**
 * Looks for runs that the cut made the application lose or repeat. `stored` are the runs that the request committed, of
 * which there is at least one. Returns null if it finds none, or if the request was not cut.
 */
export function judgeLoop(loop: Loop, stored: readonly Write[], trace: RequestTrace): LoopFinding | null {
  const cut = trace.statements.find((statement) => statement.cut !== null);
  if (cut === undefined) return null;
  const storedUpToCut = stored.filter(({ statement }) => statement.number <= cut.number);
  const storedAfterCut = stored.filter(({ statement }) => statement.number > cut.number);
  const isResent = (run: Write): boolean => storedAfterCut.some((other) => identify(other) === identify(run));
  // Unlike `stored`, these two lists include the runs that were never committed.
  const allRuns = listWrites(trace).filter(({ key }) => key === stored[0]?.key);
  const inCutTransaction = allRuns.filter(({ statement }) => statement.transaction === cut.transaction);

  // Some clean requests have no run, so the write may be other work, such as a clean-up, and is never missing. It is
  // repeated only if the cut's own transaction stored a run, and the application then stored that run again.
  if (loop.minRuns === 0)
    return inCutTransaction.filter(isStored).some(isResent) ? { kind: 'repeated', isCertain: true } : null;
  // One transaction stores the whole loop, so no run can be missing, and a second transaction is a second loop.
  if (loop.isAtomic) return countTransactions(stored) > 1 ? { kind: 'repeated', isCertain: true } : null;
  // The same values were stored on both sides of the cut, as when a retry starts again from the first item.
  if (storedUpToCut.some(isResent)) return { kind: 'repeated', isCertain: loop.hasDistinctRuns };

  // The application must send again each run that the cut kept from being stored.
  const lostInCut = inCutTransaction.filter((run) => !isStored(run));
  if (lostInCut.some((run) => !isResent(run))) return { kind: 'missing', isCertain: true };
  // Each seems to be resent. But if two items can have equal values, that later run may have been the next item.
  if (lostInCut.length > 0) return loop.hasDistinctRuns ? null : { kind: 'missing', isCertain: false };

  // No run that was sent is lost, but the cut may have ended the loop before the remaining runs were sent.
  const lastRunNumber = storedUpToCut.at(-1)?.statement.number ?? 0;
  const hasReachedNextWrite = trace.statements.some(
    ({ role, number }) => role === 'write' && number > lastRunNumber && number <= cut.number,
  );
  const hasResumed = storedAfterCut.length > 0;
  const hadFinished = stored.length >= loop.maxRuns || (hasReachedNextWrite && stored.length >= loop.minRuns);
  if (hasResumed || hadFinished) return null;
  // With as many runs as some clean request had, the loop may have been complete.
  return { kind: 'missing', isCertain: stored.length < loop.minRuns };
}
