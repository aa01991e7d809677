/**
 * Decides whether the work that meets a recurring error gets done. The first of these that applies decides:
 *
 *   the session is a person's console             typed
 *   it has stopped, and its end can be seen       handled
 *   a client answers with 5xx at the same times   failing, unless that is rare invalid input beside work that succeeds
 *   the client is a test suite                    handled, or unknown if only one name suggests that
 *   the catalog proves a fault                    failing
 *   a client answers with 4xx at the same times   handled, or unknown if the table sees no success
 *   the error is a test, such as "it exists"      handled, unless nothing is written and its requests are not served
 *   a program's statement is invalid              failing
 *   the table sees a success                      handled
 *   it has seen none for long enough              failing
 *
 * The samples come from PostgreSQL: its system catalog may show the cause, and a table's counters show its successes.
 * A client's "answers" are the HTTP responses in its access log.
 */
import { formatDuration, plural, sanitizeLine } from '../../base/format.ts';
import type { ErrorOutcome } from '../../model/errors.ts';
import { isRoutineError } from '../../systems/advice/client-errors/classify.ts';
import { isAnswerState, isInvalidStatementState } from '../../systems/advice/client-errors/sql-states.ts';
import type { ErrorGroup } from '../classify/error-list.ts';
import { measureRun, minFailures, minSeconds } from '../classify/recurrence.ts';
import {
  describeFailedResponses,
  type ResponseKind,
  type ResponseSecond,
  sumResponses,
} from '../classify/responses.ts';
import type { StatementSeries } from '../observe/work.ts';

export type OutcomeInput = {
  readonly group: ErrorGroup;
  /** The client that has logged the error, or whose address the server has. */
  readonly client: string | null;
  readonly clients: readonly Readonly<{ name: string; responses: readonly ResponseSecond[] }>[];
  /** The samples of the last minute or so, oldest first. */
  readonly samples: StatementSeries['samples'];
  /** The samples however old, also those that earlier runs of paws-top have saved. */
  readonly history: StatementSeries['samples'];
  readonly isOngoing: boolean;
  /** The server is being asked about this statement, and has not failed to answer. */
  readonly isSampled: boolean;
  /** A server has logged the error, but was not asked about it, as happens if a test suite provokes many. */
  readonly isSkipped: boolean;
};
type Sample = OutcomeInput['samples'][number];

/** `isOpen` means that further samples may change the outcome. */
type Decision = ErrorOutcome & { readonly isOpen?: true };

const undecided: Decision = {
  isOpen: true,
  isUnproven: true,
  result: 'unknown',
  text: 'it is too early to tell whether the work gets done',
};

const possiblyTyped: ErrorOutcome = { result: 'unknown', text: 'a person may have typed the statement' };
export const ended: ErrorOutcome = { result: 'handled', text: 'its cause is gone, or the work has succeeded since' };

/**
 * How long and how often work must fail without a success to count as failing. An idle session reports its counts up to
 * 10 s late (src/backend/utils/activity/pgstat.c, PGSTAT_IDLE_INTERVAL), so rare failures must outlast that.
 */
const stallLimits = {
  frequent: { ms: 6_000, failures: 5 },
  rare: { ms: 11_000, failures: 2 },
  afterSuccess: { ms: 30_000, failures: 10 },
};
const lateCountMs = stallLimits.rare.ms;
/** An answer belongs to an error within this time. */
const sameRequestMs = 1_200;
const comparedSeconds = 10;
/** Answers coincide with an error if this share of the error's seconds has one. */
const minCoincidingShare = 0.7;
/** A client may try this often before it gives up, so one answer may stand for as many errors. */
const maxErrorsPerAnswer = 3;
/** Answers are taken for those to the errors if their numbers differ by at most this share. */
const maxCountDifference = 0.25;
/** No person repeats one mistake this often. */
const minRepetitions = 10;

const consolePattern = /^(?:psql|pgcli|pgAdmin|DBeaver|DataGrip|IntelliJ|TablePlus|Postico|Adminer|Navicat|Beekeeper)/i;
/** Rails and Phoenix name their database `shop_test`, and Django `test_shop`. A plain `test` is often an application's. */
const testDatabasePattern = /^test_|[_-]test(?:s|ing)?(?:[_-]?\d+)?$/i;
const testClientPattern = /(?:^|[_-])(?:tests?|r?specs?|pytest|jest|vitest|phpunit)(?:-runner)?(?:-\d+)?$/i;
/** Parameters and fully quoted names come from a driver. */
const generatedSqlPattern = /\$\d|"\."/;

