/** Decides from the server's view whether a client has got over the database error of its last failed request. */

import type { ClientActivity } from '../../systems/contract/diagnosis/work.ts';
import type { ClassifiedLog } from '../classify/classified-log.ts';
import { isSameError } from '../classify/error-list.ts';
import { hasAddress } from '../links/stack.ts';
import type { StatementReading } from '../observe/work.ts';
import { consolePattern, type SampledError } from './outcome.ts';

/** The failed request may still roll back, or save its session, within this time. */
const cleanUpMs = 300;

/** `errors` are all that were logged with the client's last failed request, also those of other clients. */
export function listUnresolvedErrors(log: ClassifiedLog, errors: readonly SampledError[]): readonly SampledError[] {
  const logged = errors.filter(({ group }) => group.origin.container === log.details.container.name);
  const isOwn = ({ group, samples }: SampledError): boolean =>
    hasAddress(log.details, samples.at(-1)?.session?.address ?? null) ||
    logged.some((error) => isSameError(group, error.group));
  return errors.filter((error) => isOwn(error) && isUnresolved(log, error));
}

/** Whether the error's cause is still in place, or the client has run no statement since. */
function isUnresolved(log: ClassifiedLog, { group: { last }, samples }: SampledError): boolean {
  const sample = samples.at(-1);
  // An invalid parameter is the fault of one request.
  if (sample === undefined || last.isAboutParameter) return false;

  // A function's statement may run with the privileges of its owner.
  const wasDenied = last.kind === 'privilege' && !last.context && last.text.endsWith(` ${sample.table}`);
  const isStillDenied = wasDenied && sample.deniedAddresses?.some((address) => hasAddress(log.details, address));
  return isStillDenied || sample.isCauseInPlace || hasBeenIdle(log, sample);
}

/** A client that has closed the session with the error may have closed others, with their work. */
function hasBeenIdle(log: ClassifiedLog, sample: StatementReading): boolean {
  const sessions = listSessions(log, sample);
  if (log.lastFailure === null || sample.session === null || sessions.length === 0) return false;

  const endedAt = log.lastFailure.at + cleanUpMs;
  return sessions.every(({ lastStatementAt }) => lastStatementAt <= endedAt);
}

/** Behind a proxy, a client has the address of the session that got the error. */
function listSessions(log: ClassifiedLog, { clients = [], session }: StatementReading): readonly ClientActivity[] {
  const programs = clients.filter(({ application }) => !consolePattern.test(application));
  const own = programs.filter(({ address }) => hasAddress(log.details, address));
  return own.length > 0 ? own : programs.filter(({ address }) => address === session?.address);
}
