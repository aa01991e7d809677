/**
 * Holds what a request is expected to store, and how long that takes, and compares the requests of trials with that.
 * The expectation is a *profile* (rows/profile.ts), learned from *samples*: clean requests, which met no fault. More
 * samples are added during the rehearsal.
 */

import { waitUntil } from '../base/wait.ts';
import type { WriteComparison, WriteDifference } from '../model/drills/rehearsal.ts';
import type { TracedRequest } from './request-log.ts';
import { compareFailures, type FaultFinding, type FaultRequest } from './rows/failure-judge.ts';
import { compareRequest } from './rows/judge.ts';
import { learnProfile, type Profile } from './rows/profile.ts';
import { compareRace, listDoubledTables } from './rows/race-judge.ts';
import { compareRepeats } from './rows/repeat-judge.ts';
import type { ObservedRequest } from './rows/types.ts';
import type { RowWatch } from './rows/watch.ts';
import { compareTotals } from './trace/compare.ts';
import { type ExpectedWrite, recordsActivity } from './trace/expected.ts';
import { listStoredWrites } from './trace/stored.ts';
import type { TracedStatement } from './trace/types.ts';

/** A request counts as finished once it has caused no statement for this long. */
export const quietMs = 120;
/** Replaces `quietMs` for a request that has made all its writes, if no statements usually follow the response. */
const shortQuietMs = 30;
const maxQuietWaitMs = 2_000;
const minReachMs = 1_000;
const intervalMs = 10;
/** Beyond this many samples, a clean request is kept only if it shows something new. */
const usualSamples = 12;

type Timing = {
  /** Some statements follow the response. */
  readonly hasTail: boolean;
  /** Work goes on after the response: a statement writes or fetches a job, or the write becomes readable late. */
  readonly hasWorker: boolean;
  /** For how long after its response a request usually causes statements. */
  readonly windowMs: number;
};

/** An acknowledged request must have stored all its writes. A failed one may also have stored nothing. */
type Outcome = { readonly isAcknowledged: boolean };

export async function waitForQuiet(request: TracedRequest, signal: AbortSignal, ms = quietMs): Promise<void> {
  const isQuiet = (): boolean => performance.now() - request.lastActivityAt >= ms;
  await waitUntil(isQuiet, { intervalMs, timeoutMs: maxQuietWaitMs, signal });
}

/** Lists the work that is still undone: missing writes, and jobs or locks that were not removed. */
export const listMissing = ({ differences }: WriteComparison): readonly WriteDifference[] =>
  differences.filter(({ kind, weight }) => (kind === 'missing' || kind === 'left') && weight !== 'harmless');

/** Takes the statements that have ended by now. `rows` is shared with the request, so later readings still count. */
const toSample = ({ id, statements, rows }: TracedRequest): ObservedRequest => ({
  id,
  statements: statements.filter(({ fate }) => fate !== 'open'),
  rows,
});

/**
 * Whether the request did just what the profile says. Even most harmless differences count, since one may be a lock
 * that expires. Rows are compared only for a request that was cut.
 */
function matchesProfile(profile: Profile, { id, statements, rows, cut }: TracedRequest): boolean {
  const observed = cut === null ? { id, statements } : { id, statements, rows };
  const isAcknowledged = true;
  const { differences } = compareRequest(profile, observed, isAcknowledged);
  return differences.every(({ reason }) => reason === 'same-result' || reason === 'bookkeeping');
}

export class Expectation {
  readonly timing: Timing;
  /** How long to wait after a response for a statement that the request usually causes, such as a worker's. */
  readonly reachMs: number;
  profile: Profile;
  /** The profile of a request that is sent twice in sequence, with which races are compared. */
  #pairProfile: Profile;
  readonly #rows: RowWatch;
  /** A comparison holds until the profile changes, or the request gains a statement or a row. */
  readonly #comparisons = new WeakMap<TracedRequest, { profile: Profile; state: string; data: WriteComparison }>();

  /** `accepted` has the patterns of the tables and keys whose differences the user has accepted. */
  constructor(samples: readonly TracedRequest[], accepted: readonly string[], timing: Timing, rows: RowWatch) {
    this.timing = timing;
    this.reachMs = minReachMs + 2 * timing.windowMs;
    this.profile = learnProfile(samples.map(toSample), accepted);
    this.#pairProfile = learnProfile([], accepted);
    this.#rows = rows;
  }

  get writes(): readonly ExpectedWrite[] {
    return this.profile.writes;
  }

