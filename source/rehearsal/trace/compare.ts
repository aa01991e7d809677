/**
 * Compares a request's writes with those of clean requests, by their statements alone; rows/judge.ts adds the rows. A
 * *run* is one execution of a write. Each difference has a `kind`, such as `missing` or `repeated`, and a `weight`:
 * `damage`, `unknown` or `harmless`. A write is *judged* if it can fail a trial, *required* if every clean request makes
 * it, and *regular* if they all make it equally often. The code is pure.
 */
import { clip } from '../../base/format.ts';
import type { WriteComparison, WriteDifference } from '../../model/drills/rehearsal.ts';
import { countUsualRuns, type ExpectedWrite, hasGuessedPurpose, recordsActivity } from './expected.ts';
import { judgeLoop } from './loops.ts';
import { hasUsualValues, type Matching, matchWrites } from './match.ts';
import { findPurposeByName, isErrorLog } from './purpose.ts';
import { judgeRewrite } from './rewrites.ts';
import { areEqual, isInDoubt, isStored, listAllValues, listWrites, type RequestTrace, type Write } from './stored.ts';

export const maxStatementColumns = 200;

export type StatementFinding = {
  readonly difference: WriteDifference;
  /** The write as a clean request made it; for an unexpected write, as this request did. */
  readonly write: Write;
  readonly expected?: ExpectedWrite;
  /** Another write to its target may have taken its place, or taken it back. */
  readonly isReplaced: boolean;
};

type Kind = WriteDifference['kind'];
type Weight = Pick<WriteDifference, 'weight' | 'reason'>;

export function toDifference(write: Write, kind: Kind, weight: Weight): WriteDifference {
  const { statement, target, columns } = write;
  return {
    kind,
    ...weight,
    system: statement.system,
    target,
    ...(weight.reason === 'bookkeeping' && recordsActivity(write) && { timeColumns: columns }),
    statement: clip(statement.summary, maxStatementColumns),
  };
}

/** A difference in a write that is not judged, such as one to a cache, is harmless. */
function weigh({ purpose, isJudged }: ExpectedWrite, { isCertain }: { readonly isCertain: boolean }): Weight {
  if (!isJudged && purpose !== 'data') return { weight: 'harmless', reason: purpose };
  return isCertain ? { weight: 'damage' } : { weight: 'unknown', reason: 'opaque' };
}

/** A missing write is certain damage, except for a call without a row count, which may have written nothing anyway. */
function toMissing(expected: ExpectedWrite): WriteDifference {
  const { example } = expected;
  const hasKnownEffect = example.action !== 'opaque' || example.isCounted;
  return toDifference(example, 'missing', weigh(expected, { isCertain: hasKnownEffect }));
}

const haveEqualValues = (runs: readonly Write[]): boolean =>
  runs.every((run) => areEqual(listAllValues(run), listAllValues(runs[0] ?? run)));

function toRepeated(expected: ExpectedWrite, areEqualRuns: boolean): WriteDifference {
  const { example } = expected;
  if (example.action === 'set' && areEqualRuns)
    return toDifference(example, 'repeated', { weight: 'harmless', reason: 'same-result' });
  // A second adjustment with another step may take the first one back, so only equal steps are certain damage.
  const isCertain =
    example.action === 'adjust' ? areEqualRuns : example.action === 'add' || example.action === 'remove';
  return toDifference(example, 'repeated', weigh(expected, { isCertain }));
}

function judgeRepetition(expected: ExpectedWrite, first: Write, others: readonly Write[], trace: RequestTrace) {
  if (expected.example.action !== 'set') return toRepeated(expected, haveEqualValues([first, ...others]));
  const effects = others.map((run) => judgeRewrite(first, run, expected, trace));
  if (effects.includes('applied-again'))
    return toDifference(expected.example, 'repeated', weigh(expected, { isCertain: true }));
  return toRepeated(expected, !effects.includes('unknown'));
}

/**
 * Returns how many times over the write is stored, where 1 is correct. An INSERT is counted by its rows: if clean
 * requests add 4 rows at once, and a retry adds 2 of them one by one, the result is 0.5.
 */
function countCopies({ example, rows, isRegular }: ExpectedWrite, runs: readonly Write[]): number {
  if (example.action !== 'add' || !isRegular || !rows) return runs.length;
  return runs.reduce((sum, run) => sum + (run.rows ?? rows), 0) / rows;
}

