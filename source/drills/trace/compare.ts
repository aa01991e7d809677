/**
 * The judge of traces. It is pure.
 *
 *     clean requests ── learnWrites ──► expected writes ─┐
 *                                                        ├─ matchWrites ──► differences ──► result
 *     a request that was cut ─────────► stored writes ───┘
 */
import { clip } from '../../base/format.ts';
import type { WriteComparison, WriteDifference } from '../../systems/kit/drills/rehearsal-types.ts';
import type { ExpectedWrite } from './expected.ts';
import { differsBySteps, hasUsualValues, type Matching, matchWrites } from './match.ts';
import {
  areEqual,
  isInDoubt,
  isStored,
  listAllValues,
  listStoredWrites,
  listWrites,
  type RequestTrace,
  type Write,
} from './stored.ts';
import { isShortened } from './values.ts';

const maxStatementColumns = 200;

type Kind = WriteDifference['kind'];
type Weight = Pick<WriteDifference, 'weight' | 'reason'>;
const harmless: Weight = { weight: 'harmless' };

function toDifference({ statement, target }: Write, kind: Kind, weight: Weight): WriteDifference {
  return { kind, ...weight, system: statement.system, target, statement: clip(statement.summary, maxStatementColumns) };
}

function weigh({ example, purpose, isJudged }: ExpectedWrite, ifVisible: Weight['weight'] = 'damage'): Weight {
  if (!isJudged && purpose !== 'data') return { weight: 'harmless', reason: purpose };
  return example.action === 'opaque' ? { weight: 'unknown', reason: 'opaque' } : { weight: ifVisible };
}

const toOutline = (value: string): string => value.replace(/-?\d[\d.]*|^(t|f|true|false|\0|\x01)$/gi, '0');

/** Whether `longer` is `shorter` with text inserted in any places, and perhaps with other numbers. */
function isExtensionOf(longer: string, shorter: string): boolean {
  const wanted = [...toOutline(shorter)];
  let found = 0;
  for (const character of toOutline(longer)) if (character === wanted[found]) found++;
  return longer.length > shorter.length && found === wanted.length;
}

