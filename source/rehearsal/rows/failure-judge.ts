/**
 * Looks for failed requests that stored part of their work during a fault, which the sum of all writes (`compareTotals`)
 * cannot show. repeat-judge.ts looks for repeated writes. The code is pure.
 *
 * The `Profile` has what clean requests store. Each request carries a unique id, and a write is *traceable* if its
 * transaction contains that id. A write is *judged* if it can fail a trial, *required* if every clean request makes it,
 * and *regular* if they all make it equally often.
 */
import type { WriteComparison, WriteDifference } from '../../model/drills/rehearsal.ts';
import { decideResult, toDifference } from '../trace/compare.ts';
import { countUsualRuns, type ExpectedWrite } from '../trace/expected.ts';
import { listOpenGuesses } from '../trace/guesses.ts';
import { isInDoubt, isStored, listStoredWrites, listWrites, type RequestTrace } from '../trace/stored.ts';
import { compareRequest } from './judge.ts';
import type { Profile } from './profile.ts';
import type { ObservedRequest } from './types.ts';

export type FaultRequest = ObservedRequest & {
  readonly isAcknowledged: boolean;
  /** Neither another request nor a worker ran beside it, so the statements without an id are its own too. */
  readonly isAlone: boolean;
};

/** `id` is that of the failed request. A finding without one concerns the sum of the requests. */
export type FaultFinding = { readonly id?: string | undefined; readonly data: WriteComparison };

/** The weight of a difference that cannot be traced to one request. */
export const unattributed = { weight: 'unknown', reason: 'unattributed' } as const;

const hasWorker = ({ writes }: Profile): boolean => writes.some(({ example }) => example.statement.deliversJob);

const mayHaveStored = (request: ObservedRequest): boolean =>
  listWrites(request).some((write) => isStored(write) || isInDoubt(write));

/** Keeps the transactions that carry the request's id. */
export function selectTraceable(request: RequestTrace): RequestTrace {
  const { statements } = request;
  const named = new Set(statements.filter(({ carriesId }) => carriesId).map(({ transaction }) => transaction));
  return { ...request, statements: statements.filter(({ transaction }) => named.has(transaction)) };
}

/**
 * Judges a request that overlapped with other work. Only the transactions that carry its id are known to be its own, so
 * the tables of all other writes count as unread.
 */
export function compareTraceable(profile: Profile, { id = '', statements, rows }: ObservedRequest): WriteComparison {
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
    (stored.get(key)?.length ?? 0) / countUsualRuns(judged, key);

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

const damageWorstFirst: readonly WriteComparison['result'][] = ['repeated', 'dropped', 'partial'];

/**
 * Returns the worst damage. Without damage, it merges all findings that are `unknown` or rest on a guess, because a
 * read may settle some of them but not the others.
 */
export function selectWorstFinding(findings: readonly FaultFinding[]): FaultFinding | undefined {
  const [damage] = damageWorstFirst.flatMap((result) => findings.filter(({ data }) => data.result === result));
  if (damage !== undefined) return damage;
  const doubts = findings.filter(({ data }) => data.result === 'unknown');
  const withGuesses = findings.filter(({ data }) => listOpenGuesses(data).length > 0);
  const first = doubts[0] ?? withGuesses[0];
  if (first === undefined) return undefined;
  const differences = [
    ...doubts.flatMap(({ data }) => data.differences),
    ...withGuesses.flatMap(({ data }) => listOpenGuesses(data)),
  ];
  const distinct = new Map(differences.map((difference) => [JSON.stringify(difference), difference]));
  const result = doubts.length > 0 ? 'unknown' : 'all';
  return { ...first, data: { ...first.data, result, differences: [...distinct.values()] } };
}
