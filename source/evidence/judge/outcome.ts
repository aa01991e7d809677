/**
 * Decides whether the work that meets a recurring error gets done. The first of these that applies decides:
 *
 *   the session is a person's console             typed
 *   a client answers with 5xx at the same times   failing, unless that is rare invalid input beside work that succeeds
 *   the client is a test suite                    handled, or unknown if only one name suggests that
 *   the catalog proves a fault                    failing
 *   a client answers with 4xx at the same times   handled, or unknown if the table sees no success
 *   the error is an answer, such as "it exists"   handled, unless nothing is written and its requests are not served
 *   a program's statement is invalid              failing
 *   the table sees a success                      handled
 *   it has seen none for long enough              failing
 */
import { formatDuration, plural, sanitizeLine } from '../../base/format.ts';
import type { ErrorOutcome } from '../../model/errors.ts';
import { isAnswerState, isInvalidStatementState } from '../../systems/advice/client-errors/sql-states.ts';
import type { ErrorGroup } from '../classify/error-list.ts';
import { minSeconds } from '../classify/recurrence.ts';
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
  readonly samples: StatementSeries['samples'];
  /** The server is being asked about this statement, and has not failed to answer. */
  readonly isSampled: boolean;
};
export type SampledError = Pick<OutcomeInput, 'group' | 'samples'>;
type Sample = OutcomeInput['samples'][number];

type Decision = ErrorOutcome & { readonly isOpen?: true };

/** The outcome while further samples may decide it. */
const undecided: Decision = {
  isOpen: true,
  result: 'unknown',
  text: 'it is too early to tell whether the work gets done',
};

/** An idle session reports its counts up to 10 s late (src/backend/utils/activity/pgstat.c, PGSTAT_IDLE_INTERVAL). */
const stalls = {
  frequent: { ms: 6_000, failures: 5 },
  rare: { ms: 11_000, failures: 2 },
  afterSuccess: { ms: 30_000, failures: 10 },
};
/** An answer belongs to an error within this time. */
const sameRequestMs = 1_200;
const comparedSeconds = 10;
/** Answers are taken for those to the errors if their numbers differ by at most this share. */
const maxCountDifference = 0.25;
/** Beyond this many 5xx a second, the invalid values are probably the application's own. */
const maxInvalidInputRate = 0.25;
/** No person repeats one mistake this often. */
const minRepetitions = 10;

export const consolePattern =
  /^(?:psql|pgcli|pgAdmin|DBeaver|DataGrip|IntelliJ|TablePlus|Postico|Adminer|Navicat|Beekeeper)/i;
/** Rails and Phoenix name their database `shop_test`, and Django `test_shop`. A plain `test` is often an application's. */
const testDatabasePattern = /^test_|[_-]test(?:s|ing)?(?:[_-]?\d+)?$/i;
const testClientPattern = /(?:^|[_-])(?:tests?|r?specs?|pytest|jest|vitest|phpunit)(?:-runner)?(?:-\d+)?$/i;
/** Parameters and fully quoted names come from a driver. */
const generatedSqlPattern = /\$\d|"\."/;

/** Whether that many failures without a success rule out chance. Work that has just succeeded beside them needs more. */
export function hasStalled(spanMs: number, failures: number, hasSucceeded: boolean): boolean {
  const limits = hasSucceeded ? [stalls.afterSuccess] : [stalls.frequent, stalls.rare];
  return limits.some((limit) => spanMs >= limit.ms && failures >= limit.failures);
}

export function judgeOutcome(input: OutcomeInput): ErrorOutcome {
  const { isOpen: _, ...outcome } = decide(input);
  return {
    ...outcome,
    text: toLine(input.group, outcome.text),
    client: outcome.client ?? input.client ?? undefined,
    cause: describeCause(input),
  };
}

const toLine = ({ origin }: ErrorGroup, text: string): string => origin.redact(sanitizeLine(text));

export function describeCause({ group, samples }: SampledError): ErrorOutcome['cause'] {
  const cause = samples.at(-1)?.cause;
  return cause && { text: toLine(group, cause.text), fix: toLine(group, cause.fix) };
}

export const isUndecided = (input: OutcomeInput): boolean => decide(input).isOpen === true;

function decide(input: OutcomeInput): Decision {
  const { group, samples } = input;
  const { session, cause } = samples.at(-1) ?? {};
  // In a container of the stack, psql is a script's.
  const isScript = session?.application === 'psql' && input.clients.some(({ name }) => name === input.client);
  if (session && !isScript && consolePattern.test(session.application))
    return { result: 'typed', text: `it comes from ${session.application}` };

  const failed = findCoincidingAnswers(input, 'failed');
  if (failed) {
    const text = `it ${describeFailedResponses(failed.responses)}`;
    const outcome = judgeInvalidInput(input, failed.responses) ?? { result: 'failing', text };
    return { ...outcome, client: failed.name };
  }
  const ofTests = judgeTestSuite(input);
  if (ofTests !== null) return ofTests;
  if (cause?.isProof) return { result: 'failing', text: `the statement has failed ${plural(group.count, 'time')}` };

  return judgeRejections(input) ?? judgeAnswer(input) ?? judgeInvalidStatement(input) ?? judgeCounters(input);
}

