/**
 * The checks that are too expensive for every poll. For each writable primary, they return entry points (a login with a
 * function that probes it), gauges (usage against a limit) and findings. A login whose password is known is probed by
 * connecting; any other is judged from the catalogs. What could not be checked is noted in `context.unchecked`.
 */

import { StackError } from '../../../base/errors.ts';
import { plural } from '../../../base/format.ts';
import { judgeLimit } from '../../../model/limits.ts';
import type { Snapshot } from '../../../model/snapshot.ts';
import type { ExaminedMember } from '../../clients/connection.ts';
import {
  type EntryPoint,
  type Gauge,
  type InspectionContext,
  type LogRules,
  type ProbeOutcome,
  probeFailed,
  probeTimeoutMs,
  type SystemFindings,
  type SystemInspection,
} from '../../contract/diagnosis/inspection.ts';
import { findSourceAddress } from '../../contract/diagnosis/links.ts';
import { withMonitoringClient } from '../query-once.ts';
import { withPostgresReader } from '../reader.ts';
import { type PostgresSystemName, postgresServersIn } from '../servers.ts';
import { judgeArchiving, judgeReplay } from './backlogs.ts';
import { findCandidateObstacle } from './candidates.ts';
import { type CatalogLogin, type LeaderFacts, readLeaderFacts } from './catalogs.ts';
import { judgeReadOnlySource, knownPostgresErrors, probeAsClient } from './client-probe.ts';
import { findHbaRejection, needsPassword, type RemoteClient } from './hba.ts';
import { checkPostgresLink } from './link.ts';
import {
  distinctLogins,
  findApplicationLogins,
  formatLogin,
  type Login,
  listPostgresPorts,
  maxLogins,
} from './logins.ts';
import { readServerPrerequisites } from './prerequisites.ts';
import { probePostgresProxy } from './proxy-probe.ts';
import { readMemberSettings, readPostgresSettings } from './settings.ts';
import { matchesStoredPassword } from './stored-password.ts';
import { findUnusedPools } from './unused-pools.ts';

/** PostgreSQL stops assigning transaction IDs shortly before this age (manual, "Preventing Transaction ID Wraparound"). */
const maxTransactionIdAge = 2 ** 31 - 3_000_000;
/** The default of vacuum_failsafe_age, at which PostgreSQL itself treats the age as an emergency. */
const failsafeAge = 1_600_000_000;

/** What differs between the systems of PostgreSQL servers. */
type InspectedSystem = {
  readonly system: PostgresSystemName;
  /** The application names of the standbys, if they differ from those of other replication clients. */
  readonly standbyNames?: (snapshot: Snapshot) => readonly string[];
  /** Returns the healthy members that may be promoted in place of a primary. */
  readonly candidates: (primary: string, context: InspectionContext) => readonly string[];
};

/** Errors that no retry fixes, such as an exhausted sequence (sequence.c, md.c, multixact.c, execReplication.c). */
const databaseFaultPattern =
  /nextval: reached|cannot extend (?:file|relation)|multixact "members" limit|cannot (?:update|delete from) table "/;