export const looksTyped = (statement: string): boolean =>
  statement.endsWith(';') && !generatedSqlPattern.test(statement);

/** Whether that many failures without a success rule out chance. Work that has just succeeded beside them needs more. */
export function hasStalled(spanMs: number, failures: number, hasSucceeded: boolean): boolean {
  const limits = hasSucceeded ? [stallLimits.afterSuccess] : [stallLimits.frequent, stallLimits.rare];
  return limits.some((limit) => spanMs >= limit.ms && failures >= limit.failures);
}

export function judgeOutcome(input: OutcomeInput): ErrorOutcome {
  const { isOpen, isUnproven, ...outcome } = decide(input);
  const hasWaited = input.isOngoing ? hasWaitedForCounts(input) : !isOpen && hadWaitedForCounts(input);
  return {
    ...outcome,
    isUnproven: (isUnproven && hasWaited) || undefined,
    text: toLine(input.group, outcome.text),
    client: outcome.client ?? input.client ?? undefined,
    cause: describeCause(input),
    isCauseInPlace: input.samples.at(-1)?.causeState === 'in-place' || undefined,
  };
}

/** Whether a success would have been counted by now. If nothing is counted, the error must have gone on for as long. */
function hasWaitedForCounts({ group, samples }: OutcomeInput): boolean {
  const isCounted = samples.at(-1)?.counters != null;
  return spansLateCounts(isCounted ? samples : group.seconds);
}

/** The same for an error that has stopped. Only the samples count that were taken while it went on. */
function hadWaitedForCounts({ group, history, isSkipped }: OutcomeInput): boolean {
  const during = history.filter(({ at }) => at >= group.firstAt && at <= group.lastAt + sameRequestMs);
  return !isSkipped && spansLateCounts(history.length > 0 ? during : group.seconds);
}

function spansLateCounts(times: readonly { readonly at: number }[]): boolean {
  const { firstAt, lastAt } = measureRun(times.map(({ at }) => at));
  return lastAt - firstAt >= lateCountMs;
}

const toLine = ({ origin }: ErrorGroup, text: string): string => origin.redact(sanitizeLine(text));

export function describeCause({ group, samples }: OutcomeInput): ErrorOutcome['cause'] {
  const cause = samples.at(-1)?.cause;
  return cause && { text: toLine(group, cause.text), fix: toLine(group, cause.fix) };
}

export const isUndecided = (input: OutcomeInput): boolean => decide(input).isOpen === true;

function decide(input: OutcomeInput): Decision {
  const { group, samples } = input;
  const cause = samples.at(-1)?.cause;
  const program = findConsole(input);
  if (program !== null) return { result: 'typed', text: `it comes from ${program}` };
  if (!input.isOngoing && hasEnded(input)) return ended;

  const failed = findCoincidingAnswers(input, 'failed');
  if (failed) {
    const text = `it ${describeFailedResponses(failed.responses)}`;
    const outcome = judgeInvalidInput(input, failed.responses) ?? { result: 'failing', text };
    return { ...outcome, client: failed.name };
  }
  const ofTests = judgeTestSuite(input);
  if (ofTests !== null) return ofTests;
  if (!input.isOngoing && mayHaveBeenTyped(input)) return { ...possiblyTyped, mayBeTyped: true };
  if (cause?.isProof) return { result: 'failing', text: `the statement has failed ${plural(group.count, 'time')}` };

  return judgeRejections(input) ?? judgeProvokedError(input) ?? judgeInvalidStatement(input) ?? judgeCounters(input);
}

/** Returns the name of the console that has sent the statement; null if a program may have sent it. */
function findConsole({ group, samples, client, clients }: OutcomeInput): string | null {
  const { session } = samples.at(-1) ?? {};
  // Behind a pooler, the session may already serve another client.
  const application = group.last.application ?? session?.application ?? '';
  if (application !== 'psql') return consolePattern.test(application) ? application : null;

  // psql counts as a script if it runs in a container of the stack, or keeps reconnecting and sends no semicolon.
  const isRepeated = group.count >= minRepetitions && !group.last.statement?.endsWith(';');
  const isScript = clients.some(({ name }) => name === client) || (isRepeated && session?.application !== 'psql');
  return isScript ? null : application;
}

