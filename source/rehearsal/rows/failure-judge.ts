/**
 * Judges the requests that were sent during a fault. `compareTotals` checks only the sum of their writes. This file
 * adds what that sum cannot show: a failed request that stored part of its work, a repeated call or UPDATE, and
 * a repetition that is hidden because other requests stored nothing. The code is pure.
 *
 * The `Profile` has what clean requests store. Each request carries a unique id, and a write is *traceable* if its
 * transaction contains that id. A *call* of a function or a script has an unknown effect, and the action `opaque`.
 * A write is *judged* if it can fail a trial, *required* if every clean request makes it, and *regular* if they all make
 * it equally often.
 */
import type { WriteComparison, WriteDifference } from '../../model/drills/rehearsal.ts';
import { compareTotals, decideResult, toDifference } from '../trace/compare.ts';
import type { ExpectedWrite } from '../trace/expected.ts';
import { judgeRewrite } from '../trace/rewrites.ts';
import { isInDoubt, isStored, listStoredWrites, listWrites, type RequestTrace, type Write } from '../trace/stored.ts';
import { compareRequest } from './judge.ts';
import type { Profile } from './profile.ts';
import { listTables, mayFireTrigger, reaches } from './reach.ts';
import type { ObservedRequest } from './types.ts';

export type FaultRequest = ObservedRequest & {
  readonly isAcknowledged: boolean;
  /** Neither another request nor a worker ran beside it, so the statements without an id are its own too. */
  readonly isAlone: boolean;
};

/** `id` is that of the failed request. A finding without one concerns the sum of the requests. */
export type FaultFinding = { readonly id?: string | undefined; readonly data: WriteComparison };

const unattributed = { weight: 'unknown', reason: 'unattributed' } as const;

const hasWorker = ({ writes }: Profile): boolean => writes.some(({ example }) => example.statement.deliversJob);

const mayHaveStored = (request: ObservedRequest): boolean =>
  listWrites(request).some((write) => isStored(write) || isInDoubt(write));

/** Keeps the transactions that carry the request's id. */
function selectTraceable(request: RequestTrace): RequestTrace {
  const { statements } = request;
  const named = new Set(statements.filter(({ carriesId }) => carriesId).map(({ transaction }) => transaction));
  return { ...request, statements: statements.filter(({ transaction }) => named.has(transaction)) };
}

/**
 * Judges a request that overlapped with other work. Only the transactions that carry its id are known to be its own, so
 * the tables of all other writes count as unread.
 */
function compareTraceable(profile: Profile, { id = '', statements, rows }: ObservedRequest): WriteComparison {
  const unread = [...(rows?.unread ?? [])];
  for (const { example } of profile.writes.filter(({ isTraceable }) => !isTraceable)) {
    const { server, system, tables = [] } = example.statement;
    for (const tableId of tables)
      unread.push({ server, system, table: tableId.slice(`${server} `.length), why: 'its writes carry no id' });
  }
  const own = { ...selectTraceable({ id, statements }), rows: rows && { changes: rows.changes, unread } };
  return compareRequest({ ...profile, writes: profile.writes.filter(({ isTraceable }) => isTraceable) }, own);
}

/**
 * Looks for half-stored requests among the writes that carry no id, and so cannot be given to one request. If each
 * request is stored whole or not at all, 10 stored `INSERT INTO orders` come with 10 stored `UPDATE stock`. Returns the
 * writes whose count differs, and those whose count varies anyway if a failed request may have stored something.
 */
function listUnattributed(profile: Profile, requests: readonly FaultRequest[]): WriteDifference[] {
  const stored = Map.groupBy(requests.flatMap(listStoredWrites), ({ key }) => key);
  // A queue's own scripts run once for each attempt, or for each batch.
  const isQueueScript = ({ example }: ExpectedWrite): boolean => hasWorker(profile) && example.action === 'opaque';
  const judged = profile.writes.filter((write) => write.isJudged && write.isRequired && !isQueueScript(write));
  const countRequests = ({ example: { key } }: ExpectedWrite): number =>
    (stored.get(key)?.length ?? 0) / judged.filter(({ example }) => example.key === key).length;

  const regular = judged.filter(({ isRegular }) => isRegular);
  // One regular write, with the id if possible, tells how many requests were stored.
  const reference = regular.find(({ isTraceable }) => isTraceable) ?? regular[0];
  const acknowledged = requests.filter(({ isAcknowledged }) => isAcknowledged).length;
  const expectedCount = reference === undefined ? acknowledged : countRequests(reference);
  const mayFailureHaveStored = requests.some((request) => !request.isAcknowledged && mayHaveStored(request));
  const differences: WriteDifference[] = [];
  for (const write of judged.filter(({ isTraceable }) => !isTraceable)) {
    const surplus = countRequests(write) - expectedCount;
    if (write.isRegular && surplus !== 0)
      differences.push(toDifference(write.example, surplus < 0 ? 'missing' : 'unexpected', unattributed));
    if (!write.isRegular && mayFailureHaveStored)
      differences.push(toDifference(write.example, 'unobserved', unattributed));
  }
  return differences;
}

