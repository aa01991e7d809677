/**
 * Answers whether each client can work. It draws on the client's links, on its database errors with their outcomes, and
 * on its symptoms, which are the findings that need no database error, such as failing requests.
 *
 * A "routine" error is one that healthy applications meet too, such as a violated constraint, so only its outcome can
 * make it a problem. An error is "ongoing" while it keeps recurring.
 */

import { sanitizeLine } from '../../base/format.ts';
import { hostOfAddress, isLoopback } from '../../base/members.ts';
import type { ErrorKind, ErrorRow } from '../../model/errors.ts';
import type { Evidence, Explanation } from '../../model/evidence.ts';
import type { Finding } from '../../model/finding.ts';
import { isOwnClient, type Link } from '../../model/link.ts';
import { createReason } from '../../model/member-reasons.ts';
import type { StackState } from '../../model/view.ts';
import { formatContainerLabel } from '../../stack/container-rules.ts';
import { describeStrandedClients } from '../../stack/stranded.ts';
import { isConnectionError, isRoutineError, isSetupError } from '../../systems/advice/client-errors/classify.ts';
import { hasProbedPooler, listServers, listServingSystems } from '../../systems/advice/client-errors/servers.ts';
import { isAnswerState } from '../../systems/advice/client-errors/sql-states.ts';
import { isCrashLooping } from '../../systems/advice/facts-logs.ts';
import {
  type ClientContext,
  citeError,
  explainExit,
  explainPoolers,
  findFix,
  findOnly,
  isPoolerRejected,
  listLinks,
} from '../advise/client-fixes.ts';
import { readChangePeriods } from '../change-periods.ts';
import { hasExitedWith } from '../classify/collector.ts';
import { isFailure } from '../classify/error-list.ts';
import { listReportedErrors } from '../classify/listed-errors.ts';
import { toLastSeen } from './last-seen.ts';
import { looksTyped } from './outcome.ts';

type Container = StackState['snapshot']['containers'][number];

/** What a finding says about each kind of error. The text follows the client's name. */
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
  'server-fault': 'meets a fault of its server',
  disk: 'fails, because the server cannot write to its disk',
};

const maxNotes = 3;

/**
 * Adds the errors to the evidence, with the error with which a client exited. A failing client gets one finding, the
 * one that says most: its link's, else its error's, else its symptom's. `stack/causes/` relates that to the servers.
 */
export function judgeClients(
  errors: readonly ErrorRow[],
  context: ClientContext,
  symptoms: readonly Finding[] = [],
): Evidence {
  const { evidence } = context;
  if (errors.length + symptoms.length === 0) return evidence;

  const { findings, exits } = judgeErrors(errors, context, symptoms);
  const judged = [...evidence.reasons, ...findings.values()];
  const errorNotes = symptoms.filter(({ code, level }) => code === 'containers.logging-errors' && level === 'ok');
  const uncoveredSymptoms = symptoms.filter(
    (symptom) => !errorNotes.includes(symptom) && !isInvalidInput(symptom, errors) && needsFinding(symptom, judged),
  );
  // A standby logs its own failure to replicate like the error of a client. It is then quoted already, and gets no
  // note.
  const isQuoted = ({ text }: ErrorRow) => evidence.explanations?.some(({ quote }) => quote.includes(text));
  const unexplained = findings.size > 0 ? [] : errors.filter((error) => hasUnknownOutcome(error) && !isQuoted(error));
  const doubts = unexplained
    .toSorted((a, b) => Number(!a.outcome?.isUnproven) - Number(!b.outcome?.isUnproven))
    .slice(0, maxNotes)
    .map((error) => toDoubt(error, context));
  const lastErrors = errors.filter((error) => isLastFault(error, context));
  const reasons = [
    ...judged,
    ...uncoveredSymptoms.map((symptom) => withLinkProblem(withLastCause(symptom, lastErrors, context), context)),
    ...doubts,
  ];
  reasons.push(...listLastFailures(lastErrors, reasons, context));
  // That a service logs errors is worth saying only if nothing else is said about it.
  reasons.push(...errorNotes.filter((note) => !reasons.some(({ member }) => member === note.member)));
  const others = (evidence.explanations ?? []).filter(({ member = '' }) => !exits.has(member));
  const explanations = [...exits.values(), ...explainPoolers(errors, context), ...others];
  const listed = listReportedErrors(errors, () => readChangePeriods(context.snapshot.stack));
  return {
    ...evidence,
    reasons,
    ...(listed.length > 0 && { errors: listed }),
    ...(explanations.length > 0 && { explanations }),
  };
}