  /** Whether some write is committed by every clean request, so that a trace can show whether the work was done. */
  get isVisible(): boolean {
    return this.writes.some(({ isRequired }) => isRequired);
  }

  /** Learns from a request that met no fault, unless it has stored nothing or its rows have not been read yet. */
  addSample(request: TracedRequest): void {
    const { samples, accepted } = this.profile;
    if (this.hasStoredNothing(request) || this.#rows.isBehind(request.statements)) return;
    if (samples.length >= usualSamples && this.compare(request, { isAcknowledged: true }).result === 'all') return;
    this.profile = learnProfile([...samples, toSample(request)], accepted);
  }

  /**
   * Whether `request` seems to include a late retry of `cut`, the statement at which the previous request was cut. The
   * retry of a statement without an id, such as `UPDATE stock SET sold = 8`, is counted for `request`, which then has one
   * run too many but the usual rows. As a sample, `request` would make the statement look like a loop.
   */
  holdsRetry(request: TracedRequest, cut: TracedStatement | null): boolean {
    if (cut === null || cut.carriesId || request.rows.unread.length > 0) return false;
    const countRuns = ({ statements }: ObservedRequest): number =>
      statements.filter(({ text }) => text === cut.text).length;
    if (this.profile.samples.some((sample) => countRuns(sample) >= countRuns(request))) return false;
    if (this.#rows.isBehind(request.statements)) return false;
    const { differences } = this.compare(request, { isAcknowledged: true });
    return differences.every(({ rows, weight }) => rows === undefined || weight === 'harmless');
  }

  /** Learns from a clean request that was sent twice in sequence. */
  addPair(request: TracedRequest): void {
    const { samples, accepted } = this.#pairProfile;
    this.#pairProfile = learnProfile([...samples, toSample(request)], accepted, this.profile.clocks);
  }

  listDoubledTables(): string[] {
    return listDoubledTables({ single: this.profile, pair: this.#pairProfile });
  }

  /** Compares the request's rows and statements with the profile; only its statements if its rows are not read yet. */
  compare(request: TracedRequest, { isAcknowledged }: Outcome): WriteComparison {
    const { statements, rows } = request;
    if (this.#rows.isBehind(statements)) return this.compareStatements(request, { isAcknowledged });
    const { profile } = this;
    const ended = statements.filter(({ fate }) => fate !== 'open');
    const state = [isAcknowledged, ended.length, rows.changes.length, rows.unread.length].join();
    const known = this.#comparisons.get(request);
    if (known?.profile === profile && known.state === state) return known.data;

    const data = compareRequest(profile, { id: request.id, statements, rows }, isAcknowledged);
    this.#comparisons.set(request, { profile, state, data });
    return data;
  }

  /** Compares only the statements. That needs no reading of rows, so it can be polled to tell when to stop waiting. */
  compareStatements({ id, statements }: TracedRequest, { isAcknowledged }: Outcome): WriteComparison {
    return compareRequest(this.profile, { id, statements }, isAcknowledged);
  }

  compareRace(request: TracedRequest): WriteComparison {
    const acknowledged = [request, request.twin].filter((sent) => sent?.isAcknowledged).length;
    return compareRace({ single: this.profile, pair: this.#pairProfile }, toSample(request), acknowledged);
  }

  compareTotals(requests: readonly TracedRequest[]): WriteComparison {
    return compareTotals(this.writes, requests, requests.filter(({ isAcknowledged }) => isAcknowledged).length);
  }

  /** Judges each failed one of these requests. `hasOtherTraffic`: a health check may make the same writes. */
  compareFailures(requests: readonly TracedRequest[], hasOtherTraffic: boolean): FaultFinding[] {
    return compareFailures(this.profile, this.#toFaultRequests(requests, { hasOtherTraffic }));
  }

  /** Leaves out the statements that may be those of other traffic. */
  compareRepeats(
    requests: readonly TracedRequest[],
    mayBeOtherTraffic: (statement: TracedStatement) => boolean,
  ): WriteComparison {
    const own = this.#toFaultRequests(requests).map((request) => ({
      ...request,
      statements: request.statements.filter((statement) => !mayBeOtherTraffic(statement)),
    }));
    return compareRepeats(this.profile, own);
  }

  #toFaultRequests(requests: readonly TracedRequest[], { hasOtherTraffic = false } = {}): FaultRequest[] {
    return requests.map(({ id, statements, rows, isAcknowledged, isOverlapped }) => ({
      id,
      statements,
      rows: this.#rows.isBehind(statements) ? undefined : rows,
      isAcknowledged,
      isAlone: !isOverlapped && !hasOtherTraffic && !this.timing.hasWorker,
    }));
  }

  hasStoredNothing(request: TracedRequest): boolean {
    return this.isVisible && this.compareStatements(request, { isAcknowledged: false }).result === 'nothing';
  }

  /** Whether the request has no run at all of a write that every clean request has made. */
  lacksWrite(request: TracedRequest): boolean {
    return this.listAbsentWrites(request).length > 0 && !this.isComplete(request);
  }

  /** Lists only the writes that can fail a trial (`isJudged`), and those of jobs and locks (`transient`). */
  listAbsentWrites(request: TracedRequest): TracedStatement[] {
    const stored = new Set(listStoredWrites(request).map(({ key }) => key));
    const isAbsent = ({ isRequired, isJudged, purpose, example }: ExpectedWrite): boolean =>
      isRequired && (isJudged || purpose === 'transient') && !stored.has(example.key);
    return this.writes.filter(isAbsent).map(({ example }) => example.statement);
  }

  /**
   * The `latest` requests lack a write. Returns whether the application may have stopped making it by design, as with a
   * gift for the first customers. An unusual request among `all`, or a worker's missing write, points to damage instead.
   */
  mayHaveStoppedByDesign(latest: readonly TracedRequest[], all: readonly TracedRequest[]): boolean {
    if (latest.some((request) => this.isUnprocessed(request))) return false;
    const absent = new Set(latest.flatMap((request) => this.listAbsentWrites(request)).map(({ text }) => text));
    const logged = all.filter(({ isAcknowledged }) => isAcknowledged).flatMap((request) => [...request.logged]);
    const followsResponse = logged.some(
      ({ statement, isAfterResponse }) => isAfterResponse && absent.has(statement.text),
    );
    if (this.timing.hasWorker && followsResponse) return false;

    // From the last complete request on, each must look like a clean one, either with the write or without it.
    const withoutWrite = learnProfile(latest.map(toSample), this.profile.accepted);
    const lastComplete = all.findLastIndex((request) => !this.lacksWrite(request));
    return all.slice(lastComplete).every((request) => {
      if (listStoredWrites(request).every(recordsActivity) || matchesProfile(this.profile, request)) return true;
      const hasLostWrite = request.statements.some(({ text, fate }) => absent.has(text) && fate !== 'committed');
      return !hasLostWrite && matchesProfile(withoutWrite, request);
    });
  }

  /** Whether the request has stored nothing, or only a job that no worker has fetched. */
  isUnprocessed(request: TracedRequest): boolean {
    const isDelivered = ({ statements }: ObservedRequest): boolean => statements.some(({ deliversJob }) => deliversJob);
    const isWaiting = this.timing.hasWorker && this.profile.samples.every(isDelivered) && !isDelivered(request);
    return this.hasStoredNothing(request) || (isWaiting && this.lacksWrite(request));
  }

  /** Whether the request's statements leave no work undone. */
  isComplete(request: TracedRequest): boolean {
    return listMissing(this.compareStatements(request, { isAcknowledged: true })).length === 0;
  }

  /** Whether fewer jobs were removed than the acknowledged requests have, so that the queue may deliver one again. */
  mayHaveLeftJob(requests: readonly TracedRequest[]): boolean {
    if (!this.timing.hasWorker) return false;
    const acknowledged = requests.filter(({ isAcknowledged }) => isAcknowledged).length;
    const stored = Map.groupBy(requests.flatMap(listStoredWrites), ({ key }) => key);
    const ofJobs = this.writes.filter(({ purpose, isRequired }) => purpose === 'transient' && isRequired);
    const removals = ofJobs.filter(({ example }) => example.action === 'remove');
    const usual = Map.groupBy(removals, ({ example }) => example.key);
    const countRows = (runs: readonly Pick<ExpectedWrite, 'rows'>[] = []): number =>
      runs.reduce((sum, { rows }) => sum + (rows ?? 1), 0);
    return [...usual].some(([key, perRequest]) => countRows(stored.get(key)) < acknowledged * countRows(perRequest));
  }

  /** Waits until a worker has done the request's writes, and the last statements have passed. */
  async waitForWork(request: TracedRequest, signal: AbortSignal, timeoutMs = this.reachMs): Promise<void> {
    const { hasWorker, hasTail } = this.timing;
    if (hasWorker) await waitUntil(() => this.isComplete(request), { intervalMs, timeoutMs, signal });
    const mayGoOn = hasTail || !this.isComplete(request);
    await waitForQuiet(request, signal, mayGoOn ? quietMs : shortQuietMs);
    await this.#rows.readPending();
  }
}