/** Judges a write whose number of runs varies between clean requests. */
function findLoopDifference(expected: ExpectedWrite, runs: readonly Write[], trace: RequestTrace) {
  const found = judgeLoop(expected.loop, runs, trace);
  if (found === null) return null;
  if (!found.isCertain) return toDifference(expected.example, found.kind, weigh(expected, { isCertain: false }));
  if (found.kind === 'missing') return toMissing(expected);
  // A loop within one transaction (`isAtomic`) counts as repeated whatever its values, so a `set` may have set new ones.
  const maySetOtherValues = expected.loop.isAtomic && expected.example.action === 'set';
  return toRepeated(expected, !maySetOtherValues);
}

/** Compares the stored `runs` of one write with what clean requests do. Returns null if they agree. */
function findDifference(expected: ExpectedWrite, runs: readonly Write[], trace: RequestTrace): WriteDifference | null {
  const { example, isRequired, isRegular, purpose } = expected;
  const [first] = runs;
  const copies = countCopies(expected, runs);
  if (first === undefined || copies < 1) return isRequired ? toMissing(expected) : null;
  if (!isRegular) return findLoopDifference(expected, runs, trace);
  if (copies > 1 && runs.length > 1) return judgeRepetition(expected, first, runs.slice(1), trace);

  const isComparable = first.statement.text === example.statement.text && first.rows === example.rows;
  if (isComparable && expected.isJudged && example.action !== 'opaque' && !hasUsualValues(first, expected))
    return toDifference(example, 'changed', { weight: 'unknown' });

  // A job whose delivery is lost leaves no sign if its worker stores nothing.
  const isDeliveryLost = purpose === 'transient' && first.action === 'remove' && first.statement.cut === 'answer-lost';
  return isDeliveryLost && expected.isJudged ? toDifference(example, 'unobserved', { weight: 'unknown' }) : null;
}

/** A write that no clean request makes may be a wrong compensation. */
function weighUnexpected(write: Write, expected: readonly ExpectedWrite[], accepted: readonly string[]): Weight {
  const related = expected.filter(({ example }) => example.target === write.target);
  const traits = { isExpiringCopy: write.expires === true, isCounter: false };
  // If no clean request writes to this target, only its name can tell what it is for.
  const purpose = related[0]?.purpose ?? findPurposeByName({ ...write, name: write.target }, accepted, traits);
  if (purpose === 'accepted') return { weight: 'harmless', reason: purpose };
  if (recordsActivity(write) || (related.length === 0 && isErrorLog(write.target)))
    return { weight: 'harmless', reason: 'bookkeeping' };
  if (purpose === 'data' || related.some(({ isJudged }) => isJudged)) return { weight: 'unknown' };
  return { weight: 'harmless', reason: purpose };
}

/** The verb is checked too, because a DELETE within WITH has the action `opaque`. */
const isRemoval = ({ action, verb }: Write): boolean => action === 'remove' || verb === 'DELETE';

/**
 * Whether a job or a lock was stored, but not removed as usual. Unless it expires, it may have its effect long after
 * the rehearsal.
 */
function isLeftOver(removal: ExpectedWrite, { runs }: Matching): boolean {
  const { example, purpose, isRequired, isJudged } = removal;
  if (purpose !== 'transient' || !isRemoval(example) || !isRequired || isJudged) return false;
  const related = [...runs].filter(([write]) => write.example.target === example.target);
  const stored = related.flatMap(([, writes]) => writes);
  return stored.length > 0 && !stored.some((write) => isRemoval(write) || write.expires);
}

/**
 * Whether another write to the same target may have done the missing work, or undone the repeated work. The statements
 * alone then prove no damage.
 */
function isReplaced({ example, purpose }: ExpectedWrite, kind: Kind, { runs, unexpected }: Matching): boolean {
  if (purpose === 'transient') return false;
  if (unexpected.some(({ target }) => target === example.target)) return true;
  const onTarget = [...runs].filter(([other]) => other.example.target === example.target);
  const isRepeated = (action: Write['action']): boolean =>
    onTarget.some(([other, stored]) => other.example.action === action && stored.length > 1);
  // A second DELETE may have removed what a second INSERT added.
  if (kind === 'repeated' && isRepeated('add') && isRepeated('remove')) return true;

  // Two uses of one statement, such as a debit and a credit, are told apart by their values, which a cut can change. If
  // their total number of runs is right, one run may only have been matched with the wrong use.
  const alike = onTarget.filter(([other]) => other.example.key === example.key);
  const hasUnusualRun = alike.some(
    ([other, stored]) => stored.length > 1 && !haveEqualValues(stored) && other.isRegular,
  );
  return hasUnusualRun && alike.flatMap(([, stored]) => stored).length === alike.length;
}