/** Whether the catalog shows that the cause is gone, or the table's counters show a success after the last failure. */
export function hasEnded({ group, history }: OutcomeInput): boolean {
  const [first, ...later] = history.filter(({ at }) => at > group.lastAt);
  const last = later.at(-1) ?? first;
  if (first === undefined || last === undefined) return false;
  // The catalog decides if it can. The counters are used only if it cannot, and if one table was counted.
  if (last.causeState !== 'unknown') return last.causeState === 'gone';
  if (last.table === null) return false;
  // A table has many queries, so another one's success says nothing about a query with a fault of its own.
  const isAboutTable = !isRoutineError(group.last.kind) || /lock\b/.test(group.last.text);
  if (last.operation === 'select' && !isAboutTable) return false;

  // Failures from just before the first sample may be counted only after it, and must not pass for successes.
  const lateFailures = countFailures(group, { at: first.at - lateCountMs }, first);
  // `storage` changes when a table is recreated or truncated, which resets its counters.
  const isSameTable = first.database === last.database && first.counters?.storage === last.counters?.storage;
  const baseline = isSameTable ? first : later.find(({ counters }) => counters?.storage === last.counters?.storage);
  return baseline !== undefined && hasSuccess(baseline, last, lateFailures, group);
}

/** Whether the statement looks typed by a person, whose session has usually ended before its error is read. */
function mayHaveBeenTyped({ group, client }: OutcomeInput): boolean {
  const { statement } = group.last;
  if (client !== null || statement === null || generatedSqlPattern.test(statement)) return false;
  return statement.endsWith(';') || group.count < minRepetitions;
}

/** Excuses the errors of a test suite. Tests provoke errors and roll their work back, so no counter shows a success. */
function judgeTestSuite({ client, clients, samples }: OutcomeInput): Decision | null {
  const servesRequests = clients.some(({ name, responses }) => name === client && responses.length > 0);
  const isTestClient = testClientPattern.test(client ?? '');
  const isTestDatabase = testDatabasePattern.test(samples.at(-1)?.database ?? '');
  if (isTestClient && isTestDatabase) return { result: 'handled', text: 'tests provoke it in their own database' };
  if (servesRequests || (!isTestClient && !isTestDatabase)) return null;
  return { result: 'unknown', text: 'tests may provoke it on purpose' };
}

/**
 * Treats an error as handled if a client answers with 4xx at the same times. Those answers may belong to other
 * requests, so they do not outweigh counters that show no success.
 */
function judgeRejections(input: OutcomeInput): Decision | null {
  const isWrite = ['insert', 'update', 'delete'].includes(input.samples.at(-1)?.operation ?? '');
  const rejected = findCoincidingAnswers(input, isWrite ? 'rejectedWrites' : 'rejected');
  if (rejected === undefined) return null;

  const counted = judgeCounters(input);
  if (counted.result === 'failing')
    return { result: 'unknown', client: rejected.name, text: `it rejects requests with 4xx, but ${counted.text}` };
  // Whatever the counters come to show, the 4xx answers are a sign that the error is expected.
  if (counted.isOpen && !rejected.isOnePerError) return { ...undecided, isUnproven: undefined };
  return { result: 'handled', client: rejected.name, text: 'it rejects these requests with 4xx' };
}

const countFailures = ({ seconds }: ErrorGroup, from: Pick<Sample, 'at'>, to: Sample): number =>
  seconds.filter(({ at }) => at > from.at && at <= to.at).reduce((sum, { count }) => sum + count, 0);

/**
 * Excuses 5xx answers to an error about a parameter's value. Returns null if they are not excused, and so are a
 * failure.
 *
 * Many applications pass an invalid parameter on to the server, and answer its error with 500. Miniflux 2.2 and Gitea
 * 1.25 do so for a search term that is not UTF-8. Only proof that most work succeeds keeps that out of the verdict.
 */
