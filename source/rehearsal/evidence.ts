/**
 * Turns what a rehearsal has observed into the plain evidence that drills/judge/rehearsal.ts gets: the result of each
 * trial, and what the trials could not test. The evidence contains none of the application's data. state.ts defines the
 * terms. `rehearsal.path` is what was learned from the clean requests, and its `expectation` is what each must store.
 */

import { clip } from '../base/format.ts';
import type { RehearsedFault } from '../drills/judge/rehearsal.ts';
import { judgeTrial } from '../drills/judge/trial.ts';
import {
  isDamaged,
  isGuessed,
  type Trial,
  type WriteComparison,
  type WriteDifference,
} from '../model/drills/rehearsal.ts';
import { systemTitle } from '../systems/systems.ts';
import type { Expectation } from './expectation.ts';
import type { TracedRequest } from './request-log.ts';
import { type FaultFinding, selectWorstFinding } from './rows/failure-judge.ts';
import type { Profile } from './rows/profile.ts';
import { mayBelongToQueue } from './rows/repeat-judge.ts';
import { allTables, toTableId } from './rows/types.ts';
import type { Rehearsal, TrialRun } from './state.ts';
import { decideResult } from './trace/compare.ts';
import { recordsActivity } from './trace/expected.ts';
import { doubtGuesses } from './trace/guesses.ts';
import { isAccepted } from './trace/purpose.ts';
import { isStored, listStoredWrites } from './trace/stored.ts';
import { type TracedStatement, toStatementKey } from './trace/types.ts';

const maxListedStatements = 3;

export const findCutRequest = ({ requests }: Pick<TrialRun, 'requests'>): TracedRequest | undefined =>
  requests.find(({ cut }) => cut !== null);

/** Whether the statement that was cut, or the work that it was to commit, was sent again and committed. */
export function isResent(
  { cut, statements }: Pick<TracedRequest, 'cut' | 'statements'>,
  expectation: Pick<Expectation, 'writes'>,
): boolean {
  if (cut === null) return false;
  const writes = statements.filter(({ transaction, role }) => transaction === cut.transaction && role === 'write');
  // If the cut hit a COMMIT, look for a second run of the transaction's last write.
  const original = cut.role === 'end' ? (writes.at(-1) ?? cut) : cut;
  const formatSelectors = ({ changes }: TracedStatement): string => changes.map(({ selector }) => selector).join();
  const runs = statements.filter(({ text }) => text === original.text);
  // A clean request may itself run one INSERT several times, as for a message's sender and its recipient. Only a run
  // beyond that usual number is a resend.
  const usualRuns = expectation.writes.filter(({ example }) => example.statement.text === original.text).length;
  if (original.changes.length === 1 && runs.length <= usualRuns) return false;

  const afterReconnect = runs.filter(({ number, connection }) => number > cut.number && connection !== cut.connection);
  const hasSucceeded = ({ fate, role, error }: TracedStatement): boolean =>
    fate === 'committed' || (role !== 'write' && error === null);
  // A selector has the values that choose the rows, such as the 3 in `WHERE id = 3`.
  return afterReconnect.some((run) => hasSucceeded(run) && formatSelectors(run) === formatSelectors(original));
}

/** Health checks can add to the sum of the writes, so beside them it proves only that a write is missing. */
function removeSurplus(totals: WriteComparison): WriteComparison {
  const differences = totals.differences.filter(({ kind }) => kind === 'missing');
  return { ...totals, result: decideResult(differences, { isAcknowledged: true }), differences };
}

/**
 * Returns the worst finding about the trial's requests that were not cut. It judges their writes in total, and each
 * failed request by itself.
 */
function compareUncutRequests({ path, apps, writes }: Rehearsal, run: TrialRun): FaultFinding | null {
  if (writes === null || !path?.expectation.isVisible) return null;
  const requests = run.requests.filter(({ cut }) => cut === null);
  const hasHealthChecks = apps.length > 1;
  const inFailedRequests = path.expectation.compareFailures(requests, hasHealthChecks);
  // The sum means nothing if the application is broken.
  if (run.observation.health !== 'working') return selectWorstFinding(inFailedRequests) ?? null;

  const totals = path.expectation.compareTotals(requests);
  const inTotal = { data: hasHealthChecks ? removeSurplus(totals) : totals };
  const repeats = path.expectation.compareRepeats(requests, (statement) => writes.log.mayBeHealthCheck(statement));
  return selectWorstFinding([inTotal, { data: repeats }, ...inFailedRequests]) ?? inTotal;
}

