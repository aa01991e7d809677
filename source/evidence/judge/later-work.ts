/** Decides from the servers' view whether the work of a client's last failed request has succeeded since. */

import { isConnectionError, isRoutineError } from '../../systems/advice/client-errors/classify.ts';
import {
  findFaultyTable,
  findStatementTarget,
  hasOneTable,
  listTargets,
  listTokens,
} from '../../systems/advice/client-errors/statement-target.ts';
import type { Session } from '../../systems/contract/sessions.ts';
import type { ClassifiedLog } from '../classify/classified-log.ts';
import { type ErrorGroup, isSameError } from '../classify/error-list.ts';
import { hasAddress } from '../links/stack.ts';
import type { StatementSeries } from '../observe/work.ts';
import { consolePattern, hasSuccess, type SampledError } from './outcome.ts';

/** The first counters after a failure. They may still lack `lateFailures`. */
export type Baseline = Pick<StatementSeries['samples'][number], 'database' | 'table' | 'counters'> & {
  readonly lateFailures: number;
};

/** An idle session reports its counts this late (src/backend/utils/activity/pgstat.c, PGSTAT_IDLE_INTERVAL). */
const lateCountMs = 11_000;
/** By default, a session shows only the first 1,024 bytes of its statement (track_activity_query_size). */
const comparedLength = 1_000;

/** `errors` are all that were logged with the client's last failed request. A closed session may have been its own. */
export function listOwnErrors(log: ClassifiedLog, errors: readonly SampledError[]): readonly SampledError[] {
  const logged = errors.filter(({ group }) => group.origin.container === log.details.container.name);
  return errors.filter((error) => {
    if (error.group.origin.side === 'client') return logged.includes(error);
    const session = error.samples.at(-1)?.session;
    return (
      !session ||
      hasAddress(log.details, session.address) ||
      logged.some(({ group }) => isSameError(error.group, group))
    );
  });
}

const isAboutConnection = ({ kind, text }: ErrorGroup['last']): boolean =>
  isConnectionError(kind) ||
  (['pool', 'connections', 'disconnected', 'unavailable'].includes(kind) && !text.includes('NOREPLICAS'));

/** Returns the statement that has to succeed. An invalid parameter is the fault of one request, so any work will do. */
export const findFailedStatement = (errors: readonly SampledError[]): SampledError | undefined =>
  errors.find(
    ({ group: { origin, last } }) =>
      origin.side === 'server' && last.statement !== null && !last.isAboutParameter && !isAboutConnection(last),
  );

/** Whether the catalog shows that the statement would fail again. */
export function isUnrepaired(log: ClassifiedLog, { group: { last }, samples }: SampledError): boolean {
  const sample = samples.at(-1);
  if (sample === undefined) return false;

  // A function's statement may run with the privileges of its owner.
  const wasDenied = last.kind === 'privilege' && !last.context && last.text.endsWith(` ${sample.table}`);
  const isStillDenied = wasDenied && sample.deniedAddresses?.some((address) => hasAddress(log.details, address));
  return isStillDenied || sample.isCauseInPlace;
}

/** Keeps the `known` baseline, unless the table has been truncated or rewritten since. */
export function findBaseline({ group, samples }: SampledError, known: Baseline | null): Baseline | null {
  const storage = samples.at(-1)?.counters?.storage;
  if (known !== null && (known.table === null || known.counters?.storage === storage)) return known;

  const first = samples.find(({ at, counters }) => at > group.lastAt && counters?.storage === storage);
  if (first === undefined) return known;

  const { at, database, table, counters, session } = first;
  const late = session === null ? [] : group.seconds.filter((second) => at - second.at < lateCountMs);
  return { database, table, counters, lateFailures: late.reduce((sum, { count }) => sum + count, 0) };
}

/** A table has many queries. Another one's success counts only after an error such as a lock or a missing privilege. */
function isAboutTable({ last }: ErrorGroup): boolean {
  if (findStatementTarget(last).operation !== 'select') return true;
  if (last.kind === 'conflict' || /lock timeout$|^permission denied for schema/.test(last.text)) return true;
  const lacksColumn = /^column \S+ does not exist/.test(last.text) && hasOneTable(last.statement ?? '');
  return lacksColumn || findFaultyTable(last) !== null;
}

/** A missing table that now exists counts too. The counters of a whole database say nothing about one statement. */
export function hasCountedSuccess({ group, samples }: SampledError, baseline: Baseline): boolean {
  const last = samples.at(-1);
  if (last?.table == null || last.database !== baseline.database || !isAboutTable(group)) return false;
  return hasSuccess(baseline, last, baseline.lateFailures, group);
}

export type Surroundings = {
  readonly clients: readonly ClassifiedLog[];
  /** The Redis commands that have ever failed. */
  readonly failedCommands: readonly string[];
};

/** Whether a session is the client's, and has last done the kind of work that met the errors. */
export function hasRepeatedWork(
  session: Session,
  log: ClassifiedLog,
  errors: readonly SampledError[],
  { clients, failedCommands }: Surroundings,
): boolean {
  if (consolePattern.test(session.application)) return false;

  const isDirect = hasAddress(log.details, session.address);
  const failed = findFailedStatement(errors);
  if (failed === undefined) {
    const mayBeProxy = !clients.some(({ details }) => hasAddress(details, session.address));
    return (isDirect || mayBeProxy) && errors.some(({ group }) => wouldHaveFailed(session, group, failedCommands));
  }

  // Behind a proxy, a client has the address of the session that got the error.
  const sample = failed.samples.at(-1);
  const isOwn = sample?.session
    ? session.address === sample.session.address && session.database === sample.database
    : isDirect;
  return isOwn && repeatsStatement(session, failed.group);
}

/** For an error without a statement: whether the session's work would have met it. */
function wouldHaveFailed(
  { query, statement }: Session,
  { last }: ErrorGroup,
  failedCommands: readonly string[],
): boolean {
  if (last.isAboutParameter || isAboutConnection(last)) return true;
  const isSql = statement !== undefined;
  if (!isSql) {
    const command = query.toUpperCase();
    // A transaction hides its commands, so it says nothing about one key's error.
    if (command === 'EXEC') return !isRoutineError(last.kind);
    // Every script fails once, before the server has it.
    const mayBeAboutScript = last.kind === 'privilege' || /script/i.test(last.text);
    return failedCommands.includes(command) && (command !== 'EVALSHA' || mayBeAboutScript);
  }

  const words = last.text.split(/\W+/);
  const targets = listTargets(query).filter(
    ({ operation }) => operation !== 'select' || last.kind === 'missing-object',
  );
  return targets.some(
    ({ operation, table }) => (table !== null && words.includes(table)) || words.includes(operation.toUpperCase()),
  );
}

const listNames = (sql: string): string =>
  listTokens(sql.slice(0, comparedLength))
    .filter(({ kind }) => kind === 'word' || kind === 'identifier')
    .map(({ text }) => text)
    .join(' ');

function repeatsStatement({ statement }: Session, group: ErrorGroup): boolean {
  const text = statement?.text ?? '';
  const failedText = group.last.statement ?? '';
  const names = listNames(text);
  const failedNames = listNames(failedText);
  if (names === failedNames) return true;
  if (text.length > comparedLength && failedNames.startsWith(names)) return true;
  if (failedText.length > comparedLength && names.startsWith(failedNames)) return true;

  const failed = findStatementTarget(group.last);
  const hasSameTarget = listTargets(text, { withJoins: true }).some(
    ({ operation, table }) => operation === failed.operation && table === failed.table,
  );
  return hasSameTarget && isAboutTable(group);
}