/** Tests provoke errors and roll their work back, so no counter shows a success. */
function judgeTestSuite({ client, clients, samples }: OutcomeInput): Decision | null {
  const servesRequests = clients.some(({ name, responses }) => name === client && responses.length > 0);
  const isTestClient = testClientPattern.test(client ?? '');
  const isTestDatabase = testDatabasePattern.test(samples.at(-1)?.database ?? '');
  if (isTestClient && isTestDatabase) return { result: 'handled', text: 'tests provoke it in their own database' };
  if (servesRequests || (!isTestClient && !isTestDatabase)) return null;
  return { result: 'unknown', text: 'tests may provoke it on purpose' };
}

/** The 4xx answers may be those to other requests, so they do not outweigh counters that stand still. */
function judgeRejections(input: OutcomeInput): Decision | null {
  const isWrite = ['insert', 'update', 'delete'].includes(input.samples.at(-1)?.operation ?? '');
  const rejected = findCoincidingAnswers(input, isWrite ? 'rejectedWrites' : 'rejected');
  if (rejected === undefined) return null;

  const counted = judgeCounters(input);
  if (counted.result === 'failing')
    return { result: 'unknown', client: rejected.name, text: `it rejects requests with 4xx, but ${counted.text}` };
  if (counted.isOpen && !rejected.isOnePerError) return undecided;
  return { result: 'handled', client: rejected.name, text: 'it rejects these requests with 4xx' };
}

const countFailures = ({ seconds }: ErrorGroup, from: Sample, to: Sample): number =>
  seconds.filter(({ at }) => at > from.at && at <= to.at).reduce((sum, { count }) => sum + count, 0);

/**
 * Many applications pass an invalid parameter on to the server, and answer its error with 500. Miniflux 2.2 and Gitea
 * 1.25 do so for a search term that is not UTF-8. Only proof of other work keeps that out of the verdict.
 */
function judgeInvalidInput(
  { group, samples, isSampled }: OutcomeInput,
  responses: readonly ResponseSecond[],
): Decision | null {
  if (!group.last.isAboutParameter || !areFailuresRare(responses)) return null;

  const first = samples[0];
  const last = samples.at(-1);
  if (last?.cause?.isProof) return null;

  const failedCount = sumResponses(responses, 'failed');
  const servedCount = sumResponses(responses, 'served');
  const hasTableSuccess = first && last && hasSuccess(first, last, countFailures(group, first, last), group);
  if (servedCount > 2 * failedCount || hasTableSuccess)
    return {
      result: 'unknown',
      text: 'it answers invalid input with 5xx, and other work succeeds',
      isInvalidInput: true,
    };

  const sampledMs = (last?.at ?? 0) - (first?.at ?? 0);
  const maySucceed = isSampled && sampledMs < stalls.rare.ms;
  return maySucceed ? { ...undecided, isInvalidInput: true } : null;
}

function areFailuresRare(responses: readonly ResponseSecond[]): boolean {
  const [first, ...later] = responses.filter(({ failed }) => failed > 0);
  const spanMs = (later.at(-1)?.at ?? 0) - (first?.at ?? 0);
  return sumResponses(later, 'failed') <= (maxInvalidInputRate * spanMs) / 1_000;
}

/** A client may insert first, and take a duplicate to mean that the row exists. It then goes on with its work. */
function judgeAnswer(input: OutcomeInput): Decision | null {
  const { group, samples } = input;
  const { sqlState, text } = group.last;
  const statement = group.last.statement ?? '';
  // NOWAIT asks whether another client has the lock.
  if (!isAnswerState(sqlState) && !text.endsWith('" already exists') && !/\bnowait\b/i.test(statement)) return null;

  const handled = {
    result: 'handled',
    text: 'clients provoke this error to learn that something exists or is locked',
  } as const;
  const mayHaveNewRows = sqlState === '23505' && (group.hasVaried || statement.includes('$1'));
  const served = findCoincidingAnswers(input, 'served');
  const isServing = served?.isOnePerError || findCoincidingAnswers(input, 'servedWrites') !== undefined;
  const first = samples[0];
  const last = samples.at(-1);
  if (!mayHaveNewRows || isServing || !first?.counters || !last?.counters) return handled;
  if (first.counters.changedInDatabase !== last.counters.changedInDatabase) return handled;
  if (first.counters.storage !== last.counters.storage) return handled;

  const spanMs = last.at - first.at;
  if (spanMs < stalls.rare.ms || countFailures(group, first, last) < stalls.frequent.failures) return undecided;
  return {
    // Other requests may be all that is served.
    result: served === undefined ? 'failing' : 'unknown',
    text: `nothing has been written to database ${last.database} in ${formatDuration(spanMs)}`,
  };
}