/**
 * Compares a trial's requests with clean ones. The result is that of the request that was cut, unless only the others
 * show damage. Returns null if the relays see no write to compare.
 */
function compareRequests(rehearsal: Rehearsal, run: TrialRun): WriteComparison | null {
  const { path } = rehearsal;
  if (!path?.expectation.isVisible) return null;
  const raced = run.requests.find(({ twin }) => twin !== null);
  if (raced !== undefined) return path.expectation.compareRace(raced);
  const cutRequest = findCutRequest(run);
  const others = compareUncutRequests(rehearsal, run)?.data ?? null;
  if (cutRequest === undefined) return others;
  const own = path.expectation.compare(cutRequest, { isAcknowledged: cutRequest.isAcknowledged });
  return isDamaged(others) && !isDamaged(own) ? others : own;
}

/**
 * Judges a trial's writes. If some were still missing when the fault was released or the application was restarted,
 * `run.owed` has the requests as they were then, and those are judged. Of what came later, only a duplicate counts.
 */
export function compareRun(rehearsal: Rehearsal, run: TrialRun): WriteComparison | null {
  const current = compareRequests(rehearsal, run);
  if (run.owed === null) return current;
  const beforeRestart = compareRequests(rehearsal, { ...run, requests: run.owed.requests });
  return current?.result === 'repeated' ? current : beforeRestart;
}

export function hasProvenDuplicate(rehearsal: Rehearsal, run: TrialRun): boolean {
  // A race sends one id twice, which may rightly be stored twice, so the read does not judge it.
  const requests = run.planned.subject.kind === 'race' ? [] : run.requests;
  const duplicatedIds = rehearsal.writes?.tally(requests).duplicatedIds ?? [];
  return duplicatedIds.length > 0 || compareRun(rehearsal, run)?.result === 'repeated';
}

/**
 * Reports the writes that were still missing when the fault was released or the application was restarted. They count
 * as lost whatever later reads find. If they did arrive afterwards, the result says which of the two events it took.
 */
function describeOwedWork(rehearsal: Rehearsal, run: TrialRun): Partial<Trial> {
  const { owed, wait, requests } = run;
  const hasFailed = run.observation.health !== 'working' || hasProvenDuplicate(rehearsal, run);
  const isInterrupted = wait === 'interrupted';
  // The shortened wait proves no loss, and does not weaken the failure.
  if (isInterrupted && hasFailed) return {};
  if (owed === null || rehearsal.writes === null) return isInterrupted ? { isInterrupted } : {};

  const current = rehearsal.writes.tally(requests);
  const lostIds = [...new Set([...owed.lostIds, ...current.lostIds])];
  if (isInterrupted) return { lostIds, isInterrupted };

  const wasIncomplete = owed.lostIds.length > 0 || isDamaged(compareRun(rehearsal, run));
  const isComplete = current.lostIds.length + current.unread === 0 && !isDamaged(compareRequests(rehearsal, run));
  if (!wasIncomplete || !isComplete) return { lostIds };
  return owed.until === 'restart' ? { lostIds, needsRestart: true } : { lostIds, needsRelease: true };
}

/**
 * A read shows that the request's work is stored, but not by which write. So it speaks for the queue that leads to that
 * work, and for the request's only other target, but not for a `charge()` beside the INSERT of an order.
 */
function mayReadShow(profile: Profile, difference: WriteDifference): boolean {
  if (isGuessed(difference) || difference.mayFireTrigger) return false;
  const work = profile.writes.filter(
    ({ isJudged, purpose, example }) => isJudged && purpose !== 'transient' && !mayBelongToQueue(profile, example),
  );
  const targets = new Set(work.map(({ example }) => example.target));
  return !targets.has(difference.target) || targets.size === 1;
}

/**
 * Whether the user's read can settle each difference whose weight is `unknown`, as it can for a job, or for a function
 * that gets the id. The read shows only whether the id is stored, and perhaps how often, or else it is a counter.
 */