/** Returns at most one finding, or one explanation of its exit, for each client. */
function judgeErrors(errors: readonly ErrorRow[], context: ClientContext, symptoms: readonly Finding[]) {
  const { snapshot } = context;
  const findings = new Map<string, Finding>();
  const exits = new Map<string, Explanation>();
  for (const error of errors.toSorted(compareErrors)) {
    const client = findClient(error, context);
    const subject = client ?? error.member;
    if (subject === null || findings.has(subject) || exits.has(subject)) continue;

    const container = snapshot.containers.find((candidate) => formatContainerLabel(candidate) === error.client);
    if (container !== undefined && container.state !== 'running') {
      if (error.log !== null && hasExitedWith(container, error.log.at))
        exits.set(subject, explainExit(subject, error, context));
      continue;
    }

    if (isLeftToRequests(error, subject, symptoms) || !isClientFailing(error, container, context)) continue;
    const attributed = { ...error, client };
    if (hasLinkFinding(attributed, context)) continue;

    const finding = toFinding(subject, attributed, context);
    const logged = findLoggedError(attributed, errors);
    const explained = logged === undefined ? finding : withLoggedError(finding, logged, symptoms, context);
    findings.set(subject, withAge(explained, error, context));
  }
  return { findings, exits };
}

/**
 * Returns the client's own record of an error that only Redis's counters still show. A record that names a command
 * counts while that command fails. Any other counts while it is the client's last result.
 */
function findLoggedError(counted: ErrorRow, errors: readonly ErrorRow[]): ErrorRow | undefined {
  if (counted.log !== null || counted.client === null) return undefined;

  const alike = errors.filter(
    ({ kind, protocol, member }) =>
      kind === counted.kind && protocol === counted.protocol && (member === null || member === counted.member),
  );
  return alike.find(({ client, text, isLastResult, outcome }) => {
    if (client !== counted.client || outcome?.result === 'handled') return false;
    const command = /'([\w|.-]+)' command/.exec(text)?.[1]?.toUpperCase();
    return command === undefined ? isLastResult : alike.some(({ statement }) => statement === command);
  });
}

/** A counter has only the error's code. The client's log has the message that the fix needs, and the failed requests. */
function withLoggedError(
  finding: Finding,
  logged: ErrorRow,
  symptoms: readonly Finding[],
  context: ClientContext,
): Finding {
  // Once another path has succeeded, the failed requests are only a note.
  const codes = ['containers.requests-failing', 'containers.last-failure'];
  const requests = symptoms.find(({ code, member }) => codes.includes(code) && member === logged.client);
  const effect = logged.outcome?.result === 'failing' ? logged.outcome.text : requests?.text;
  const [_code, ...counts] = finding.evidence ?? [];
  const citation = citeError(
    logged,
    context,
    [effect, ...counts].filter((line) => line !== undefined),
  );
  const fix = findFix(logged, context);
  return { ...finding, ...citation, ...(fix !== null && { fix }) };
}

/**
 * Whether an error has stopped, and its client has a finding about failing requests. The error then gets no finding of
 * its own, and `withLastCause` adds its fix to that one.
 */
const isLeftToRequests = ({ isOngoing }: ErrorRow, client: string, symptoms: readonly Finding[]): boolean =>
  !isOngoing && symptoms.some(({ code, member }) => code === 'containers.requests-failing' && member === client);

function withAge(finding: Finding, { isOngoing, lastAt, outcome }: ErrorRow, { snapshot }: ClientContext): Finding {
  return isOngoing ? finding : toLastSeen(finding, snapshot.at - lastAt, outcome?.isCauseInPlace === true);
}

const compareErrors = (a: ErrorRow, b: ErrorRow): number =>
  Number(b.isOngoing) - Number(a.isOngoing) ||
  rankByDistanceFromCause(a) - rankByDistanceFromCause(b) ||
  a.firstAt - b.firstAt;

/**
 * Lower is nearer to the cause. An empty pool and an aborted transaction (SQLSTATE 25P02) follow from another error,
 * and "already exists" (`isAnswerState`) is often expected. An error without a log is only a counter's, and says least.
 */
function rankByDistanceFromCause({ kind, sqlState, outcome, log }: ErrorRow): number {
  if (log === null) return 5;
  if (!isRoutineError(kind)) return kind === 'pool' ? 1 : 0;
  if (outcome?.cause !== undefined) return 2;
  return sqlState === '25P02' || isAnswerState(sqlState) ? 4 : 3;
}

