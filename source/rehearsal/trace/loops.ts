/** Judges a write that clean requests run a varying number of times, so that its count alone says little. It is pure. */
import type { WriteDifference } from '../../model/drills/rehearsal.ts';
import { isStored, listAllValues, listWrites, type RequestTrace, type Write } from './stored.ts';
import { hideUuids } from './values.ts';

export type Loop = {
  readonly minRuns: number;
  readonly maxRuns: number;
  /** All runs of a request are in one transaction. */
  readonly isAtomic: boolean;
  /** No two runs of a request have the same values, so equal values are a repetition. */
  readonly hasDistinctRuns: boolean;
};

type LoopFinding = { readonly kind: WriteDifference['kind']; readonly isCertain: boolean };

/** Identifies a run by its values. UUIDs are left out, because a retry may generate new ones. */
const identify = (run: Write): string => listAllValues(run).map(hideUuids).sort().join('\0');
const countTransactions = (runs: readonly Write[]): number =>
  new Set(runs.map((run) => run.statement.transaction)).size;
const hasCopies = (runs: readonly Write[]): boolean => new Set(runs.map(identify)).size < runs.length;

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
 * Looks for runs that the cut made the application lose or repeat. `runs` are the stored ones, of which there is at
 * least one. Returns null if nothing is wrong.
 */
export function judgeLoop(loop: Loop, runs: readonly Write[], trace: RequestTrace): LoopFinding | null {
  const cut = trace.statements.find((statement) => statement.cut !== null);
  if (cut === undefined) return null;
  const earlier = runs.filter(({ statement }) => statement.number <= cut.number);
  const later = runs.filter(({ statement }) => statement.number > cut.number);
  const isResent = (run: Write): boolean => later.some((other) => identify(other) === identify(run));
  const sent = listWrites(trace).filter(({ key }) => key === runs[0]?.key);
  const interrupted = sent.filter(({ statement }) => statement.transaction === cut.transaction);

  // What only some requests write may be other work, such as a clean-up.
  if (loop.minRuns === 0)
    return interrupted.filter(isStored).some(isResent) ? { kind: 'repeated', isCertain: true } : null;
  if (loop.isAtomic) return countTransactions(runs) > 1 ? { kind: 'repeated', isCertain: true } : null;
  if (earlier.some(isResent)) return { kind: 'repeated', isCertain: loop.hasDistinctRuns };

  const lost = interrupted.filter((run) => !isStored(run));
  if (lost.some((run) => !isResent(run))) return { kind: 'missing', isCertain: true };
  if (lost.length > 0) return loop.hasDistinctRuns ? null : { kind: 'missing', isCertain: false };
  // The cut may have ended the loop early, unless the request had gone on to another write.
  const lastRun = earlier.at(-1)?.statement.number ?? 0;
  const hasMovedOn = trace.statements.some(
    ({ role, number }) => role === 'write' && number > lastRun && number <= cut.number,
  );
  if (later.length > 0 || runs.length >= loop.maxRuns || (hasMovedOn && runs.length >= loop.minRuns)) return null;
  return { kind: 'missing', isCertain: runs.length < loop.minRuns };
}