function isCoveredByRead({ writes, path }: Rehearsal, { check }: TrialRun, { differences }: WriteComparison): boolean {
  if (writes === null || path === null) return false;
  const { timing, profile } = path.expectation;
  const doubts = differences.filter(({ weight }) => weight === 'unknown');
  if (!doubts.every((difference) => mayReadShow(profile, difference))) return false;
  if (!writes.hasRead) return check?.result === 'passed' && check.isCounterOnly === true;

  return doubts.every(({ kind, target, reason }) => {
    if (reason === 'possible-copy' || reason === 'unattributed') return false;
    if (kind === 'changed' && reason !== 'opaque') return false;
    if (kind === 'unexpected' && !timing.hasWorker) return false;
    // Any difference but a missing write may be a duplicate, which only a read that counts can rule out.
    if (kind !== 'missing' && !writes.countsCopies) return false;
    // The read covers only a worker's work, or a write whose transaction carries the id.
    return (
      timing.hasWorker || profile.writes.some(({ example, isTraceable }) => example.target === target && isTraceable)
    );
  });
}

/** `isRunning`: the rehearsal is still in progress, so damage may not have had its confirming run yet. */
function toTrial(rehearsal: Rehearsal, run: TrialRun, { isRunning = false } = {}): Trial {
  const { writes, path } = rehearsal;
  const isRace = run.planned.subject.kind === 'race';
  // A race sends one id twice, which may rightly be stored twice, so the read does not judge it.
  const readBack = writes?.tally(isRace ? [] : run.requests) ?? { lostIds: [], duplicatedIds: [], unread: 0 };
  const trial: { -readonly [Key in keyof Trial]: Trial[Key] } = {
    ...run.planned.subject,
    ...run.observation,
    ...readBack,
    ...describeOwedWork(rehearsal, run),
  };
  const cutRequest = findCutRequest(run);
  if (cutRequest !== undefined && path !== null) trial.isResent = isResent(cutRequest, path.expectation);
  const writeId = cutRequest?.id ?? compareUncutRequests(rehearsal, run)?.id;
  if (writeId !== undefined && writes?.hasId) trial.writeId = writeId;
  if (run.check !== null) trial.check = run.check;
  if (isRace && writes?.hasId) trial.writeId = run.requests[0]?.id ?? '';
  if (trial.health === 'stalled' && run.repetition?.observation.health === 'working') trial.needsEarlierTrials = true;

  const comparison = compareRun(rehearsal, run);
  if (comparison === null) return trial;
  const data = doubtGuesses(comparison, rehearsal.accepted);
  trial.data = data;
  if (data.result === 'unknown' && !isRace) trial.isCoveredByRead = isCoveredByRead(rehearsal, run, data);
  if (isDamaged(data) && !isRunning && run.observation.health === 'working')
    trial.isConfirmed = run.repetition !== null && isDamaged(compareRun(rehearsal, run.repetition));
  return trial;
}

/**
 * Chooses which run to report for a trial that had to run again. That is the last run, unless it has no failure and an
 * earlier run has stored a duplicate. A possible duplicate in an earlier run replaces only a pass.
 */
function selectReportedRun(rehearsal: Rehearsal, run: TrialRun): TrialRun {
  const earlierRuns = rehearsal.replacedRuns.filter((earlier) => earlier !== run && earlier.planned === run.planned);
  if (earlierRuns.length === 0) return run;
  const { failures, doubts } = judgeTrial(toTrial(rehearsal, run));
  if (failures.length > 0) return run;

  function hasPossibleDuplicate(earlier: TrialRun): boolean {
    const differences = compareRun(rehearsal, earlier)?.differences ?? [];
    return differences.some(({ kind, weight }) => kind === 'repeated' && weight === 'unknown');
  }
  const proven = earlierRuns.find((earlier) => hasProvenDuplicate(rehearsal, earlier));
  const possible = doubts.length === 0 ? earlierRuns.find(hasPossibleDuplicate) : undefined;
  const replaced = proven ?? possible;
  if (replaced === undefined) return run;
  // The exit that ended the earlier run may have been another trial's.
  const observation = replaced.observation.health === 'exited' ? run.observation : replaced.observation;
  return { ...replaced, observation, repetition: run };
}

/**
 * Whether the verdict depends on this statement. It does not if the statement only changes a table whose differences
 * the user has accepted, or only records the current time.
 */