/**
 * Returns the client that has an error. A server's log rarely names it, so a statement is attributed to the only
 * application that uses such a server, unless a person seems to have typed it.
 */
function findClient(error: ErrorRow, { evidence }: ClientContext): string | null {
  const known = error.client ?? error.outcome?.client;
  if (known !== undefined) return known;
  if (error.statement === null || looksTyped(error.statement)) return null;

  const systems = listServingSystems(error.protocol);
  const links = (evidence.links ?? []).filter(
    (link) => isOwnClient(link) && !link.isClientStopped && link.system && systems.includes(link.system),
  );
  return findOnly(links.map(({ client }) => client));
}

/**
 * Whether an error names a statistics view or function, such as pg_stat_statements. It is then taken for that of a
 * monitoring tool, which routinely tries views that it may not read, and extensions that are not installed.
 */
const isFromMonitor = ({ statement, text }: ErrorRow): boolean =>
  /\bpg_(?:stat|ls_|current_wal)\w+/.test(statement ?? text);

/** Whether an error deserves a finding. `container` is undefined if only a server has seen the error. */
function isClientFailing(error: ErrorRow, container: Container | undefined, context: ClientContext): boolean {
  const { protocol, member, address, isOngoing, log, outcome } = error;
  if (error.isUnresolved && isPoolerRejected(error) && !hasProbedPooler(context.evidence.entryPoints)) return true;
  if ((!isOngoing && !isFailure(error)) || isFromMonitor(error)) return false;
  if (outcome?.result === 'failing' && member !== null) return true;
  if (log === null) return false;

  // In a crash loop, an error from before the last start has ended a run, so even a routine one may count.
  const hasEndedRun =
    container !== undefined && isCrashLooping(container, context.snapshot.at) && log.at < (container.startedAt ?? 0);
  if (!isFailure(error) && !hasEndedRun) return false;
  if (container === undefined) return showsFailureAtServer(error);
  if (member !== null) return true;

  // The error names no member, so it may be about a server outside the stack. Only a local address rules that out.
  if (protocol === null || listServers(context.snapshot, protocol).length === 0) return false;
  const host = hostOfAddress(address ?? '');
  return isLoopback(host) || host.startsWith('/') || !host.includes('.');
}

/** Whether an error that only a server has seen shows that some client fails. */
function showsFailureAtServer({ kind, statement }: ErrorRow): boolean {
  // Some clients find the primary by writing to every server, so only the outcome counts.
  if (kind === 'read-only') return false;
  if (kind === 'pooler' || kind === 'server-fault') return true;
  // Without a statement, the error may be a rejected login of a health check, or of paws-top itself.
  return statement !== null && !isConnectionError(kind);
}

function hasLinkFinding(error: ErrorRow, context: ClientContext): boolean {
  if (error.client === null && isRoutineError(error.kind)) return false;
  return listLinks(error, context).some(({ state, problem }) => state === 'failing' && problem !== null);
}

function toFinding(subject: string, error: ErrorRow, context: ClientContext): Finding {
  const { kind, protocol, member, outcome } = error;
  const client = error.client ?? `a client of ${member}`;
  const isMeasured = outcome?.result === 'failing';
  const routine = isMeasured ? 'keeps failing' : 'keeps crashing after a database error';
  const description = descriptions[kind] ?? (isRoutineError(kind) ? routine : 'cannot reach its server');
  const text =
    outcome?.cause === undefined ? `${client} ${description}` : `${client} keeps failing: ${outcome.cause.text}`;
  const finding = createReason(
    'containers.client-errors',
    'degraded',
    subject,
    sanitizeLine(text),
    findFix(error, context) ?? undefined,
  );

  const stranded = kind === 'read-only' ? (context.snapshot.stranded ?? []).filter(({ writes }) => writes) : [];
  const citation = citeError(error, context, [
    ...(isMeasured ? [outcome.text] : []),
    ...describeStrandedClients(stranded),
  ]);
  // `dependsOn` lets a server's problem become this finding's cause. It is left out if the client itself is at fault:
  // its set-up is wrong, or the server has rejected its statement.
  const isOwnFault = isSetupError(kind) ? !isConnectionError(kind) : kind === 'constraint' || kind === 'statement';
  return {
    ...finding,
    ...citation,
    ...(!isOwnFault && { dependsOn: { systems: [...listServingSystems(protocol)], member } }),
  };
}

