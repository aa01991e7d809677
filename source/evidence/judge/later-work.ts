/** Decides from the servers' view whether the work of a client's last failed request has succeeded since. */

import { findStatementTarget, listTargets } from '../../systems/advice/client-errors/statement-target.ts';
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

/** Returns the statement that has to succeed. An invalid parameter is the fault of one request, so any work will do. */
export const findFailedStatement = (errors: readonly SampledError[]): SampledError | undefined =>
  errors.find(
    ({ group: { origin, last } }) => origin.side === 'server' && last.statement !== null && !last.isAboutParameter,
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

export function findBaseline({ group, samples }: SampledError): Baseline | null {
  const first = samples.find(({ at }) => at > group.lastAt);
  if (first === undefined) return null;

  const { at, database, table, counters, session } = first;
  const late = session === null ? [] : group.seconds.filter((second) => at - second.at < lateCountMs);
  return { database, table, counters, lateFailures: late.reduce((sum, { count }) => sum + count, 0) };
}

/** The counters of a whole database say nothing about one statement. */
export function hasCountedSuccess({ group, samples }: SampledError, baseline: Baseline): boolean {
  const last = samples.at(-1);
  if (last?.table == null || last.database !== baseline.database) return false;
  return hasSuccess(baseline, last, baseline.lateFailures, group);
}

/** Behind a proxy, a client's sessions have an address that is no client's. */
export function listOwnSessions(
  log: ClassifiedLog,
  clients: readonly ClassifiedLog[],
  sessions: readonly Session[],
): readonly Session[] {
  const others = clients.filter((other) => other !== log);
  return sessions.filter(({ application, address }) => {
    if (consolePattern.test(application)) return false;
    return hasAddress(log.details, address) || !others.some(({ details }) => hasAddress(details, address));
  });
}

/** Whether a session has last run the failed statement, or the same operation on the same table. */
export function hasRepeated({ statement }: Session, { last }: ErrorGroup): boolean {
  const text = statement?.text ?? '';
  if (text.trim() === last.statement?.trim()) return true;

  const failed = findStatementTarget(last);
  return listTargets(text).some(({ operation, table }) => operation === failed.operation && table === failed.table);
}