function isImportant({ path }: Rehearsal, { changes }: TracedStatement): boolean {
  return changes.some(({ target, verb }) => {
    const known = path?.expectation.writes.filter(({ example }) => example.target === target && example.verb === verb);
    return (
      !known?.length ||
      known.some(({ isJudged, purpose, example }) => isJudged || (purpose !== 'accepted' && !recordsActivity(example)))
    );
  });
}

/** Whether a cut was never reached, and does not matter: a cache may have spared the read, or the BEGIN was a poller's. */
function isNegligible(rehearsal: Rehearsal, { planned, observation }: TrialRun): boolean {
  const { point, subject } = planned;
  const isMissed = observation.contact === 'missed' && observation.health === 'working' && !observation.isSuspected;
  if (point === undefined || !isMissed || rehearsal.only.includes(subject.id)) return false;
  // The only point that counts as a write without having one is the answer to a worker's poll.
  const deliversJob = point.isWrite && point.writes.length === 0;
  return !deliversJob && !point.writes.some((statement) => isImportant(rehearsal, statement));
}

function summarize(statements: readonly TracedStatement[]): string[] {
  const summaries = new Set(statements.map(({ summary }) => clip(summary, 60)));
  return [...summaries].slice(0, maxListedStatements);
}

/**
 * Lists the writes that no trial cuts. If only some clean requests have such writes, those that lack the request's id
 * are taken for background work, and are left out.
 */
function listUncutWrites(rehearsal: Rehearsal): string[] {
  const all = rehearsal.path?.uncut ?? [];
  const byRequest = all.map((statements) => statements.filter((statement) => isImportant(rehearsal, statement)));
  if (byRequest.every(({ length }) => length > 0)) return summarize(byRequest[0] ?? []);
  return summarize(byRequest.flat().filter(({ carriesId }) => carriesId));
}

/** Lists what clean requests stored with their id after the learning had stopped watching them. */
function listLateWrites(rehearsal: Rehearsal): string[] {
  const { writes, path, runs, replacedRuns } = rehearsal;
  const tested = new Set([...runs, ...replacedRuns].flatMap(({ requests }) => requests));
  const firstTested = writes?.log.requests.find((request) => tested.has(request));
  if (writes === null || path === null || firstTested === undefined) return [];
  const cut = new Set(path.points.flatMap((point) => point.writes.map(toStatementKey)));
  const clean = writes.log.requests.slice(0, writes.log.requests.indexOf(firstTested));
  const logged = clean.flatMap((request) => [...request.logged]);
  const late = logged.filter(({ isLate }) => isLate).map(({ statement }) => statement);
  const storesData = ({ changes }: TracedStatement): boolean =>
    changes.some((change) => isStored(change) && change.action !== 'remove');
  return summarize(
    late.filter((statement) => statement.carriesId && storesData(statement) && !cut.has(toStatementKey(statement))),
  );
}

/**
 * Counts the test writes that may have left data. That includes a write without an answer, unless the application never
 * connected to a server. The second request of a race (`twin`) counts too.
 */
function countPossibleWrites({ writes, relays }: Rehearsal): number {
  const hasConnected = relays.some(({ counts }) => counts.accepted > 0);
  const attempts = writes?.ledger.log.attempts ?? [];
  const requests = writes?.log.requests ?? [];
  // An application may refuse a request that it has stored, as when its own retry meets the first row.
  const stored = new Set(requests.filter((request) => listStoredWrites(request).length > 0).map(({ id }) => id));
  const possible = attempts.filter(
    ({ id, outcome }) => outcome === 'acked' || stored.has(id) || (hasConnected && outcome !== 'failed'),
  );
  return possible.length + requests.filter(({ twin }) => twin !== null).length;
}

/** Whether neither the relay nor a read or a check sees any data of a clean request. */
function hasUnseenWrite({ path, writes, verifyData }: Rehearsal): boolean {
  if (path === null || writes?.hasRead) return false;
  const isSeenByCheck = verifyData !== null && path.written.size > 0;
  const isSeenByRelay = path.expectation.writes.some((write) => write.isRequired && !recordsActivity(write.example));
  return !isSeenByCheck && !isSeenByRelay;
}

