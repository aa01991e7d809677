/**
 * Judges one request by comparing it with clean requests, which met no fault. The code is pure.
 *
 *     clean requests ── learnProfile ──┬─ rows ────────► deviations ─────────────────────┐
 *                                      │                                                 ├──► result
 *     a request that was cut ──────────┴─ statements ──► findings that no row can show ──┘
 *
 * A *deviation* is an amount in the rows, such as the number added, that no clean request had (deviations.ts). A
 * *finding* is a write whose statement ran more or less often than usual, or with other values (trace/compare.ts). Both
 * become *differences*, whose `weight` is `damage`, `unknown` or `harmless`.
 *
 * Equal rows prove nothing about a write that leaves none, such as a job, or a value that the row had already. Nor do
 * they where clean requests differ among themselves, or where a table cannot be read. The statements decide there.
 *
 * A *run* is one execution of a write, and a *reading* is one query for the rows that have changed. A *cell* is a
 * column, or a field of a JSON column. A *step* is the amount by which a cell's value moves. A table is *exact* if
 * clean requests agree on its changes, so that a second effect of a write would show. A write is *judged* if it can fail
 * a trial, *required* if every clean request makes it, and *transient* if it is a job or a lock, which is removed again.
 */
import { clip } from '../../base/format.ts';
import type { WriteComparison, WriteDifference } from '../../model/drills/rehearsal.ts';
import { keyValueColumn } from '../../systems/contract/relay/rows.ts';
import {
  decideResult,
  listFindings,
  maxStatementColumns,
  type StatementFinding,
  toDifference,
} from '../trace/compare.ts';
import { type ExpectedWrite, hasGuessedPurpose, recordsActivity } from '../trace/expected.ts';
import { type Matching, matchWrites } from '../trace/match.ts';
import { countsAttempts, isActivityColumn, isErrorLog, type WritePurpose } from '../trace/purpose.ts';
import { outrunsClock } from '../trace/rewrites.ts';
import { listStoredWrites, type Write } from '../trace/stored.ts';
import { idValue } from '../trace/values.ts';
import { containsClock, toClockId } from './clocks.ts';
import {
  countsRows,
  type Deviation,
  describeDeviation,
  isAboutValues,
  isStep,
  isUsualLink,
  listDeviations,
  selectWorstPerColumn,
} from './deviations.ts';
import { type Measures, measureChanges } from './measure.ts';
import { listNetChanges } from './net-change.ts';
import { findTablePurpose, hasRead, isConstant, type Profile } from './profile.ts';
import { hasNoTriggers, isTarget, listTables, mayFireTrigger, reaches } from './reach.ts';
import { addsAgain, addsOtherKind, mayRecordAttempt, repeatsEffect } from './repetition.ts';
import { type ReviewFacts, reviewFinding } from './review.ts';
import { allTables, type ObservedRequest, toTableId } from './types.ts';

type Judgement = Pick<WriteDifference, 'kind' | 'weight' | 'reason'>;

/** Whether the write is a call with unknown effects and no row count, such as a function or a script. */
const isCall = ({ action, isCounted }: Write): boolean => action === 'opaque' && !isCounted;
/** Whether the write adjusts only counts of attempts. An optimistic lock's version alone does not qualify. */
const adjustsAttempts = ({ action, columns, adjusted = [] }: Write): boolean =>
  action === 'adjust' &&
  adjusted.every(countsAttempts) &&
  columns.some((column) => countsAttempts(column) && !/version/i.test(column));

/** A request's net change, in the tables that both it and a clean request could read. */
export class NetChange {
  /** By `toTableId`, in the order in which clean requests write them. */
  readonly tables = new Map<string, Measures>();
  readonly #profile: Profile;
  readonly #request: ObservedRequest;

  constructor(profile: Profile, request: ObservedRequest) {
    this.#profile = profile;
    this.#request = request;
    const measures = measureChanges(listNetChanges(request.rows?.changes ?? []), request.id, profile);
    const byTable = Map.groupBy(measures, ([, measure]) => toTableId(measure));
    const written = profile.writes.flatMap(({ example }) => listTables(example));
    for (const tableId of [...written, ...profile.tables.keys(), ...byTable.keys()]) {
      if (this.isReadable(tableId)) this.tables.set(tableId, new Map(byTable.get(tableId)));
    }
  }