/**
 * Lists how the request differs from clean ones, with at most one finding for each write. `accepted` has the user's
 * patterns for the tables and keys whose differences are only notes.
 */
export function listFindings(matching: Matching, trace: RequestTrace, accepted: readonly string[]): StatementFinding[] {
  const all = [...matching.runs.keys()];
  // These runs reached the server, but the relay did not see whether they were committed.
  const inDoubt = matchWrites(all, listWrites(trace).filter(isInDoubt)).runs;
  const findings: StatementFinding[] = [];
  for (const [expected, runs] of matching.runs) {
    const write = expected.example;
    let difference = findDifference(expected, runs, trace);
    if (isLeftOver(expected, matching)) difference = toDifference(write, 'left', { weight: 'unknown' });
    else if (inDoubt.get(expected)?.length && difference?.kind !== 'repeated')
      difference = toDifference(write, 'unobserved', weigh(expected, { isCertain: false }));
    if (difference === null) continue;

    const mayBeReplaced = isReplaced(expected, difference.kind, matching);
    if (mayBeReplaced && difference.weight === 'damage')
      difference = { ...difference, ...weigh(expected, { isCertain: false }) };
    findings.push({ difference, write, expected, isReplaced: mayBeReplaced });
  }
  for (const write of matching.unexpected) {
    const difference = toDifference(write, 'unexpected', weighUnexpected(write, all, accepted));
    findings.push({ difference, write, isReplaced: false });
  }
  return findings;
}

/** Sums the differences up in one result. `isEmpty`: none of the work of the request is stored. */
export function decideResult(
  differences: readonly WriteDifference[],
  { isAcknowledged, isEmpty = false }: { readonly isAcknowledged: boolean; readonly isEmpty?: boolean },
) {
  const damage = differences.filter(({ weight }) => weight === 'damage');
  if (damage.some(({ kind }) => kind === 'repeated')) return 'repeated';
  if (damage.length > 0) return isAcknowledged ? 'dropped' : 'partial';
  if (differences.some(({ weight }) => weight === 'unknown')) return 'unknown';
  return isEmpty ? 'nothing' : 'all';
}

/**
 * Judges requests that may have overlapped, so that only their sum is known: each write must be stored at least once
 * for each acknowledgement, and at most once for each request.
 */
export function compareTotals(
  expected: readonly ExpectedWrite[],
  traces: readonly RequestTrace[],
  acknowledged: number,
): WriteComparison {
  // The writes are only counted. Matching them would make one request's DELETE seem to undo an earlier one's INSERT.
  const sent = traces.flatMap(listWrites).filter((write) => isStored(write) || isInDoubt(write));
  const expectedKeys = new Set(expected.map(({ example }) => example.key));
  const comparable = expected.filter((write) => (write.isJudged || hasGuessedPurpose(write)) && write.isRegular);
  const differences: WriteDifference[] = [];
  for (const [key, writes] of Map.groupBy(comparable, ({ example }) => example.key)) {
    const [first] = writes;
    if (first === undefined) continue;
    const { action, verb, target } = first.example;
    const runs = sent.filter((write) => write.key === key);
    const substitutes = sent.filter(
      (write) => !expectedKeys.has(write.key) && write.verb === verb && write.target === target,
    );

    // One statement may serve several requests, and one request's batch may be stored row by row. So the number of
    // stored copies is known only to lie between `atLeast` and `atMost`.
    const atMost = Math.max(runs.length, countCopies(first, runs)) + substitutes.length;
    const stored = runs.filter(isStored);
    const atLeast = Math.min(stored.length, countCopies(first, stored));
    const perRequest = countUsualRuns(expected, key);
    const isAnyRunEnough = action === 'remove' && atMost > 0;
    const isMissing = atMost < acknowledged * writes.length && !isAnyRunEnough;
    const isRepeated = (action === 'add' || action === 'adjust') && atLeast > traces.length * perRequest;
    if (isMissing) differences.push(toMissing(first));
    else if (isRepeated) differences.push(toDifference(first.example, 'repeated', weigh(first, { isCertain: true })));
  }
  return { result: decideResult(differences, { isAcknowledged: true }), committed: [], differences };
}