/** Whether `later` looks calculated from `earlier`, as a number, a switch or a list does, unlike a new token. */
function buildsOn(later: string, earlier: string): boolean {
  if (later === earlier) return false;
  // Too little is left of a long document to tell how it has changed.
  if (/^[[{]/.test(later) && [later, earlier].some(isShortened)) return true;
  return toOutline(later) === toOutline(earlier) || isExtensionOf(later, earlier) || isExtensionOf(earlier, later);
}

/** Whether the second run of a write changed the data again. */
function hasSecondEffect(first: Write, second: Write, expected: ExpectedWrite, { statements }: RequestTrace): boolean {
  if (second.action !== 'set' || !areEqual(first.selector, second.selector)) return true;
  // An ORM's object keeps the new value, so a retry can apply the step again without a read.
  if (differsBySteps(second, first, expected, 1)) return true;
  const hasReadAgain = statements.some(
    ({ number, role, rows }) =>
      number > first.statement.number && number < second.statement.number && role !== 'end' && (rows ?? 0) > 0,
  );
  return hasReadAgain && second.values.some((value, index) => buildsOn(value, first.values[index] ?? ''));
}

/** Returns how many times over the write is stored. A batch may be stored row by row, and then only in part. */
function countCopies({ example, rows, isRegular }: ExpectedWrite, runs: readonly Write[]): number {
  if (example.action !== 'add' || !isRegular || !rows) return runs.length;
  return runs.reduce((sum, run) => sum + (run.rows ?? rows), 0) / rows;
}

/** Where even clean requests differ in their number of runs, only a copy of one that was cut is a repetition. */
function selectComparableRuns(expected: ExpectedWrite, runs: readonly Write[], trace: RequestTrace): readonly Write[] {
  if (expected.isRegular) return runs;
  const cutTransaction = trace.statements.find(({ cut }) => cut !== null)?.transaction;
  const cut = runs.find(({ statement }) => statement.transaction === cutTransaction);
  if (cut === undefined) return runs.slice(0, 1);
  const later = runs.filter(({ statement }) => statement.transaction > cut.statement.transaction);
  return [cut, ...later.filter((run) => areEqual(listAllValues(run), listAllValues(cut)))];
}

function findDifference(expected: ExpectedWrite, runs: readonly Write[], trace: RequestTrace): WriteDifference | null {
  const { example, isRequired, isRegular, purpose } = expected;
  const [first, ...repetitions] = runs;
  const copies = countCopies(expected, runs);
  if (first === undefined || copies < 1) return isRequired ? toDifference(example, 'missing', weigh(expected)) : null;

  const isRepeated = copies > 1 && repetitions.length > 0;
  if (isRepeated && repetitions.some((run) => hasSecondEffect(first, run, expected, trace)))
    return toDifference(example, 'repeated', weigh(expected));

  const last = repetitions.at(-1) ?? first;
  const isComparable = isRegular && last.statement.text === example.statement.text && last.rows === example.rows;
  if (isComparable && expected.isJudged && example.action !== 'opaque' && !hasUsualValues(last, expected))
    return toDifference(example, 'changed', weigh(expected, 'unknown'));
  if (isRepeated) return toDifference(example, 'repeated', { weight: 'harmless', reason: 'same-result' });

  // A job whose delivery is lost leaves no sign if its worker stores nothing.
  const isDeliveryLost = purpose === 'transient' && first.action === 'remove' && first.statement.cut === 'answer-lost';
  return isDeliveryLost && expected.isJudged ? toDifference(example, 'unobserved', { weight: 'unknown' }) : null;
}

/** A write that no clean request makes is usually a log of the error, unless it changes the request's own data. */
function weighUnexpected(write: Write, expected: readonly ExpectedWrite[]): Weight {
  const isOnData = expected.some(({ isJudged, example }) => isJudged && example.target === write.target);
  return isOnData && write.action !== 'set' ? { weight: 'unknown' } : harmless;
}

/** A job or a lock that stays, and does not expire, may have its effect long after the rehearsal. */
function isLeftOver(removal: ExpectedWrite, { runs }: Matching): boolean {
  const { example, purpose, isRequired, isJudged } = removal;
  if (purpose !== 'transient' || example.action !== 'remove' || !isRequired || isJudged) return false;
  const related = [...runs].filter(([write]) => write.example.target === example.target);
  const stored = related.flatMap(([, writes]) => writes);
  return stored.length > 0 && !stored.some(({ action, expires }) => action === 'remove' || expires);
}

function listDifferences(
  expected: readonly ExpectedWrite[],
  matching: Matching,
  trace: RequestTrace,
): WriteDifference[] {
  const inDoubt = matchWrites(expected, listWrites(trace).filter(isInDoubt)).runs;
  const ofExpected = [...matching.runs].map(([write, runs]) => {
    if (isLeftOver(write, matching)) return toDifference(write.example, 'left', { weight: 'unknown' });
    const difference = findDifference(write, selectComparableRuns(write, runs, trace), trace);
    const isOpen = Boolean(inDoubt.get(write)?.length) && difference?.kind !== 'repeated';
    return isOpen ? toDifference(write.example, 'unobserved', weigh(write, 'unknown')) : difference;
  });
  return [
    ...ofExpected.filter((difference) => difference !== null),
    ...matching.takenBack.map((write) => toDifference(write, 'taken-back', harmless)),
    ...matching.unexpected.map((write) => toDifference(write, 'unexpected', weighUnexpected(write, expected))),
  ];
}

/** A function may have written nothing, and a foreign key may have removed a row together with one that was taken back. */
function isCertainlyLeft(write: Write, { takenBack }: Matching): boolean {
  const mayHaveCascaded = takenBack.some(
    ({ verb, target, statement }) =>
      verb === 'INSERT' && write.verb === verb && write.target !== target && statement.number < write.statement.number,
  );
  return write.action !== 'opaque' && !mayHaveCascaded;
}

/** The client of a failed request expects nothing, so a missing write matters only beside one that is stored. */
function excuseFailedRequest(differences: readonly WriteDifference[], left: readonly Write[], matching: Matching) {
  const isProven = left.some((write) => isCertainlyLeft(write, matching));
  return differences.map((difference): WriteDifference => {
    if (difference.kind === 'changed') return { ...difference, ...harmless };
    if (difference.kind !== 'missing' || difference.weight === 'harmless' || isProven) return difference;
    return left.length === 0 ? { ...difference, ...harmless } : { ...difference, weight: 'unknown', reason: 'opaque' };
  });
}

function decideResult(differences: readonly WriteDifference[], isAcknowledged: boolean, isEmpty: boolean) {
  const damage = differences.filter(({ weight }) => weight === 'damage');
  if (damage.some(({ kind }) => kind === 'repeated')) return 'repeated';
  if (damage.length > 0) return isAcknowledged ? 'dropped' : 'partial';
  if (differences.some(({ weight }) => weight === 'unknown')) return 'unknown';
  return isEmpty ? 'nothing' : 'all';
}

/** Judges one request. Unless it is known to be acknowledged, it may store nothing. */
export function compareWrites(
  expected: readonly ExpectedWrite[],
  trace: RequestTrace,
  isAcknowledged = false,
): WriteComparison {
  const matching = matchWrites(expected, listStoredWrites(trace));
  const stored = expected.filter((write) => matching.runs.get(write)?.length);
  // What only some requests write, such as a periodic clean-up, is no part of this one's work.
  const left = stored.filter(({ isJudged, isRequired }) => isJudged && isRequired);
  const leftWrites = left.flatMap((write) => matching.runs.get(write) ?? []);

  const found = listDifferences(expected, matching, trace);
  const differences = isAcknowledged ? found : excuseFailedRequest(found, leftWrites, matching);
  const isEmpty = expected.some(({ isJudged }) => isJudged) ? leftWrites.length === 0 : stored.length === 0;
  const committed = stored.map(({ example }) => `${example.verb} ${example.target}`);
  return {
    result: decideResult(differences, isAcknowledged, isEmpty),
    committed: [...new Set(committed)],
    differences,
  };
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
  // They are not matched, because one request's DELETE would seem to take back the INSERT of the one before.
  const sent = traces.flatMap(listWrites).filter((write) => isStored(write) || isInDoubt(write));
  const expectedKeys = new Set(expected.map(({ example }) => example.key));
  const comparable = expected.filter(({ isJudged, isRegular }) => isJudged && isRegular);
  const differences: WriteDifference[] = [];
  for (const [key, writes] of Map.groupBy(comparable, ({ example }) => example.key)) {
    const [first] = writes;
    if (first === undefined) continue;
    const { action, verb, target } = first.example;
    const runs = sent.filter((write) => write.key === key);
    const substitutes = sent.filter(
      (write) => !expectedKeys.has(write.key) && write.verb === verb && write.target === target,
    );

    // One statement may serve several requests, and one request's batch may be stored row by row.
    const atMost = Math.max(runs.length, countCopies(first, runs)) + substitutes.length;
    const stored = runs.filter(isStored);
    const atLeast = Math.min(stored.length, countCopies(first, stored));
    const perRequest = expected.filter(({ example }) => example.key === key).length;
    if (atMost < acknowledged * writes.length && (action !== 'remove' || atMost === 0))
      differences.push(toDifference(first.example, 'missing', weigh(first)));
    else if ((action === 'add' || action === 'adjust') && atLeast > traces.length * perRequest)
      differences.push(toDifference(first.example, 'repeated', weigh(first)));
  }
  return { result: decideResult(differences, true, false), committed: [], differences };
}