/** Lists the findings about the failed ones among all `requests` of a fault. */
export function compareFailures(profile: Profile, requests: readonly FaultRequest[]): FaultFinding[] {
  const failed = requests.filter(({ isAcknowledged }) => !isAcknowledged);
  const findings = failed.filter(mayHaveStored).map((request) => ({
    id: request.id,
    data: request.isAlone ? compareRequest(profile, request) : compareTraceable(profile, request),
  }));
  if (failed.every(({ isAlone }) => isAlone)) return findings;
  const differences = listUnattributed(profile, requests);
  const result = decideResult(differences, { isAcknowledged: false });
  return [...findings, { data: { result, committed: [], differences } }];
}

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
  const usualCount = profile.writes.filter((write) => write.example.key === example.key).length;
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
function mayBelongToQueue({ writes }: Profile, write: Write): boolean {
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

/** Lists the repeated writes that add or adjust. */
function listSurplus(profile: Profile, requests: readonly FaultRequest[]): WriteDifference[] {
  // Without acknowledgements no write can be missing, so `compareTotals` reports only the repeated ones.
  const acknowledged = 0;
  const findSurplus = (traces: readonly RequestTrace[]) =>
    compareTotals(profile.writes, traces, acknowledged).differences;
  const repeating = requests.filter(
    (request) => request.isAcknowledged && findSurplus([selectOwnStatements(request)]).length > 0,
  );
  const traced = repeating.flatMap((request) => compareTraceable(profile, request).differences);
  // A surplus write without the id may also be the late work of a failed request.
  const inSum = findSurplus(requests.filter((request) => !repeating.includes(request)));
  return [
    // Missing writes are judged by their sum.
    ...traced.filter(({ kind }) => kind !== 'missing'),
    ...inSum.map((difference) => ({ ...difference, ...unattributed })),
  ];
}

/**
 * Lists the requests that are known to account for one copy of each write: those that were acknowledged, or have stored
 * a usual write with their id. The statements of the other requests may belong to any request. They are added to the
 * first listed one, so that they count in the sum without allowing a further copy.
 */
function listAccountable(profile: Profile, requests: readonly FaultRequest[]): FaultRequest[] {
  const isUsual = ({ key }: Write): boolean => profile.writes.some(({ example }) => example.key === key);
  const isAccountable = (request: FaultRequest): boolean =>
    request.isAcknowledged || listStoredWrites(selectTraceable(request)).some(isUsual);
  // A failed request that ran alone has all of its own statements, and `compareFailures` judges those.
  const counted = requests.filter(({ isAcknowledged, isAlone }) => isAcknowledged || !isAlone);
  const [first, ...others] = counted.filter(isAccountable);
  if (first === undefined) return counted;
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

const damageWorstFirst: readonly WriteComparison['result'][] = ['repeated', 'dropped', 'partial'];

/**
 * Returns the worst damage. Without damage, it merges all findings whose result is `unknown`, because a read may settle
 * some of them but not the others.
 */
export function selectWorstFinding(findings: readonly FaultFinding[]): FaultFinding | undefined {
  const [damage] = damageWorstFirst.flatMap((result) => findings.filter(({ data }) => data.result === result));
  if (damage !== undefined) return damage;
  const doubts = findings.filter(({ data }) => data.result === 'unknown');
  const [first] = doubts;
  if (first === undefined) return undefined;
  const differences = doubts.flatMap(({ data }) => data.differences);
  const distinct = new Map(differences.map((difference) => [JSON.stringify(difference), difference]));
  return { ...first, data: { ...first.data, differences: [...distinct.values()] } };
}