function judgeInvalidInput(
  { group, history, isSampled }: OutcomeInput,
  responses: readonly ResponseSecond[],
): Decision | null {
  const last = history.at(-1);
  if (!group.last.isAboutParameter || last?.cause?.isProof) return null;

  // The latest sample since which there were enough failures to rule out chance.
  const hasSucceeded = false;
  const stallStart =
    last && history.findLast((from) => hasStalled(last.at - from.at, countFailures(group, from, last), hasSucceeded));
  const from = stallStart ?? history[0];
  const failures = from && last ? countFailures(group, from, last) : 0;
  const measureGrowth = (field: 'scans' | 'changed'): number =>
    (last?.counters?.[field] ?? 0) - (from?.counters?.[field] ?? 0);
  // "Most" means more than twice the failures: in the client's answers, or in the table's scans or changed rows.
  const servesMost = sumResponses(responses, 'served') > 2 * sumResponses(responses, 'failed');
  const tableUses = Math.max(measureGrowth('scans'), measureGrowth('changed'));
  if (servesMost || tableUses > 2 * Math.max(1, failures))
    return {
      result: 'unknown',
      text: 'it answers invalid input with 5xx, and most other work succeeds',
      isInvalidInput: true,
    };
  return isSampled && stallStart === undefined ? { ...undecided, isInvalidInput: true } : null;
}

/**
 * Judges an error that clients provoke on purpose. A client may insert first, take a duplicate key to mean that the row
 * exists, and go on with its work. That is a failure only if it tries new rows, and nothing is written at all.
 */
function judgeProvokedError(input: OutcomeInput): Decision | null {
  const { group, samples, history } = input;
  const { sqlState, text } = group.last;
  const statement = group.last.statement ?? '';
  const testsExistence = isAnswerState(sqlState) || text.endsWith('" already exists');
  const testsLock = /\bnowait\b/i.test(statement);
  if (!testsExistence && !testsLock) return null;

  const handled = {
    result: 'handled',
    text: 'clients provoke this error to learn that something exists or is locked',
  } as const;
  // 23505 is unique_violation. A statement that varies or has parameters may be meant to insert different rows.
  const mayHaveNewRows = sqlState === '23505' && (group.hasVaried || statement.includes('$1'));
  const served = findCoincidingAnswers(input, 'served');
  const isServing = served?.isOnePerError || findCoincidingAnswers(input, 'servedWrites') !== undefined;
  const first = samples[0];
  const last = samples.at(-1);
  if (!mayHaveNewRows || isServing || !first?.counters || !last?.counters) return handled;
  // Something was written to the database, or the table was recreated or truncated (`storage`), so work gets done.
  if (first.counters.changedInDatabase !== last.counters.changedInDatabase) return handled;
  if (first.counters.storage !== last.counters.storage) return handled;

  const { changedInDatabase } = last.counters;
  // The first sample after the last write to the database.
  const start = history.findLast((_, index) => history[index - 1]?.counters?.changedInDatabase !== changedInDatabase);
  const spanMs = last.at - (start ?? first).at;
  const failures = countFailures(group, start ?? first, last);
  if (spanMs < stallLimits.rare.ms || failures < stallLimits.frequent.failures) return undecided;
  return {
    // Other requests may be all that is served.
    ...(served === undefined ? { result: 'failing' } : { result: 'unknown', isUnproven: true }),
    text: `nothing has been written to database ${last.database} in ${formatDuration(spanMs)}`,
  };
}

/** Judges a statement that can never succeed: a failure if a program sent it, and unknown if a person may have. */
function judgeInvalidStatement({ group, client, samples }: OutcomeInput): Decision | null {
  const { sqlState, statement, context, isBeforeExecution } = group.last;
  if (statement === null) return null;

  // The server has rejected the statement before running it. Without a string literal in it, or a `context` that names
  // a parameter or a function, the fault cannot be in a value, and so is in the statement's text.
  const pointsAtText = isBeforeExecution && !context && !statement.includes("'");
  // PostgreSQL also reports a user's invalid search term as a syntax error.
  const hasInvalidState = isInvalidStatementState(sqlState) && !/tsquery/.test(group.last.text);
  if (!pointsAtText && !hasInvalidState) return null;

  const isGenerated = generatedSqlPattern.test(statement);
  if (isGenerated || (client !== null && !statement.endsWith(';')))
    return { result: 'failing', text: 'the server rejects the statement whatever its values' };

  const isRare = group.count < minRepetitions;
  // It is repeated too often to be typed, and has a table, so that table's counters decide.
  if (!statement.endsWith(';') && samples.at(-1)?.table != null && !isRare) return null;
  const mayBeTyped = (client === null && isRare) || undefined;
  return { ...possiblyTyped, mayBeTyped };
}

/**
 * Finds a client that gives this kind of answer in most of the seconds in which the error occurs, and returns its
 * answers of that time. `isOnePerError` means that there are about as many such answers as errors.
 */