/** Whether a routine error deserves a finding because nothing shows that its work gets done. */
function hasUnknownOutcome(error: ErrorRow): boolean {
  const { outcome, log, kind } = error;
  if (log === null || !isRoutineError(kind) || kind === 'disconnected' || isFromMonitor(error)) return false;
  return outcome?.result === 'unknown' && error.text.trim() !== '' && (error.isOngoing || !outcome.mayBeTyped);
}

/** The level is unknown once the error has gone on without any sign that it is harmless. Otherwise it is a note. */
function toDoubt(error: ErrorRow, context: ClientContext): Finding {
  const client = error.client ?? error.outcome?.client;
  const state = error.isOngoing
    ? `keeps getting an error; ${error.outcome?.text}`
    : 'has had the same error several times, and nothing shows whether its work gets done';
  const subject = client ?? `a client of ${error.member}`;
  const text = `${subject} ${state}`;
  const level = error.outcome?.isUnproven ? 'unknown' : 'ok';
  const doubt = createReason('containers.outcome-unknown', level, client ?? error.member, sanitizeLine(text));
  const cited = { ...doubt, ...citeError(error, context) };
  if (level === 'ok' || error.isOngoing) return cited;
  return toLastSeen(
    { ...cited, text: sanitizeLine(`${subject} kept getting an error`) },
    context.snapshot.at - error.lastAt,
    false,
  );
}

/**
 * Whether an error has stopped without any sign that the work now succeeds. Either it still counts as a failure and its
 * cause is known, or it is a client's last result and is not routine. A connected link ends a connection error.
 */
function isLastFault(error: ErrorRow, context: ClientContext): boolean {
  const { isLastResult, isUnresolved, kind, outcome } = error;
  if (isUnresolved && isFailure(error) && outcome?.cause !== undefined) return true;
  if (!isLastResult || isRoutineError(kind) || isFromMonitor(error) || outcome?.result === 'handled') return false;
  return !isConnectionError(kind) || !listLinks(error, context).some(({ state }) => state === 'connected');
}

/** Gives a symptom the fix for its client's last database error, which has stopped only because the requests have. */
function withLastCause(symptom: Finding, errors: readonly ErrorRow[], context: ClientContext): Finding {
  const error = errors.find(({ client, outcome }) => (client ?? outcome?.client) === symptom.member);
  const fix = error && findFix(error, context);
  if (error === undefined || !fix || symptom.fix || symptom.code === 'containers.client-waiting') return symptom;
  return { ...symptom, ...citeError(error, context), fix: `${fix}\nThen repeat the request.` };
}

/** Returns a note for each client whose last result was an error, and that has no other finding. */
function listLastFailures(errors: readonly ErrorRow[], reasons: readonly Finding[], context: ClientContext): Finding[] {
  const notes = new Map<string, Finding>();
  for (const error of errors) {
    const { client, kind, lastAt } = error;
    if (client === null || notes.has(client) || reasons.some(({ member }) => member === client)) continue;

    const text = sanitizeLine(`${client} ${descriptions[kind] ?? 'cannot reach its server'}`);
    const note = {
      ...createReason('containers.last-failure', 'ok', client, text),
      ...citeError(error, context),
    };
    notes.set(client, toLastSeen(note, context.snapshot.at - lastAt, false));
  }
  return [...notes.values()].slice(0, maxNotes);
}

/**
 * Whether a symptom about failing requests is due only to invalid input, as the outcome of the client's error shows. An
 * application that logs no successful requests would otherwise seem to fail them all.
 */
const isInvalidInput = ({ code, member }: Finding, errors: readonly ErrorRow[]): boolean =>
  code === 'containers.requests-failing' &&
  errors.some(({ outcome }) => outcome?.isInvalidInput && outcome.client === member);

/** A client that has a finding needs no second one for its symptom. */
const needsFinding = ({ member, code }: Finding, judged: readonly Finding[]): boolean =>
  !judged.some((other) => other.member === member && (other.level !== 'ok' || other.code === code));

/** Gives a symptom the fix for its client's broken link, since the symptom shows that the client uses that link. */
function withLinkProblem(symptom: Finding, { evidence }: ClientContext): Finding {
  const links = (evidence.links ?? []).filter(({ client }) => client === symptom.member);
  const hasAlternative = ({ system }: Link): boolean =>
    links.some((link) => link.system === system && link.state === 'connected');
  const problem = links.find((link) => link.problem !== null && !hasAlternative(link))?.problem;
  const finding = { ...symptom, dependsOn: { systems: [...listServingSystems(null)], member: null } };
  return problem == null
    ? finding
    : { ...finding, evidence: [...(symptom.evidence ?? []), problem.text], fix: problem.fix };
}