function judgeInvalidStatement({ group, client, samples }: OutcomeInput): Decision | null {
  const { sqlState, statement, context, isBeforeExecution } = group.last;
  if (statement === null) return null;

  // An error that points into a statement without strings cannot be about a value.
  const pointsAtText = isBeforeExecution && !context && !statement.includes("'");
  // PostgreSQL also reports a user's invalid search term as a syntax error.
  const hasInvalidState = isInvalidStatementState(sqlState) && !/tsquery/.test(group.last.text);
  if (!pointsAtText && !hasInvalidState) return null;

  const isGenerated = generatedSqlPattern.test(statement);
  if (isGenerated || (client !== null && !statement.endsWith(';')))
    return { result: 'failing', text: 'the server rejects the statement whatever its values' };

  const mayBeTyped = statement.endsWith(';') || samples.at(-1)?.table == null || group.count < minRepetitions;
  return mayBeTyped ? { result: 'unknown', text: 'a person may have typed the statement' } : null;
}

/** Finds a client that gives such an answer whenever the error occurs, with its answers of that time. */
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
      // A client may try three times before it gives up.
      return (
        matched.length >= Math.max(minSeconds, 0.7 * errors.length) && 3 * sumResponses(answers, field) >= errorCount
      );
    });
  if (found === undefined) return undefined;

  const difference = Math.abs(sumResponses(found.responses, field) - errorCount);
  return { ...found, isOnePerError: difference <= 1 + maxCountDifference * errorCount };
}

function judgeCounters({ group, samples: all }: OutcomeInput): Decision {
  const last = all.at(-1);
  if (last?.counters == null || !losesWork(group))
    return { result: 'unknown', text: 'nothing shows whether the work gets done' };

  const samples = all.filter(({ database, table }) => database === last.database && table === last.table);
  const lastBeforeSuccess = samples.findLastIndex((from) =>
    hasSuccess(from, last, countFailures(group, from, last), group),
  );
  const start = samples[lastBeforeSuccess + 1] ?? last;
  const operation = last.operation === 'other' ? 'statement' : last.operation.toUpperCase();
  const work = last.table === null ? `${operation} in database ${last.database}` : `${operation} on ${last.table}`;

  const spanMs = last.at - start.at;
  const failures = countFailures(group, start, last);
  if (hasStalled(spanMs, failures, lastBeforeSuccess >= 0))
    return {
      result: 'failing',
      text: `no ${work} has succeeded in ${formatDuration(spanMs)}, and ${failures} have failed`,
    };
  if (lastBeforeSuccess < 0) return undecided;
  // Another statement's success says little about a function, or about a query on the same table.
  return {
    result: last.table === null || last.operation === 'select' ? 'unknown' : 'handled',
    text: `some other ${work} succeeds`,
  };
}

/** A connection that ends between statements loses nothing, unless it is in a transaction. */
const losesWork = ({ last }: ErrorGroup): boolean => last.statement !== null || last.sqlState === '25P03';

export function hasSuccess(
  { counters: before }: Pick<Sample, 'counters'>,
  { counters: after, operation, table }: Sample,
  failures: number,
  { last }: ErrorGroup,
): boolean {
  if (before === null || after === null) return false;

  // Tests recreate or truncate their tables, and the counters then begin anew.
  if (before.storage !== after.storage) return true;

  // ANALYZE resets this counter, but it is started by changes too.
  const hasCommitted = after.changed !== before.changed;
  const hasUpdated = hasCommitted && after.updates > before.updates;
  const isUpsert = /\bdo\s+update\b/i.test(last.statement ?? '');
  if (operation === 'insert') return (hasCommitted && after.inserted !== before.inserted) || (isUpsert && hasUpdated);
  if (operation === 'update') return hasUpdated;
  if (operation === 'delete') return hasCommitted && after.deletes > before.deletes;
  if (last.statement === null || /^commit/i.test(last.statement)) return hasCommitted;
  if (hasCommitted && (operation === 'other' || table === null)) return true;

  // A failed query has scanned the table too, a slow one with two parallel workers. The margin is for late counts.
  const scansOfFailure = last.kind === 'timeout' ? 3 : Number(!last.isBeforeExecution);
  return after.scans - before.scans > scansOfFailure * (1.25 * failures + 2);
}