function findCoincidingAnswers({ group, client, clients }: OutcomeInput, field: ResponseKind) {
  const errors = group.seconds.slice(-comparedSeconds);
  const errorCount = errors.reduce((sum, { count }) => sum + count, 0);
  const since = (errors[0]?.at ?? 0) - sameRequestMs;
  const isKnown = clients.some(({ name }) => name === client);
  const found = clients
    .filter(({ name }) => !isKnown || name === client)
    .map(({ name, responses }) => ({ name, responses: responses.filter(({ at }) => at >= since) }))
    .find(({ responses }) => {
      const answers = responses.filter((second) => second[field] > 0);
      const matched = errors.filter((error) => answers.some(({ at }) => Math.abs(at - error.at) <= sameRequestMs));
      if (matched.length < Math.max(minSeconds, minCoincidingShare * errors.length)) return false;
      return maxErrorsPerAnswer * sumResponses(answers, field) >= errorCount;
    });
  if (found === undefined) return undefined;

  const difference = Math.abs(sumResponses(found.responses, field) - errorCount);
  return { ...found, isOnePerError: difference <= 1 + maxCountDifference * errorCount };
}

/** Decides by whether the table's counters show a success of the same operation between the samples. */
function judgeCounters({ group, samples: recent, history, isOngoing }: OutcomeInput): Decision {
  const last = recent.at(-1);
  const unseen = { result: 'unknown', text: 'nothing shows whether the work gets done' } as const;
  if (last?.counters == null) return { ...unseen, isUnproven: true };
  if (!losesWork(group)) return unseen;

  const samples = history.filter(({ database, table }) => database === last.database && table === last.table);
  const lastBeforeSuccess = samples.findLastIndex((from) =>
    hasSuccess(from, last, countFailures(group, from, last), group),
  );
  const start = samples[lastBeforeSuccess + 1] ?? last;
  const hasJustSucceeded = (samples[lastBeforeSuccess]?.at ?? 0) >= (recent[0] ?? last).at;
  const operation = last.operation === 'other' ? 'statement' : last.operation.toUpperCase();
  const work = last.table === null ? `${operation} in database ${last.database}` : `${operation} on ${last.table}`;

  const spanMs = last.at - start.at;
  const failures = countFailures(group, start, last);
  if (hasStalled(spanMs, failures, hasJustSucceeded) && (isOngoing || failures >= minFailures))
    return {
      result: 'failing',
      text: `no ${work} has succeeded in ${formatDuration(spanMs)}, and ${failures} have failed`,
    };
  if (!hasJustSucceeded) return undecided;
  // Another statement's success says little about a function, or about a query on the same table.
  return {
    result: last.table === null || last.operation === 'select' ? 'unknown' : 'handled',
    text: `some other ${work} succeeds`,
  };
}

/** A connection that ends between statements loses nothing, unless it was idle in a transaction (SQLSTATE 25P03). */
const losesWork = ({ last }: ErrorGroup): boolean => last.statement !== null || last.sqlState === '25P03';

/** Whether the counters show a success of the operation between two samples, when it also failed `failures` times. */
function hasSuccess(
  { counters: before }: Pick<Sample, 'counters'>,
  { counters: after, operation, table }: Sample,
  failures: number,
  { last }: ErrorGroup,
): boolean {
  if (before === null || after === null) return false;

  // Tests recreate or truncate their tables, and the counters then begin anew.
  if (before.storage !== after.storage) return true;

  // ANALYZE resets this counter, but only changes start it, so a decrease shows a commit too.
  const hasCommitted = after.changed !== before.changed;
  const hasUpdated = hasCommitted && after.updates > before.updates;
  const isUpsert = /\bdo\s+update\b/i.test(last.statement ?? '');
  if (operation === 'insert') return (hasCommitted && after.inserted !== before.inserted) || (isUpsert && hasUpdated);
  if (operation === 'update') return hasUpdated;
  if (operation === 'delete') return hasCommitted && after.deletes > before.deletes;
  if (last.statement === null || /^commit/i.test(last.statement)) return hasCommitted;
  if (hasCommitted && (operation === 'other' || table === null)) return true;

  // A query has succeeded if the table had more scans than the failures explain. A failed query makes one scan, none if
  // it was rejected before it ran, and up to three if it timed out, with two parallel workers.
  const scansOfFailure = last.kind === 'timeout' ? 3 : Number(!last.isBeforeExecution);
  const failuresWithLateCounts = 1.25 * failures + 2; // a margin, because sessions report their scans late
  return after.scans - before.scans > scansOfFailure * failuresWithLateCounts;
}