/** Lists the unreadable tables that a cut or a race may have changed, such as "orders (permission denied)". */
function listUnreadTables({ runs }: Rehearsal): string[] {
  const judged = runs.flatMap(({ requests }) => requests.filter(({ cut, twin }) => cut !== null || twin !== null));
  const texts = judged.flatMap(({ rows, statements }) =>
    rows.unread
      .filter(
        (unread) => unread.table === allTables || statements.some(({ tables }) => tables?.includes(toTableId(unread))),
      )
      .map(({ system, table, why }) => `${table === allTables ? systemTitle(system) : table} (${why})`),
  );
  return [...new Set(texts)];
}

/**
 * Lists the queues from which a clean request's worker takes more jobs than any statement has added, so that the jobs
 * come from somewhere that the relays do not see.
 */
function listUnfedQueues({ path }: Rehearsal): string[] {
  const writes = path?.expectation.writes.map(({ example }) => example) ?? [];
  // A function or a script may have added the jobs.
  if (writes.some(({ action, statement }) => action === 'opaque' && !statement.deliversJob)) return [];
  const deliveries = writes.filter(({ action, statement }) => action === 'remove' && statement.deliversJob);
  const additions = writes.filter(({ action }) => action !== 'remove');
  const countIn = (queue: string, list: typeof writes): number => list.filter(({ target }) => target === queue).length;
  const queues = [...new Set(deliveries.map(({ target }) => target))];
  return queues.filter((queue) => countIn(queue, deliveries) > countIn(queue, additions));
}

/** Lists the tables and keys in which the faults could not tell a request's repeated write from a health check's write. */
function listSharedTargets({ path, writes, runs }: Rehearsal): string[] {
  const hasFault = runs.some(({ planned }) => planned.point === undefined);
  if (path === null || writes === null || !hasFault) return [];
  const withoutId = path.expectation.writes.filter(({ isJudged, isTraceable }) => isJudged && !isTraceable);
  const targets = new Set(withoutId.map(({ example }) => example.target));
  return [...targets].filter((target) => writes.log.isWrittenByHealthCheck(target));
}

export function collectEvidence(rehearsal: Rehearsal, isRunning: boolean): RehearsedFault {
  const { writes, path } = rehearsal;
  const runs = rehearsal.runs.map((run) => selectReportedRun(rehearsal, run));
  const order = (run: TrialRun): number => run.planned.subject.statement?.number ?? Number.MAX_SAFE_INTEGER;
  const significant = runs.filter((run) => !isNegligible(rehearsal, run));
  const reported = significant.length > 0 ? significant : runs;
  const requests = countPossibleWrites(rehearsal);
  const isUnaccepted = (name: string): boolean => !isAccepted({ name }, rehearsal.accepted);

  return {
    kind: 'rehearsed',
    trials: reported.toSorted((a, b) => order(a) - order(b)).map((run) => toTrial(rehearsal, run, { isRunning })),
    plannedTrials: rehearsal.plannedCount,
    idPrefix: writes?.hasId && requests > 0 ? writes.ledger.idPrefix : null,
    requests,
    hasWrite: writes !== null,
    hasServer: rehearsal.launcher !== null,
    isBypassed: rehearsal.isBypassed,
    cleanAnswer: path?.cleanAnswer ?? null,
    hasUnseenWrite: hasUnseenWrite(rehearsal),
    hasUnseenId: path?.hasUnseenId ?? false,
    hasUnseenWorker: path?.hasUnseenWorker ?? false,
    hasTwoPhaseCommit: path?.hasTwoPhaseCommit ?? false,
    uncutWrites: listUncutWrites(rehearsal),
    lateWrites: listLateWrites(rehearsal),
    endedWrites: summarize(rehearsal.endedWrites),
    backgroundTargets: writes?.log.background.listTargets().filter(isUnaccepted) ?? [],
    unreadTables: listUnreadTables(rehearsal),
    unfedQueues: listUnfedQueues(rehearsal).filter(isUnaccepted),
    sharedTargets: listSharedTargets(rehearsal),
    doubledTables: path?.expectation.listDoubledTables() ?? [],
    hasRaces: rehearsal.hasRaces,
    negligibleTrials: runs.length - reported.length,
    unusedServers: rehearsal.canBypassRelays ? rehearsal.unused.map(({ name }) => name) : [],
    unmatched: rehearsal.unmatched,
    limitMs: rehearsal.limitMs,
    settleMs: path?.expectation.timing.hasWorker ? rehearsal.settleMs : null,
  };
}
