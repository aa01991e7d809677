/** Quotes a client's error, and says what repairs it. An error without a known cause gets no fix. */

import { wholeError } from '../../base/finding.ts';
import { sanitizeLine } from '../../base/format.ts';
import type { Container } from '../../base/topology.ts';
import type { ErrorRow } from '../../model/errors.ts';
import type { Evidence, Explanation } from '../../model/evidence.ts';
import type { Link } from '../../model/link.ts';
import { type Citation, formatQuote, keepWhole } from '../../model/quotes.ts';
import type { StackState } from '../../model/view.ts';
import { formatContainerLabel } from '../../stack/container-rules.ts';
import { upCommandOf } from '../../stack/project-rules.ts';
import { classifyError } from '../../systems/advice/client-errors/classify.ts';
import { findLogin } from '../../systems/advice/client-errors/login.ts';
import { describeSentinel, listServingSystems } from '../../systems/advice/client-errors/servers.ts';
import { systemByName } from '../../systems/systems.ts';
import { findLeaderOf } from '../leaders.ts';

/** The `StackState` has only the results of polling. Those of the inspections are in `evidence`. */
export type ClientContext = StackState & {
  readonly evidence: Evidence;
  /** Returns the logged error of the member's script in /docker-entrypoint-initdb.d; null if none has failed. */
  readonly findInitError: (member: string | null) => string | null;
};

/** Allows for several of PgBouncer's pauses between failed logins. */
const poolerRetryMs = 60_000;

/** Lists the links over which the error may have come. */
export function listLinks({ client, member, protocol }: ErrorRow, { evidence }: ClientContext): readonly Link[] {
  const systems = listServingSystems(protocol);
  return (evidence.links ?? [])
    .filter(({ system }) => system === null || systems.includes(system))
    .filter((link) => (client === null ? link.member === member && link.kind !== 'peer' : link.client === client));
}

/** Whether the error is PgBouncer's own failure to log in to PostgreSQL, which it passes on to its clients. */
export const isPoolerRejected = ({ kind, text }: ErrorRow): boolean =>
  kind === 'login' && /server login (?:failed|has been failing)/.test(text);

/** A pooler that cannot log in to its server lets our probe wait, so only the errors of its clients tell why. */
export function explainPoolers(errors: readonly ErrorRow[], context: ClientContext): readonly Explanation[] {
  const code = 'pgbouncer.entry-point-failed';
  const explanations: Explanation[] = [];
  for (const error of errors) {
    const isRecent = context.snapshot.at - error.lastAt < poolerRetryMs;
    if (!isRecent || !isPoolerRejected(error)) continue;

    const member = error.member ?? findOnly(listLinks(error, context).map((link) => link.member));
    const fix = findFix(error, context);
    if (member !== null && fix !== null) explanations.push({ code, member, ...quoteError(error, context), fix });
  }
  return explanations;
}

export function explainExit(client: string, error: ErrorRow, context: ClientContext): Explanation {
  const explanation = { code: 'containers.not-running', member: client, ...quoteError(error, context) } as const;
  const fix = findFix(error, context);
  if (fix !== null) return { ...explanation, fix: `${fix}\nThen start ${client} and the services that wait for it.` };

  // The user may have repaired the login since, which does not start the client.
  const links = error.kind === 'login' ? listLinks(error, context) : [];
  if (links.length > 0 && links.every(({ problem, member }) => problem === null && member !== null))
    return { ...explanation, fix: `If you have corrected its login since it exited, start ${client} again.` };

  // The error is over only because the server has become ready since.
  const wasEarly = ['refused', 'unavailable'].includes(error.kind) && !error.isOngoing && error.member !== null;
  if (!wasEarly) return explanation;
  const wait = `give ${error.member} a healthcheck, and ${client} depends_on with condition: service_healthy`;
  return { ...explanation, fix: `${error.member} was not ready yet. Start ${client} again. To make it wait, ${wait}.` };
}

/** Returns the fields of a finding whose evidence is the error, and then the `other` lines. */
export function citeError(error: ErrorRow, context: ClientContext, other: readonly string[] = []): Citation {
  const { quote, quotes } = quoteError(error, context);
  return { evidence: [quote, ...other], quotes };
}

function quoteError({ text, log, member, [wholeError]: whole }: ErrorRow, { snapshot }: ClientContext) {
  const container = snapshot.containers.find(({ name }) => name === log?.container);
  const author = container === undefined ? (log?.container ?? `${member}`) : formatContainerLabel(container);
  // An error without a log line comes from the server's counters.
  return {
    quote: formatQuote({ author, text }, log === null ? 'answers' : 'logs'),
    quotes: [{ author, text, ...keepWhole(text, whole) }],
  };
}

/** Returns the value if all are the same; otherwise null. */
export const findOnly = (values: readonly (string | null)[]): string | null =>
  new Set(values).size === 1 ? (values[0] ?? null) : null;

/** Returns the most specific fix: for a failed init script, for the catalog's cause, or for the known message. */
export function findFix(error: ErrorRow, context: ClientContext): string | null {
  const links = listLinks(error, context);
  const member = error.member ?? findOnly(links.map((link) => link.member));
  const initError = error.kind === 'missing-object' ? context.findInitError(member) : null;
  if (initError !== null)
    return `An init script failed: ${initError}\nCorrect it, and run the rest with psql: ${member} runs init scripts only on an empty volume.`;

  if (error.outcome?.cause !== undefined) return error.outcome.cause.fix;

  const known = classifyError(error.text);
  if (known?.fix === undefined) return error.kind === 'read-only' ? adviseLeader(error, context) : null;

  const names = {
    ...findLogin(error, links),
    member: member ?? describeUnknownServer(links),
    sentinel: describeSentinel(member, links, context.snapshot),
    service: member,
    upCommand: upCommandOf(context.snapshot),
    isJob: context.snapshot.containers.some((row) => formatContainerLabel(row) === error.client && mayBeJob(row)),
    client: error.client ?? error.outcome?.client ?? 'the client',
  };
  return sanitizeLine(known.fix({ ...names, statement: error.statement, name: known.match[1] ?? '' }));
}

/** A job that nothing waits for shows no sign of being one, and has only exited. */
const mayBeJob = ({ isJob, state, sign, ports }: Container): boolean =>
  isJob === true || (state === 'exited' && sign === undefined && ports === undefined);

function describeUnknownServer(links: readonly Link[]): string {
  const candidates = [...new Set(links.flatMap(({ member }) => member ?? []))];
  return candidates.length > 1 ? `the affected server (${candidates.join(' or ')})` : 'the affected server';
}

const leadsToProxy = ({ system }: Link): boolean => systemByName(system ?? '')?.writes?.serversOf !== undefined;

function adviseLeader({ client, member, protocol }: ErrorRow, { report, evidence }: ClientContext): string | null {
  const leader = listServingSystems(protocol)
    .map((system) => findLeaderOf(report, system, member))
    .find(Boolean);
  if (!leader || leader === member) return null;

  // A client that left its proxy for the primary's own address would no longer follow a failover.
  const proxy = evidence.links?.find((link) => link.client === client && leadsToProxy(link))?.member;
  if (proxy != null)
    return sanitizeLine(
      `${member} is a replica. Check that ${client} uses the port of ${proxy} for writes, and that its configuration or health check admits only the primary there.`,
    );
  return sanitizeLine(
    `${member} is a replica. Connect ${client ?? 'the client'} to the primary, ${leader}, or to an address that follows a failover.`,
  );
}
