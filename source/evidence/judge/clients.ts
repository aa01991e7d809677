/** Decides which errors change the verdict. One cause gives one finding, so what is already explained adds none. */
import { sanitizeLine } from '../../base/format.ts';
import { hostOfAddress, isLoopback } from '../../base/members.ts';
import type { ErrorKind, ErrorRow } from '../../model/errors.ts';
import type { Evidence, Explanation } from '../../model/evidence.ts';
import { type Finding, problemsOf } from '../../model/finding.ts';
import type { Link } from '../../model/link.ts';
import { createReason } from '../../model/member-reasons.ts';
import type { StackState } from '../../model/view.ts';
import { formatContainerLabel } from '../../stack/container-rules.ts';
import {
  classifyError,
  isConnectionError,
  isRoutineError,
  isSetupError,
} from '../../systems/kit/client-errors/classify.ts';
import { listServers, listServingSystems } from '../../systems/kit/client-errors/servers.ts';
import { isCrashLooping } from '../../systems/kit/facts-logs.ts';
import { hasExitedWith } from '../observe/collector.ts';

/** The state has the results of polling only. */
type Context = StackState & {
  readonly evidence: Evidence;
  readonly findInitError: (member: string | null) => string | null;
};

type Container = StackState['snapshot']['containers'][number];

/** Allows for several of PgBouncer's pauses between failed logins. */
const poolerRetryMs = 60_000;

/** Each follows the client's name. */
const descriptions: Readonly<Partial<Record<ErrorKind, string>>> = {
  name: "cannot resolve its server's name",
  tls: 'cannot agree on TLS with its server',
  hba: 'is not admitted from its address',
  login: 'cannot log in',
  database: 'cannot open its database',
  privilege: 'lacks a privilege',
  'missing-object': 'uses something that the server does not have',
  migration: 'cannot run its migrations',
  'read-only': 'writes on a read-only connection',
  pooler: 'uses a feature that a pooled connection lacks',
  'wrong-server': 'expects another kind of server',
  unavailable: 'finds its server unavailable',
  connections: 'is rejected, because a connection limit is reached',
  pool: 'gets no connection from its pool',
  memory: 'fails, because the server is out of memory',
  disk: 'fails, because the server cannot write to its disk',
};

/** Adds the list to the evidence, with a finding for each failing client and the error with which a client exited. */
export function addErrors(errors: readonly ErrorRow[], context: Context): Evidence {
  const { evidence, snapshot } = context;
  if (errors.length === 0) return evidence;

  // A pool runs dry when its connections fail, so any other error is nearer to the cause.
  const rank = ({ kind }: ErrorRow): number => (isRoutineError(kind) ? 2 : Number(kind === 'pool'));
  const ordered = errors.toSorted((a, b) => rank(a) - rank(b) || a.firstAt - b.firstAt);
  const findings = new Map<string, Finding>();
  const exits = new Map<string, Explanation>();
  for (const error of ordered) {
    const subject = error.client ?? error.member;
    if (subject === null || findings.has(subject) || exits.has(subject)) continue;

    const container = snapshot.containers.find((candidate) => formatContainerLabel(candidate) === error.client);
    if (container === undefined || container.state === 'running') {
      const isFailing = isClientFailing(error, container, context);
      if (isFailing && !isExplained(error, context)) findings.set(subject, toFinding(subject, error, context));
    } else if (error.log !== null && hasExitedWith(container, error.log.at)) {
      exits.set(subject, explainExit(subject, error, context));
    }
  }

  const others = (evidence.explanations ?? []).filter(({ member = '' }) => !exits.has(member));
  const explanations = [...exits.values(), ...explainPoolers(errors, context), ...others];
  const reasons = [...evidence.reasons, ...findings.values()];
  return { ...evidence, errors, reasons, ...(explanations.length > 0 && { explanations }) };
}

function isClientFailing(error: ErrorRow, container: Container | undefined, context: Context): boolean {
  const { kind, protocol, member, address, statement, isOngoing, log } = error;
  if (!isOngoing || log === null) return false;
  // Applications handle routine errors, so one counts only if it has ended the last run of a crash loop.
  const hasEndedRun =
    container !== undefined && isCrashLooping(container, context.snapshot.at) && log.at < (container.startedAt ?? 0);
  if (isRoutineError(kind) && !hasEndedRun) return false;
  // Monitors try catalogs that they may not read, and extensions that are not installed.
  if (isSetupError(kind) && /\bpg_(?:stat|ls_)\w+/.test(statement ?? error.text)) return false;
  // Some clients find the primary by writing to every server. One that stays on a replica is reported as stranded.
  if (container === undefined && kind === 'read-only') return false;
  // Without a client or a statement, it may be a rejected login of a health check, or of paws-top itself.
  if (container === undefined) return kind === 'pooler' || (statement !== null && !isConnectionError(kind));
  if (member !== null) return true;

  // The error may be about a server outside the stack.
  if (protocol === null || listServers(context.snapshot, protocol).length === 0) return false;
  const host = hostOfAddress(address ?? '');
  return isLoopback(host) || host.startsWith('/') || !host.includes('.');
}