const beforeFirstLevel = '^(?:(?!FATAL|LOG).)*';
const rejectedLogin =
  /FATAL: {2}(?:\w+ authentication failed|no pg_hba|pg_hba|role |database "|sorry, too many|remaining connection|too many connections|permission denied for|unsupported frontend)/;
const clientActivity = /LOG: {2}(?:statement|duration|execute|could not (?:receive data from|send data to) client)/;

/** Patterns that classify log lines. PostgreSQL puts two spaces after a line's level, hence ` {2}`. */
export const postgresLogRules = {
  // Lines that are problems despite their low level.
  alsoProblems: /LOG: {2}(?:archive command failed|could not (?!receive data from client|send data to client))/,
  // Lines that healthy servers log too.
  noise: new RegExp(
    [
      // Errors and warnings about statements, unless the server itself is the cause.
      `(?:ERROR|WARNING): {2}(?!could not (?:write|extend|read|open|fsync|access|start WAL)|out of (?:shared )?memory|requested WAL|replication slot|database .* (?:must be vacuumed|is not accepting)|invalid page|${databaseFaultPattern.source})`,
      'FATAL: {2}(?:terminating connection|the database system is|connection to client lost)',
      // pg_isready logs in as the user of the operating system unless it is given another.
      'FATAL: {2}(?:role|database) "root" does not exist',
      // Health checks, such as HAProxy's, reset their connections.
      'could not accept SSL connection',
      '^\\s',
    ].join('|'),
  ),
  // Lines that affect the verdict.
  machinery: new RegExp(
    `\\b(?:replication|WAL|primary server|archive command|No space left)\\b|could not (?:write|extend|fsync)|${databaseFaultPattern.source}`,
    'i',
  ),
  // Lines that never explain why a member fails.
  unrelated: new RegExp(
    [
      // Only a line's first level counts, because a standby that is rejected quotes the primary's FATAL after its own.
      `${beforeFirstLevel}(?:${rejectedLogin.source}|${clientActivity.source})`,
      // restore_command asks for a WAL file that is not in the archive.
      'cannot stat .*[0-9A-F]{8}',
      'nextval: reached',
      'cannot (?:update|delete from) table "',
    ].join('|'),
  ),
  // The part of the noise that may still tell why a member is in trouble.
  events: /WARNING: {2}|FATAL: {2}the database system is/,
  // After this line, earlier errors no longer apply.
  recovered: /started streaming WAL/,
  recurringCauses: [
    {
      pattern: /does not have a replica identity/,
      cause: 'a published table has no replica identity',
      fix: 'Give the table a primary key, or run ALTER TABLE … REPLICA IDENTITY FULL.',
      source: 'postgresql.org: src/backend/executor/execReplication.c, CheckCmdReplicaIdentity',
    },
    {
      pattern: /nextval: reached \w+ value of sequence/,
      cause: 'a sequence is used up',
      fix: 'Widen the column and its sequence: `ALTER TABLE … ALTER COLUMN … TYPE bigint`, which rewrites and locks the table, then `ALTER SEQUENCE … AS bigint`.',
      source: 'postgresql.org: src/backend/commands/sequence.c, nextval_internal',
    },
  ],
} satisfies LogRules;

export const createPostgresInspection = (inspected: InspectedSystem) =>
  ({
    async inspect(context) {
      const { clustersOf, snapshot, members } = context;
      const inspections: Promise<SystemFindings>[] = [];
      for (const cluster of clustersOf(inspected.system)) {
        const leader = members.find(({ access }) => access.member.name === cluster.leader);
        if (leader === undefined || cluster.writable !== true) continue;

        const names = cluster.members.map(({ name }) => name);
        inspections.push(inspectLeader(inspected, leader, names, context));
        inspections.push(findUnusedPools(leader, context).then((findings) => ({ findings })));
      }

      const leaders = await Promise.all(inspections);
      const connections = listConnectionGauges(snapshot, inspected.system);

      return {
        entryPoints: leaders.flatMap(({ entryPoints = [] }) => entryPoints),
        gauges: [...connections, ...leaders.flatMap(({ gauges = [] }) => gauges)],
        findings: leaders.flatMap(({ findings = [] }) => findings),
      };
    },
    prerequisites: [readServerPrerequisites],
    listCandidates: (context) =>
      context
        .clustersOf(inspected.system)
        .flatMap(({ leader }) => (leader ? inspected.candidates(leader, context) : [])),
    // Lists what a failover could lose; null if that is not known right now.
    inventory(snapshot, leader) {
      const server = postgresServersIn(snapshot, [inspected.system]).find(({ name }) => name === leader);
      const { status, value } = server?.reading ?? {};
      if (status !== 'ok' || value == null || value.inRecovery) return null;
      if (value.refused?.['replication slots'] !== undefined) return null;
      return { instance: leader, names: (value.logicalSlots ?? []).map((name) => `the logical slot ${name}`) };
    },
    clientProtocol: 'postgres',
    checkLink: checkPostgresLink,
    loadStatementWork: async () => (await import('../work/work.ts')).statementWork,

    probeProxy: probePostgresProxy,
    readSettings: readPostgresSettings,
    readMemberSettings,
    knownErrors: knownPostgresErrors,
    log: postgresLogRules,
  }) satisfies SystemInspection;

function listConnectionGauges(snapshot: Snapshot, system: PostgresSystemName): readonly Gauge[] {
  const gauges: Gauge[] = [];
  for (const { name: member, reading } of postgresServersIn(snapshot, [system])) {
    const { status, value } = reading;
    if (status !== 'ok' || value?.connections == null) continue;
    gauges.push({ member, name: 'connections', unit: 'count', used: value.connections, limit: value.maxConnections });
  }
  return gauges;
}

/**
 * Checks a primary's logins, limits, backlogs and standbys. `names` are the members of its cluster. The logins are not
 * probed here: each becomes an entry point, whose `probe` the caller runs.
 */
async function inspectLeader(
  { system, standbyNames, candidates }: InspectedSystem,
  { access, details }: ExaminedMember,
  names: readonly string[],
  context: InspectionContext,
): Promise<SystemFindings> {
  const { postgres } = access;
  const member = access.member.name;
  if (postgres === null) return {};

  const { username, password } = postgres.credentials;
  const monitoringLogin: Login = { role: username ?? 'postgres', database: postgres.database, password };
  const { certificate: _, ...withoutCertificate } = postgres;

  // paws-top's client certificate identifies its own role, so other roles log in without it.
  const connectAs = (login: Login, onTrusted?: () => void) => {
    const settings = login.role === monitoringLogin.role ? postgres : withoutCertificate;
    const wants = login.wants ?? 'writes';
    return probeAsClient({ access, postgres: settings, login, wants, isPasswordInUse: true, onTrusted });
  };

  const entryPoint = (login: Omit<Login, 'password'>, probe: EntryPoint['probe']): EntryPoint => ({
    member,
    name: 'direct',
    login: formatLogin(login),
    purpose: login.wants ?? 'writes',
    probe,
  });

  const applications = findApplicationLogins(listPostgresPorts(context, names), context);
  const configured = distinctLogins(applications);
  // With a `peerEndpoint`, polling logs in through the Unix socket, so paws-top's ordinary login must be probed too.
  const probed = access.peerEndpoint === undefined ? configured : distinctLogins([...configured, monitoringLogin]);
  const loginsWithPassword = probed.filter((login) => login.password !== null);
  const standbys = standbyNames?.(context.snapshot) ?? [];
  // A new connection, because it also proves that the server still admits our login.
  const readFacts = () =>
    withMonitoringClient(access, probeTimeoutMs, (client) => readLeaderFacts(client, configured, standbys));

  const onlyTryLogins = (logins: readonly Login[]): SystemFindings => ({
    entryPoints: logins.slice(0, maxLogins).map((login) => entryPoint(login, () => connectAs(login))),
  });

  // Further probes of a member with a known problem would only add to its log.
  if (context.hasKnownProblem(system, member)) return onlyTryLogins([monitoringLogin]);
  const facts = await context.unchecked.attempt(`the logins and limits of ${member}`, readFacts, probeTimeoutMs);
  if (facts?.unchecked) context.unchecked.add(`${member}: ${facts.unchecked}`);
  if (facts?.logLimit && details !== null) context.unchecked.add(`errors in the log of ${member}: ${facts.logLimit}`);
  // Our own login shows whether the read failed because the server rejects every new client.
  if (facts === null || facts.logins.length === 0)
    return onlyTryLogins(distinctLogins([...loginsWithPassword, monitoringLogin]));

  const clients = [...facts.clients, ...findUnconnectedClients(applications, facts.clients, details)];
  const catalogLogins = facts.logins.map((login) => markIfReader(login, configured));
  const primary: InspectedPrimary = { access, facts, clients, catalogLogins, connectAs };

  const probeInCatalogs = async (login: CatalogLogin): Promise<ProbeOutcome> => {
    const hasLoggedIn = formatLogin(login) === formatLogin(monitoringLogin);
    return failIfAllClientsRejected(login, clients, facts) ?? judgeCatalogLogin(login, { hasLoggedIn });
  };

  const loginsWithoutPassword = catalogLogins.filter(
    (login) => !loginsWithPassword.map(formatLogin).includes(formatLogin(login)),
  );
  const entryPoints = [
    ...loginsWithPassword.map((login) => entryPoint(login, () => probeWithPassword(login, primary, context))),
    ...loginsWithoutPassword.map((login) => entryPoint(login, () => probeInCatalogs(login))),
  ];
  if (entryPoints.length > maxLogins)
    context.unchecked.add(`${plural(entryPoints.length - maxLogins, 'more login')} of ${member}: too many to probe`);

  const acceptedClients = clients.filter((client) => findClientRejection(client, facts) === null);
  const candidateNames = candidates(member, context);
  const successors = context.members
    .map((other) => other.access.member)
    .filter(({ name }) => candidateNames.includes(name));
  const obstacles = await context.facts.judge((read) =>
    successors.flatMap((standby) => findCandidateObstacle(standby, acceptedClients, read)),
  );
  const findings = [
    ...obstacles,
    ...judgeArchiving(system, member, facts.archiveBacklog),
    ...judgeReplay(system, names, facts.replayBacklogs, context),
  ];
  return { entryPoints: entryPoints.slice(0, maxLogins), gauges: leaderGauges(member, facts), findings };
}

type InspectedPrimary = {
  readonly access: ExaminedMember['access'];
  readonly facts: LeaderFacts;
  /** The clients that have a session, and the configured applications that have none. */
  readonly clients: readonly RemoteClient[];
  readonly catalogLogins: readonly CatalogLogin[];
  /** `onTrusted` is called if the server does not ask for the password, as with the `trust` method of pg_hba.conf. */
  readonly connectAs: (login: Login, onTrusted: () => void) => Promise<ProbeOutcome>;
};

async function probeWithPassword(login: Login, primary: InspectedPrimary, context: InspectionContext) {
  const { access, facts, clients, catalogLogins, connectAs } = primary;
  const rejection = failIfAllClientsRejected(login, clients, facts);
  if (rejection !== null) return rejection;

  let wasTrusted = false;
  const connecting = connectAs(login, () => {
    wasTrusted = true;
  });
  const outcome = await connecting.catch((error: unknown) => explainExpiryOrRethrow(error, login, catalogLogins));
  if (wasTrusted) return (await checkUntestedPassword(login, primary, context)) ?? outcome;
  if (outcome.result !== 'not-probed') return outcome;

  // The attempt proved nothing about the application, so the catalogs decide.
  const catalogLogin = catalogLogins.find((other) => formatLogin(other) === formatLogin(login));
  if (catalogLogin === undefined) return outcome;
  context.unchecked.add(`the password of ${formatLogin(login)} on ${access.member.name}: ${outcome.detail}`);
  return judgeCatalogLogin(catalogLogin, { hasLoggedIn: false });
}

/**
 * Checks a password against its stored hash, if the server did not ask for it. That happens through a tunnel, which
 * connects from the loopback address that the official image trusts. The application connects from elsewhere.
 * Returns a failure if an application's password is wrong, and otherwise null.
 */
async function checkUntestedPassword(
  login: Login,
  { access, clients, facts: { hbaRules } }: InspectedPrimary,
  { unchecked }: InspectionContext,
): Promise<ProbeOutcome | null> {
  const { role, database, password, security } = login;
  // Only an application's login has `security`.
  if (security === undefined || password === null) return null;
  const remote = clients.find(isSameLogin(login)) ?? { role, database, address: '' };
  if (hbaRules !== null && !needsPassword(hbaRules, remote)) return null;

  const subject = `the password of ${formatLogin(login)} on ${access.member.name}`;
  const compare = () => withPostgresReader(access, (client) => matchesStoredPassword(client, role, password));
  const isRight = hbaRules === null ? null : await unchecked.attempt(subject, compare, probeTimeoutMs);
  if (isRight === null) unchecked.add(`${subject}: the server trusts paws-top's address, and did not ask for it`);
  return isRight === false ? probeFailed(`password authentication failed for user "${role}"`) : null;
}

/** A read-only setting is no problem for an application that only reads. */
function markIfReader(login: CatalogLogin, configured: readonly Login[]): CatalogLogin {
  const onlyReads = configured.find(isSameLogin(login))?.wants === 'reads';
  return onlyReads ? { ...login, wants: 'reads', readOnlySource: null } : login;
}

const isSameLogin = (a: Omit<RemoteClient, 'address'>) => (b: Omit<RemoteClient, 'address'>) =>
  a.role === b.role && a.database === b.database;

/** Lists the configured applications that have no session, perhaps because the server rejects them. */
function findUnconnectedClients(
  applications: ReturnType<typeof findApplicationLogins>,
  connected: readonly RemoteClient[],
  details: ExaminedMember['details'],
): readonly RemoteClient[] {
  const clients: RemoteClient[] = [];
  for (const { role, database, application } of applications) {
    const address = application && findSourceAddress(application, details);
    if (address !== null && !connected.some(isSameLogin({ role, database }))) clients.push({ role, database, address });
  }
  return clients;
}

/** Returns why pg_hba.conf rejects the client; null if it does not, or if its rules are unknown. */
const findClientRejection = (client: RemoteClient, { hbaRules }: LeaderFacts): string | null =>
  hbaRules && findHbaRejection(hbaRules, client);

/** Blocking some of a login's clients may be deliberate, so the entry point fails only if all are rejected. */
function failIfAllClientsRejected(
  login: Omit<Login, 'password'>,
  clients: readonly RemoteClient[],
  facts: LeaderFacts,
): ProbeOutcome | null {
  const rejections = clients.filter(isSameLogin(login)).map((client) => findClientRejection(client, facts));
  const isAnyAccepted = rejections.includes(null);
  if (isAnyAccepted) return null;

  const [firstRejection] = rejections;
  return firstRejection == null ? null : probeFailed(firstRejection);
}

/** Checks if a rejected password has expired, which the server does not reveal (src/backend/libpq/auth.c, auth_failed). */
function explainExpiryOrRethrow(error: unknown, login: Login, catalogLogins: readonly CatalogLogin[]): ProbeOutcome {
  const isRejected = error instanceof StackError && error.kind === 'unauthorized';
  const isExpired = catalogLogins.find(isSameLogin(login))?.isExpired;
  if (isRejected && isExpired) return probeFailed(`the password has expired for role "${login.role}"`);
  throw error;
}

/**
 * Applies the checks that PostgreSQL makes at login (src/backend/utils/init/postinit.c and miscinit.c). `hasLoggedIn`
 * means that paws-top has just used this login itself, which proves that it is not rejected.
 */
function judgeCatalogLogin(login: CatalogLogin, { hasLoggedIn }: { readonly hasLoggedIn: boolean }): ProbeOutcome {
  if (hasLoggedIn) return judgeReadOnlySource(login.readOnlySource, login.database);
  if (login.rejection !== null) return probeFailed(login.rejection);

  const outcome = judgeReadOnlySource(login.readOnlySource, login.database);
  return { ...outcome, detail: outcome.detail ?? 'checked in the catalogs, without a login' };
}

function leaderGauges(member: string, facts: LeaderFacts): readonly Gauge[] {
  const { transactionIdAge, retainedWalBytes, retainedWalLimitBytes, archiveBacklog } = facts;
  const judge = judgeLimit(
    'rejects writes to prevent transaction ID wraparound',
    'Look for what holds back vacuum in pg_stat_activity, pg_prepared_xacts and pg_replication_slots. Then run: vacuumdb --all --freeze',
    failsafeAge,
  );
  const gauges: Gauge[] = [
    { member, name: 'transaction IDs', unit: 'count', used: transactionIdAge, limit: maxTransactionIdAge, judge },
    { member, name: 'WAL retained by slots', unit: 'bytes', used: retainedWalBytes, limit: retainedWalLimitBytes },
  ];
  if (archiveBacklog !== null)
    gauges.push({ member, name: 'WAL waiting to be archived', unit: 'bytes', used: archiveBacklog.bytes, limit: null });
  return gauges;
}
