/**
 * Looks for writes that were repeated during a fault, and that the sum of all writes (`compareTotals`) cannot show. The
 * code is pure.
 *
 * A write that adds or adjusts (`INSERT`, `SET n = n + 1`) does damage when it is repeated. One that sets values may do
 * none, and a *call* of a function or a script (the action `opaque`) has an unknown effect, so these two only raise a doubt.
 */
import { isGuessed, type WriteComparison, type WriteDifference } from '../../model/drills/rehearsal.ts';
import { compareTotals, decideResult, toDifference } from '../trace/compare.ts';
import { countUsualRuns, type ExpectedWrite } from '../trace/expected.ts';
import { judgeRewrite } from '../trace/rewrites.ts';
import { listStoredWrites, type RequestTrace, type Write } from '../trace/stored.ts';
import { compareTraceable, type FaultRequest, selectTraceable, unattributed } from './failure-judge.ts';
import type { Profile } from './profile.ts';
import { listTables, mayFireTrigger, reaches } from './reach.ts';

/** Keeps the statements that contain the request's id, which cannot be those of another request. */
const selectOwnStatements = (request: RequestTrace): RequestTrace => ({
  ...request,
  statements: request.statements.filter(({ carriesId }) => carriesId),
});

/** Returns a doubt if the requests have run a write more often than usual, and nothing shows that this did no harm. */
function findUnprovenRepeat(
  profile: Profile,
  expected: ExpectedWrite,
  requests: readonly RequestTrace[],
): WriteDifference | null {
  const { example } = expected;
  const usualCount = countUsualRuns(profile.writes, example.key);
  const listRuns = (request: RequestTrace) => listStoredWrites(request).filter(({ key }) => key === example.key);
  const hasOwnRepeat = requests.some((request) => listRuns(selectOwnStatements(request)).length > usualCount);
  const hasSurplusInSum = requests.flatMap(listRuns).length > requests.length * usualCount;
  if (!hasOwnRepeat && !hasSurplusInSum) return null;
  const doubt = toDifference(example, 'repeated', { weight: 'unknown', reason: 'opaque' });
  if (example.action === 'opaque') return doubt;

  const repeats = requests.flatMap((request) => listRuns(request).slice(usualCount));
  if (mayFireTrigger(profile, repeats)) return { ...doubt, mayFireTrigger: true };
  function repeatsSameValues(request: RequestTrace): boolean {
    const runs = listRuns(request);
    const usualRuns = runs.slice(0, usualCount);
    const extraRuns = runs.slice(usualCount);
    return extraRuns.every((extra) => usualRuns.some((run) => judgeRewrite(run, extra, expected, request) === 'same'));
  }
  return requests.every(repeatsSameValues) ? null : doubt;
}

/**
 * Whether the write may be a queue's own, which it repeats in each attempt: a Redis script or key on the server that
 * delivers the jobs, or a call that reaches no other tables than the delivery does.
 */
export function mayBelongToQueue({ writes }: Profile, write: Write): boolean {
  const deliveries = writes
    .map(({ example }) => example)
    .filter(({ statement }) => statement.deliversJob && statement.server === write.statement.server);
  if (deliveries.length === 0) return false;
  const isRedisWrite = write.exactKey !== undefined;
  if (isRedisWrite) return true;
  const isQueueTable = (tableId: string): boolean => deliveries.some((delivery) => reaches(delivery, tableId));
  return write.action === 'opaque' && listTables(write).every(isQueueTable);
}

/** Lists the repeated calls, and the repeated writes that set values. */
function listUnprovenRepeats(profile: Profile, requests: readonly RequestTrace[]): WriteDifference[] {
  const differences = new Map<string, WriteDifference>();
  for (const expected of profile.writes.filter(({ isJudged, isRegular }) => isJudged && isRegular)) {
    const { example } = expected;
    if (example.action !== 'set' && example.action !== 'opaque') continue;
    if (mayBelongToQueue(profile, example)) continue;
    const doubt = findUnprovenRepeat(profile, expected, requests);
    if (doubt !== null) differences.set(example.key, doubt);
  }
  return [...differences.values()];
}

/** Lists the repeated writes that add or adjust. `compareTotals` selects those: it reports no other action as repeated. */
function listSurplus(profile: Profile, requests: readonly FaultRequest[]): WriteDifference[] {
  // Without acknowledgements no write can be missing, so `compareTotals` reports only the repeated ones.
  const acknowledged = 0;
  const findSurplus = (traces: readonly RequestTrace[]) =>
    compareTotals(profile.writes, traces, acknowledged).differences;

  // The repeat is proven if one request has too many writes with its id. Missing writes are left to the sum of all requests.
  const repeating = requests.filter(
    (request) => request.isAcknowledged && findSurplus([selectOwnStatements(request)]).length > 0,
  );
  const provenById = repeating
    .flatMap((request) => compareTraceable(profile, request).differences)
    .filter(({ kind }) => kind !== 'missing');

  // A surplus that shows only in the sum of the other requests is a doubt: it may be the late work of a failed request.
  const others = requests.filter((request) => !repeating.includes(request));
  const onlyInSum = findSurplus(others).map((difference) =>
    isGuessed(difference) ? difference : { ...difference, ...unattributed },
  );
  return [...provenById, ...onlyInSum];
}

/**
 * Lists the requests that are known to account for one copy of each write: those that were acknowledged, or have stored
 * a usual write with their id. If there are none, it lists the failed requests that overlapped with other work.
 */
function listAccountable(profile: Profile, requests: readonly FaultRequest[]): FaultRequest[] {
  const isUsual = ({ key }: Write): boolean => countUsualRuns(profile.writes, key) > 0;
  const isAccountable = (request: FaultRequest): boolean =>
    request.isAcknowledged || listStoredWrites(selectTraceable(request)).some(isUsual);
  // A failed request that ran alone has all of its own statements, and `compareFailures` judges those.
  const counted = requests.filter(({ isAcknowledged, isAlone }) => isAcknowledged || !isAlone);
  const [first, ...others] = counted.filter(isAccountable);
  if (first === undefined) return counted;
  // A sum allows one copy of each write for each listed request. The statements of the unlisted requests must count in
  // it without allowing a further copy, so they are added to a listed one. They may belong to any, so the first will do.
  const stray = counted.filter((request) => !isAccountable(request)).flatMap(({ statements }) => statements);
  return [{ ...first, statements: [...first.statements, ...stray] }, ...others];
}

/**
 * Looks for the repetitions that the sum of all `requests` cannot show. That sum allows one copy of each write for each
 * request, so a failed request that stored nothing would make room for another one's duplicate.
 */
export function compareRepeats(profile: Profile, requests: readonly FaultRequest[]): WriteComparison {
  const counted = listAccountable(profile, requests);
  const differences = [...listSurplus(profile, counted), ...listUnprovenRepeats(profile, counted)];
  return { result: decideResult(differences, { isAcknowledged: true }), committed: [], differences };
}