function isExplained(error: ErrorRow, context: Context): boolean {
  const { snapshot, report, evidence } = context;
  if (listLinks(error, context).some(({ state, problem }) => state === 'failing' && problem !== null)) return true;
  if (error.kind === 'read-only' && snapshot.stranded?.some(({ writes }) => writes)) return true;
  if (isSetupError(error.kind) && !isConnectionError(error.kind)) return false;

  const systems: readonly string[] = listServingSystems(error.protocol);
  return [...problemsOf(report.verdict), ...problemsOf(evidence)].some(({ system, code, level, member }) => {
    if (code === 'containers.proxy-failed') return true;
    return systems.includes(system) && (level === 'down' || error.member === null || member === error.member);
  });
}

/** Lists the links over which the error may have come. */
function listLinks({ client, member, protocol }: ErrorRow, { evidence }: Context): readonly Link[] {
  const systems = listServingSystems(protocol);
  return (evidence.links ?? [])
    .filter(({ system }) => system === null || systems.includes(system))
    .filter((link) => (client === null ? link.member === member && link.kind !== 'peer' : link.client === client));
}

function toFinding(subject: string, error: ErrorRow, context: Context): Finding {
  const client = error.client ?? `a client of ${error.member}`;
  const fallback = isRoutineError(error.kind) ? 'keeps crashing after a database error' : 'cannot reach its server';
  const text = sanitizeLine(`${client} ${descriptions[error.kind] ?? fallback}`);
  const fix = findFix(error, context) ?? undefined;
  const finding = createReason('containers.client-errors', 'degraded', subject, text, fix);
  return { ...finding, evidence: [quoteError(error, context)] };
}

/** A pooler that cannot log in to its server lets our probe wait, so only the errors of its clients tell why. */
function explainPoolers(errors: readonly ErrorRow[], context: Context): readonly Explanation[] {
  const code = 'pgbouncer.entry-point-failed';
  const explanations: Explanation[] = [];
  for (const error of errors) {
    const isRecent = context.snapshot.at - error.lastAt < poolerRetryMs;
    if (error.kind !== 'login' || !isRecent || !/server login (?:failed|has been failing)/.test(error.text)) continue;

    const member = error.member ?? findOnly(listLinks(error, context).map((link) => link.member));
    const fix = findFix(error, context);
    if (member !== null && fix !== null) explanations.push({ code, member, quote: quoteError(error, context), fix });
  }
  return explanations;
}

function explainExit(client: string, error: ErrorRow, context: Context): Explanation {
  const explanation = { code: 'containers.not-running', member: client, quote: quoteError(error, context) } as const;
  const fix = findFix(error, context);
  if (fix !== null) return { ...explanation, fix: `${fix}\nThen start ${client} and the services that wait for it.` };

  // The error is over only because the server has become ready since.
  const wasEarly = ['refused', 'unavailable'].includes(error.kind) && !error.isOngoing && error.member !== null;
  if (!wasEarly) return explanation;
  const wait = `give ${error.member} a healthcheck, and ${client} depends_on with condition: service_healthy`;
  return { ...explanation, fix: `${error.member} was not ready yet. Start ${client} again. To make it wait, ${wait}.` };
}

function quoteError({ text, log }: ErrorRow, { snapshot }: Context): string {
  const container = snapshot.containers.find(({ name }) => name === log?.container);
  return container === undefined ? text : `${formatContainerLabel(container)} logs: ${text}`;
}

/** Returns the value that all have in common. */
const findOnly = (values: readonly (string | null)[]): string | null =>
  new Set(values).size === 1 ? (values[0] ?? null) : null;

function findFix(error: ErrorRow, context: Context): string | null {
  const links = listLinks(error, context);
  const member = error.member ?? findOnly(links.map((link) => link.member));
  const initError = error.kind === 'missing-object' ? context.findInitError(member) : null;
  if (initError !== null)
    return `An init script failed: ${initError}\nCorrect it, and run the rest with psql: ${member} runs init scripts only on an empty volume.`;

  const known = classifyError(error.text);
  if (known?.fix === undefined) return null;

  const isRedisDefault =
    error.protocol !== 'postgres' && links.length > 0 && links.every(({ login }) => login === null);
  const login = isRedisDefault ? 'default' : findOnly(links.map((link) => link.login).filter(Boolean));
  const [role = 'ROLE', database = 'NAME'] = login?.split(/@(?=[^@]*$)/) ?? [];
  const names = { role, database, member: member ?? 'SERVICE', client: error.client ?? 'the client' };
  return sanitizeLine(known.fix({ ...names, name: known.match[1] ?? '' }));
}