  isReadable(tableId: string): boolean {
    return hasRead(this.#request, tableId) && this.#profile.samples.some((sample) => hasRead(sample, tableId));
  }

  /** Returns why a difference in this table is no damage, or null. */
  findExcuse(tableId: string): Exclude<WritePurpose, 'data'> | null {
    const { tables, writes } = this.#profile;
    const change = this.#request.rows?.changes.find((candidate) => toTableId(candidate) === tableId);
    const purpose =
      tables.get(tableId)?.purpose ?? (change && findTablePurpose(change, this.#request.id, this.#profile));
    if (purpose === undefined || purpose === 'data') return null;
    // A cache or bookkeeping is no excuse if such writes are all that the request makes, and are therefore judged.
    return writes.some((write) => write.isJudged && write.purpose === purpose) ? null : purpose;
  }
}

/** Compares the rows table by table, and then lets review.ts decide which of the statements' findings still stand. */
class Comparison {
  readonly #profile: Profile;
  readonly #request: ObservedRequest;
  readonly #change: NetChange;
  readonly #matching: Matching;
  readonly #findings: readonly StatementFinding[];
  readonly #rowDifferences = new Map<string, readonly WriteDifference[]>();
  readonly #hasWorker: boolean;
  readonly #isAcknowledged: boolean;

  constructor(profile: Profile, request: ObservedRequest, isAcknowledged: boolean) {
    this.#isAcknowledged = isAcknowledged;
    this.#profile = profile;
    this.#request = request;
    this.#change = new NetChange(profile, request);
    this.#matching = matchWrites(profile.writes, listStoredWrites(request));
    this.#findings = listFindings(this.#matching, request, profile.accepted).filter(
      // One clean run does not tell which values differ between any two requests.
      ({ difference }) => difference.kind !== 'changed' || profile.samples.length > 1,
    );
    this.#hasWorker = profile.writes.some(({ example }) => example.statement.deliversJob);
    for (const [tableId, measures] of this.#change.tables)
      this.#rowDifferences.set(tableId, this.#compareTable(tableId, measures));
  }

  listDifferences(): WriteDifference[] {
    const ofStatements = this.#findings.flatMap((finding) => reviewFinding(this.#collectFacts(finding)) ?? []);
    const ofRows = [...this.#rowDifferences.values()].flat();
    // Whole rows say more than one column does.
    ofRows.sort((a, b) => Number(a.rows?.column !== null) - Number(b.rows?.column !== null));
    return [...ofRows, ...ofStatements];
  }

  listStored(): ExpectedWrite[] {
    return this.#profile.writes.filter((write) => this.#matching.runs.get(write)?.length);
  }

  /** Whether any of the request's work is left in the database. */
  findStoredWork(): 'some' | 'unknown' | 'none' {
    if ([...this.#change.tables].some(([tableId, measures]) => this.#holdsWork(tableId, measures))) return 'some';
    // What only some requests write, such as a periodic clean-up, is no part of this one's work.
    const required = this.listStored().filter((write) => write.isJudged && write.isRequired);
    // The rows show no work, so only the writes that rows cannot show, such as a job, may still have stored some.
    const unseen = required.filter((write) => !this.#leavesRows(write));
    const doubts = this.#findings.filter(({ difference }) => difference.weight === 'unknown');
    const mayBeTakenBack = ({ target }: Write): boolean =>
      doubts.some(
        ({ write, difference }) => write.target === target && ['unexpected', 'repeated'].includes(difference.kind),
      );
    if (unseen.some(({ example }) => !isCall(example) && !mayBeTakenBack(example))) return 'some';
    // Each unseen write is now a call, or may have been taken back, so it need not have stored anything.
    const hasNoEffect = (write: Write): boolean => this.#areTablesRead(write) && listTables(write).length === 0;
    return unseen.every(({ example }) => hasNoEffect(example)) ? 'none' : 'unknown';
  }

  /** Whether the table has a change that every clean request makes or, unless it is a queue, a value with the id. */
  #holdsWork(tableId: string, measures: Measures): boolean {
    const table = this.#profile.tables.get(tableId);
    if (table === undefined || this.#change.findExcuse(tableId) !== null) return false;
    const isQueue = this.#listWriters(tableId).some(({ purpose }) => purpose === 'transient');
    const hasUsualChange = [...measures.keys()].some((id) => (table.measures.get(id)?.min ?? 0) > 0);
    const hasRequestId = [...measures.values()].some(({ value }) => value?.includes(idValue));
    return hasUsualChange || (hasRequestId && !isQueue);
  }

  #listWriters(tableId: string): ExpectedWrite[] {
    return this.#profile.writes.filter(({ example }) => reaches(example, tableId));
  }

  #compareTable(tableId: string, measures: Measures): WriteDifference[] {
    const findings = this.#findings.filter(({ write }) => reaches(write, tableId));
    const writer = findings[0]?.write ?? this.#listWriters(tableId)[0]?.example;
    const statement = clip(writer?.statement.summary ?? '', maxStatementColumns);
    const excuse = this.#change.findExcuse(tableId);
    const differences: WriteDifference[] = [];
    for (const deviation of listDeviations(this.#profile.tables.get(tableId), measures)) {
      // With one clean sample, as on the screen, rows alone prove nothing: it may have added a row that this updates.
      if (this.#profile.samples.length === 1 && findings.length === 0) continue;
      const judgement = this.#judge(deviation, findings, measures);
      if (judgement === null) continue;
      const difference = { ...judgement, ...describeDeviation(deviation), statement };
      differences.push(excuse === null ? difference : { ...difference, weight: 'harmless', reason: excuse });
    }
    return selectWorstPerColumn(differences);
  }

  /** Returns null if the deviation is not worth reporting. A `max` of 0 means that no clean request has the measure. */
  #judge(deviation: Deviation, findings: readonly StatementFinding[], measures: Measures): Judgement | null {
    if (deviation.max === 0) return this.#judgeUnexpected(deviation, findings);
    const table = this.#profile.tables.get(toTableId(deviation));
    // A surplus row of another kind is unknown: it may be a first copy in another state, such as an unpaid order.
    const isAddedAgain = findings.some((finding) => addsAgain(finding, this.#matching));
    if (!isAddedAgain && addsOtherKind(deviation, table, measures))
      return { kind: 'unexpected', weight: 'unknown', reason: 'possible-copy' };
    return this.#judgeAmount(deviation, findings, measures);
  }

  /** No clean request makes this change. It may be a log of the error, a compensation, or another client's work. */
  #judgeUnexpected(deviation: Deviation, findings: readonly StatementFinding[]): Judgement | null {
    const tableId = toTableId(deviation);
    // No statement of this request can reach the table, so the change is not its work.
    if (!this.#request.statements.some(({ tables }) => tables?.includes(tableId))) return null;
    const writers = this.#listWriters(tableId);
    if (writers.some(({ purpose }) => purpose === 'transient')) {
      // The table holds jobs or locks, which a request should remove again. Only a row that will stay matters.
      const expires = this.#request.rows?.changes.some((change) => toTableId(change) === tableId && change.ttlMs);
      const isLeft = deviation.quantity === 'added' && !expires;
      return isLeft ? { kind: 'left', weight: 'unknown' } : null;
    }
    // The usual statements may find other values than usual, as when they repair the damage of an earlier trial.
    if (findings.length === 0 && writers.length > 0 && deviation.quantity !== 'added') return null;
    const isLog = deviation.quantity === 'added' && writers.length === 0 && isErrorLog(deviation.table);
    return isLog
      ? { kind: 'unexpected', weight: 'harmless', reason: 'bookkeeping' }
      : { kind: 'unexpected', weight: 'unknown' };
  }

  /**
   * Judges a measure that clean requests have too, but with another amount. `findings` are those of the statements that
   * reach its table. `cause` is what they suggest: a write that is missing, or one that is repeated. A finding does not
   * count if another write may have replaced or undone its write (`isReplaced`).
   */
  #judgeAmount(deviation: Deviation, findings: readonly StatementFinding[], measures: Measures): Judgement | null {
    const { amount, min, max, quantity } = deviation;
    const foundKinds = findings.filter(({ isReplaced }) => !isReplaced).map(({ difference }) => difference.kind);
    const cause = (['missing', 'repeated'] as const).find((kind) => foundKinds.includes(kind));
    const kind = amount > max ? 'repeated' : 'missing';
    // The number of different values in the added rows is judged only in a race.
    if (quantity === 'distinct') return null;
    // Clean requests vary here, so it is damage only if no row has changed at all, or if the statements agree.
    if (!isConstant(deviation)) {
      const isAbsent = amount === 0 && countsRows(deviation);
      const isConfirmedByStatements = cause === kind && min > 0;
      return isAbsent || isConfirmedByStatements ? { kind, weight: 'damage' } : null;
    }
    if (isAboutValues(deviation)) return this.#judgeValue(deviation, cause, findings);

    if (isStep(deviation) && cause === undefined && amount > 0) {
      if (isUsualLink(deviation, this.#profile.tables.get(toTableId(deviation)), measures)) return null;
      // No statement is missing or repeated, so only a step of exactly twice the usual size is damage. It arises if a
      // retry repeats `user.credits += 5` on an ORM's object that has kept its new value after the rollback.
      if (amount !== 2 * max) return { kind: 'changed', weight: 'unknown' };
    }
    // If the statements were the usual ones, surplus rows may be another client's.
    if (countsRows(deviation) && kind === 'repeated' && findings.length === 0)
      return { kind: 'unexpected', weight: 'unknown' };
    // After two runs of `SET active = NOT active`, the row looks as if the write were missing, but it is repeated.
    const isToggled = this.#isAcknowledged && cause === 'repeated' && quantity === 'updated' && amount === 0;
    return { kind: isToggled ? cause : kind, weight: 'damage' };
  }

  /** Judges cells with unusual values. That is damage only if a missing or a repeated statement explains it. */
  #judgeValue(
    deviation: Deviation,
    cause: 'missing' | 'repeated' | undefined,
    findings: readonly StatementFinding[],
  ): Judgement {
    if (cause === undefined) return { kind: 'changed', weight: 'unknown' };
    // A queue's scripts record each attempt in the job.
    const isByQueue = this.#hasWorker && findings.some(({ write }) => isCall(write));
    if (isByQueue) return { kind: cause, weight: 'unknown', reason: 'opaque' };
    const isAppliedAgain = findings.some((finding) => repeatsEffect(finding, this.#matching));
    if (cause === 'missing' || isAppliedAgain) return { kind: cause, weight: 'damage' };

    // A script may add the job, and a plain command record its attempts.
    const isAddedByScript = this.#listWriters(toTableId(deviation)).some(({ example }) => isCall(example));
    const isRewritten = findings.every((finding) => mayRecordAttempt(finding, this.#matching));
    if (this.#hasWorker && isAddedByScript && isRewritten)
      return { kind: 'changed', weight: 'unknown', reason: 'opaque' };
    const isSuspected = findings.some(({ difference }) => difference.weight === 'damage');
    return { kind: 'changed', weight: 'unknown', ...(isSuspected && { reason: 'possible-copy' }) };
  }

  /** Whether the readings cover all tables that the write can reach. They do not if they are of another database. */
  #areTablesRead(write: Write): boolean {
    const { server } = write.statement;
    const seesServer = [...this.#profile.tables.keys()].some((tableId) => tableId.startsWith(`${server} `));
    const known = [...this.#profile.tables.keys()].filter((tableId) => reaches(write, tableId));
    const reached = [...listTables(write), ...known];
    // If a plain write reaches no known table, it is unknown where it went.
    const isLocated = reached.length > 0 || isCall(write);
    const wholeServer = toTableId({ server, table: allTables });
    return seesServer && isLocated && [wholeServer, ...reached].every((tableId) => this.#change.isReadable(tableId));
  }

  /** Whether the rows would show that this write is stored, or that it is missing. */
  #leavesRows({ example, purpose, constants }: ExpectedWrite): boolean {
    if (!this.#areTablesRead(example) || purpose === 'transient') return false;
    const tables = listTables(example).map((tableId) => this.#profile.tables.get(tableId));
    const measures = tables.flatMap((table) => [...(table?.measures.values() ?? [])]).filter(({ min }) => min > 0);
    if (example.verb !== 'UPDATE') return measures.length > 0;
    if (measures.some((measure) => !isAboutValues(measure) && example.columns.includes(measure.column ?? '')))
      return true;

    // An UPDATE of a row that the request has added itself shows in that new row. The values that select such a row
    // either contain the id, or vary between clean requests, which `constants` marks with null.
    const selector = constants.slice(0, example.selector.length);
    const isOwnRow = selector.some((value) => value === null || value.includes(idValue));
    return isOwnRow && measures.some(({ quantity }) => quantity === 'added');
  }

  /** Whether the write assigns a column whose value in new rows differs in every request, and so is not compared. */
  #setsFreshColumn(write: Write): boolean {
    const tables = listTables(write).map((tableId) => this.#profile.tables.get(tableId));
    return write.columns.some((column) => tables.some((table) => table?.freshColumns.has(column)));
  }

  /** Gathers what the rows can tell about a finding. review.ts explains each fact. */
  #collectFacts(finding: StatementFinding): ReviewFacts {
    const { write, expected } = finding;
    const runs = (expected && this.#matching.runs.get(expected)) ?? [];
    const isRead =
      this.#areTablesRead(write) && runs.flatMap(listTables).every((tableId) => this.#change.isReadable(tableId));
    const rowDifferences = [...this.#rowDifferences]
      .filter(([tableId]) => reaches(write, tableId))
      .flatMap(([, found]) => found);
    const isExact = (tableId: string): boolean =>
      this.#change.findExcuse(tableId) !== null || this.#profile.tables.get(tableId)?.isExact !== false;

    return {
      ...finding,
      isShownByRows: rowDifferences.some((inRows) => this.#showsFinding(inRows, finding)),
      mayHideEffect: this.#mayHideEffect(finding, runs, isRead),
      isRead,
      isExact: listTables(write).every(isExact),
      concernsIgnoredCell: this.#concernsIgnoredCell(finding, runs),
      mayDeliverJob: this.#hasWorker && isCall(write),
      leavesRows: expected !== undefined && this.#leavesRows(expected),
      setsFreshColumn: this.#setsFreshColumn(write),
      adjustsAttempts: adjustsAttempts(write),
      hasSimilarRun: this.listStored().some(({ example }) => example.key === write.key),
    };
  }

  /** Whether a difference in the rows already reports what the statements' finding says. */
  #showsFinding(inRows: WriteDifference, finding: StatementFinding): boolean {
    const { kind, weight } = finding.difference;
    if (inRows.weight === 'damage') return true;
    if (inRows.weight === weight && inRows.kind === kind) return true;

    // A repeated statement may also show as an unclear change in the rows.
    const isUnclearChange = inRows.weight === 'unknown' && ['changed', 'unexpected'].includes(inRows.kind);
    if (kind !== 'repeated' || !isUnclearChange) return false;
    // Only a difference that has weighed this repetition, and so has a `reason`, may replace its damage.
    if (weight === 'damage' && inRows.reason === undefined) return false;
    return inRows.reason === 'opaque' || !repeatsEffect(finding, this.#matching);
  }

  /** A statement that sets the same values again still fires its triggers, whose effect only exact rows can rule out. */
  #mayHideEffect({ write, expected }: StatementFinding, runs: readonly Write[], isRead: boolean): boolean {
    if (runs.every(hasNoTriggers) || this.#request.rows === undefined) return false;
    if (!isRead && expected?.isJudged && mayFireTrigger(this.#profile, runs)) return true;
    return [write, ...runs].flatMap(listTables).some((tableId) => {
      const table = this.#profile.tables.get(tableId);
      if (this.#change.findExcuse(tableId) !== null) return false;
      // A trigger's effect can hide in another table that is unread or not exact, or else in a column of the write's own
      // table that varies although no statement assigns it.
      if (!isTarget(write, tableId)) return !this.#change.isReadable(tableId) || table?.isExact === false;
      const assigned = this.#listWriters(tableId).flatMap(({ example }) => example.columns);
      return table?.inexactColumns.some((column) => !assigned.includes(column));
    });
  }

  /**
   * Whether the finding concerns only cells that follow the time (*clocks*) or count attempts, as a missing
   * `SET paid_at = now()` does. Those cells are not compared, so equal rows cannot refute the finding.
   */
  #concernsIgnoredCell({ write, difference, isReplaced }: StatementFinding, runs: readonly Write[]): boolean {
    if (isReplaced) return false;
    if (write.columns.length > 0 && write.columns.every(countsAttempts)) return true;
    const columns = write.columns.filter((column) => !isActivityColumn(column));
    // An ORM adds `updated_at` to any increment. A worker, however, rightly counts each delivery.
    if (adjustsAttempts(write) && columns.every(countsAttempts) && !this.#hasWorker) return true;
    const { clocks } = this.#profile;
    if (difference.kind === 'repeated' && write.action === 'set') {
      // Setting a clock twice matters only if the second value has moved as no clock does, as an extended expiry has.
      const hasClock = (column: string): boolean =>
        listTables(write).some((tableId) => containsClock(clocks, tableId, column));
      return [keyValueColumn, ...columns].some(hasClock) && runs.some((run) => outrunsClock(runs[0] ?? run, run));
    }

    const clockColumns = columns.filter((column) =>
      listTables(write).some((tableId) => clocks.get(toClockId(tableId, { column, field: '' }))),
    );
    if (clockColumns.length === 0) return false;
    const mayAdjustClockTwice = difference.kind === 'repeated' && write.action === 'adjust' && !adjustsAttempts(write);
    return mayAdjustClockTwice || clockColumns.length === columns.length;
  }
}

/** The client of a failed request expects nothing, so a missing write matters only beside one that is stored. */
function excuseFailure(
  difference: WriteDifference,
  storedWork: ReturnType<Comparison['findStoredWork']>,
): WriteDifference {
  if (difference.kind !== 'missing' || difference.weight === 'harmless' || storedWork === 'some') return difference;
  return storedWork === 'none'
    ? { ...difference, weight: 'harmless' }
    : { ...difference, weight: 'unknown', reason: 'opaque' };
}

/** Lists what a request without its data has stored all the same. The time of its attempt is true, whatever followed. */
function listGuessedRemains(stored: readonly ExpectedWrite[]): WriteDifference[] {
  const remains = stored.filter(
    (write) => hasGuessedPurpose(write) && !write.isJudged && !recordsActivity(write.example),
  );
  const byTarget = new Map(remains.map((write) => [write.example.target, write]));
  return [...byTarget.values()].map(({ example, purpose }) =>
    toDifference(example, 'unexpected', { weight: 'harmless', reason: purpose === 'cache' ? purpose : 'bookkeeping' }),
  );
}

/** Judges one request by its net change. Unless it is known to be acknowledged, it may store nothing. */
export function compareRequest(profile: Profile, request: ObservedRequest, isAcknowledged = false): WriteComparison {
  const comparison = new Comparison(profile, request, isAcknowledged);
  const storedWork = comparison.findStoredWork();
  const found = comparison.listDifferences();
  const differences = isAcknowledged ? found : found.map((difference) => excuseFailure(difference, storedWork));
  const committed = comparison.listStored().map(({ example }) => `${example.verb} ${example.target}`);
  const isEmpty = profile.writes.some(({ isJudged }) => isJudged) ? storedWork === 'none' : committed.length === 0;
  return {
    result: decideResult(differences, { isAcknowledged, isEmpty }),
    committed: [...new Set(committed)],
    differences: isEmpty ? [...differences, ...listGuessedRemains(comparison.listStored())] : differences,
  };
}
