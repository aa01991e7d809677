import { plural } from '../../../base/format.ts';
import { readMemberConfig, stringAtPath } from '../../find/config.ts';
import type { ExaminedMember } from '../../kit/connection.ts';
import {
  type EntryPoint,
  type FailoverObstacle,
  type Gauge,
  type InspectionContext,
  type ProbeOutcome,
  probeFailed,
  probeTimeoutMs,
  type SystemFindings,
  type SystemInspection,
} from '../../kit/inspection.ts';
import { findCandidateObstacle } from '../../postgres/inspection/candidates.ts';
import { type CatalogLogin, type LeaderFacts, readLeaderFacts } from '../../postgres/inspection/catalogs.ts';
import { knownPostgresErrors, outcomeOfReadOnly, probeAsClient } from '../../postgres/inspection/client-probe.ts';
import { findHbaRejection, type RemoteClient } from '../../postgres/inspection/hba.ts';
import {
  applicationLoginsTo,
  distinctLogins,
  formatLogin,
  type Login,
  maxLogins,
  postgresPortsOf,
  sourceAddressOf,
} from '../../postgres/inspection/logins.ts';
import { withPostgresClient } from '../../postgres/query-once.ts';
import { patroniDiscovery } from '../discovery.ts';
import { hasNofailoverTag } from '../failover-candidates.ts';
import type { PatroniReport } from '../types.ts';
import { readPatroniSettings } from './settings.ts';

/** PostgreSQL stops assigning transaction IDs shortly before this age (manual, "Preventing Transaction ID Wraparound"). */
const maxTransactionIdAge = 2 ** 31 - 3_000_000;
/** The default of vacuum_failsafe_age, at which PostgreSQL itself treats the age as an emergency. */
const failsafeAge = 1_600_000_000;

export const patroniInspection: SystemInspection = {
  async inspect(context) {
    const { clustersOf, snapshot, members } = context;
    const leaders = await Promise.all(
      clustersOf('patroni').flatMap((cluster) => {
        const leader = members.find(({ access }) => access.member.name === cluster.leader);
        return leader === undefined || cluster.writable !== true ? [] : inspectLeader(leader, cluster, context);
      }),
    );
    const connections = (snapshot.patroni ?? []).flatMap(({ name: member, postgres: { status, value } }): Gauge[] =>
      status !== 'ok' || value === null
        ? []
        : [{ member, name: 'connections', unit: 'count', used: value.connections, limit: value.maxConnections }],
    );
    return {
      entryPoints: leaders.flatMap(({ entryPoints = [] }) => entryPoints),
      gauges: [...connections, ...leaders.flatMap(({ gauges = [] }) => gauges)],
      obstacles: leaders.flatMap(({ obstacles = [] }) => obstacles),
    };
  },
  async dataDirectory(engine, details) {
    const { env, file } = await readMemberConfig(engine, details, patroniDiscovery);
    return env.PATRONI_POSTGRESQL_DATA_DIR ?? stringAtPath(file, 'postgresql', 'data_dir') ?? env.PGDATA ?? null;
  },
  inventory(snapshot, leader) {
    const { status, value } = snapshot.patroni?.find(({ name }) => name === leader)?.postgres ?? {};
    if (status !== 'ok' || value == null || value.inRecovery) return null;
    return { instance: leader, names: (value.logicalSlots ?? []).map((name) => `the logical slot ${name}`) };
  },
  readSettings: readPatroniSettings,
  // Each step takes one or two cycles of Patroni's loop, and a cycle may wait for the DCS for retry_timeout.
  steps(snapshot) {
    const settings = snapshot.patroni?.map(({ reading }) => reading.value?.settings).find((read) => read != null);
    if (settings == null) return {};
    const deadlineMs = 2 * settings.loopWaitMs + settings.retryTimeoutMs;
    const advice = "run `paws-top logs` to see each member's decisions";
    return {
      'patroni.leader-down': { name: 'the expiry of the lease', deadlineMs: settings.ttlMs + deadlineMs, advice },
      'patroni.no-leader': { name: 'the election', deadlineMs, advice },
      'patroni.no-sync-standby': {
        name: 'choosing a sync standby',
        deadlineMs,
        advice: 'check maximum_lag_on_syncnode and the nosync tags',
      },
    };
  },
  knownErrors: knownPostgresErrors,
  // PostgreSQL puts two spaces after a line's level, and Patroni one.
  log: {
    alsoProblems:
      /LOG: {2}(?:archive command failed|could not (?!receive data from client|send data to client))|INFO: .*\[Errno \d+\]/,
    noise: new RegExp(
      [
        // Errors and warnings about statements, unless the server itself is the cause.
        '(?:ERROR|WARNING): {2}(?!could not (?:write|extend|read|open|fsync|access|start WAL)|out of (?:shared )?memory|requested WAL|replication slot|database .* (?:must be vacuumed|is not accepting)|invalid page)',
        'FATAL: {2}(?:terminating connection|the database system is|connection to client lost)',
        // pg_isready logs in as the user of the operating system unless it is given another.
        'FATAL: {2}(?:role|database) "root" does not exist',
        // Health checks, such as HAProxy's, reset their connections.
        'Exception happened during processing of request|could not accept SSL connection',
        'Traceback \\(most recent|^[\\w.]+(?:Error|Exception)\\b|^\\s',
        'Loop time exceeded',
      ].join('|'),
    ),
    machinery:
      /\b(?:DCS|etcd\w*|consul|zookeeper|lease|watchdog|pg_rewind|replication|WAL|primary server|archive command|No space left)\b|Request to server|could not (?:write|extend|fsync)/i,
  },
};

async function inspectLeader(
  { access, details }: ExaminedMember,
  cluster: PatroniReport,
  context: InspectionContext,
): Promise<SystemFindings> {
  const { postgres } = access;
  const member = access.member.name;
  if (postgres === null) return {};
  const { username, password } = postgres.credentials;
  const own: Login = { role: username ?? 'postgres', database: postgres.database, password };
  const { certificate: _, ...withoutCertificate } = postgres;
  const connectAs = (login: Login) => {
    const settings = login.role === own.role ? postgres : withoutCertificate;
    return probeAsClient({ access, postgres: settings, login, wants: login.wants ?? 'writes', isPasswordInUse: true });
  };
  const entryPoint = (login: Omit<Login, 'password'>, probe: EntryPoint['probe']): EntryPoint => ({
    ...{ member, name: 'direct', login: formatLogin(login), purpose: login.wants ?? 'writes' },
    probe,
  });
  const names = cluster.members.map(({ name }) => name);
  const applications = applicationLoginsTo(postgresPortsOf(context, names), context);
  const configured = distinctLogins(applications);
  const patroniNames = (context.snapshot.patroni ?? []).flatMap(({ reading }) => reading.value?.name ?? []);
  const readFacts = () =>
    withPostgresClient(access, probeTimeoutMs, (client) => readLeaderFacts(client, configured, patroniNames));
  const facts = context.hasKnownProblem('patroni', member)
    ? null
    : await context.unchecked.attempt(`the logins and limits of ${member}`, readFacts, probeTimeoutMs);
  if (facts === null) return { entryPoints: [entryPoint(own, () => connectAs(own))] };

  const isSameLogin = (a: Omit<RemoteClient, 'address'>) => (b: Omit<RemoteClient, 'address'>) =>
    a.role === b.role && a.database === b.database;
  // An application that is rejected may have no session left that shows its address.
  const unconnected = applications.flatMap(({ role, database, application }) => {
    const address = application && sourceAddressOf(application, details);
    return address === null || facts.clients.some(isSameLogin({ role, database })) ? [] : { role, database, address };
  });
  const clients = [...facts.clients, ...unconnected];
  const rejectionOf = (client: RemoteClient) => facts.hbaRules && findHbaRejection(facts.hbaRules, client);
  /** Blocking some of a login's clients may be deliberate, so the entry point fails only if all are rejected. */
  const checkAddresses = (login: Omit<Login, 'password'>): ProbeOutcome | null => {
    const rejections = clients.filter(isSameLogin(login)).map(rejectionOf);
    return rejections[0] == null || rejections.includes(null) ? null : probeFailed(rejections[0]);
  };
  const catalogLogins = facts.logins.map((login): CatalogLogin => {
    const onlyReads = configured.find(isSameLogin(login))?.wants === 'reads';
    return onlyReads ? { ...login, wants: 'reads', readOnlySource: null } : login;
  });
  const checkInCatalogs = (login: Omit<Login, 'password'>) => {
    const known = catalogLogins.find((other) => formatLogin(other) === formatLogin(login));
    return known && outcomeFromCatalogs(known);
  };
  const withPassword = configured.filter((login) => login.password !== null);
  const others = catalogLogins.filter((login) => !withPassword.map(formatLogin).includes(formatLogin(login)));
  const entryPoints = [
    ...withPassword.map((login) =>
      entryPoint(login, async () => {
        const outcome = checkAddresses(login) ?? (await connectAs(login));
        return outcome.result === 'not-probed' ? (checkInCatalogs(login) ?? outcome) : outcome;
      }),
    ),
    ...others.map((login) =>
      entryPoint(
        login,
        async () => checkAddresses(login) ?? outcomeFromCatalogs(login, formatLogin(login) === formatLogin(own)),
      ),
    ),
  ];
  if (entryPoints.length > maxLogins)
    context.unchecked.add(`${plural(entryPoints.length - maxLogins, 'more login')} of ${member}: too many to probe`);
  const obstacles = await inspectStandbys(
    cluster,
    clients.filter((client) => rejectionOf(client) === null),
    context,
  );
  return { entryPoints: entryPoints.slice(0, maxLogins), gauges: leaderGauges(member, facts), obstacles };
}

async function inspectStandbys(
  cluster: PatroniReport,
  clients: readonly RemoteClient[],
  { members, snapshot, checksCandidates, hasKnownProblem, unchecked }: InspectionContext,
): Promise<readonly FailoverObstacle[]> {
  const candidates = members.filter(({ access: { member } }) => {
    const row = cluster.members.find(({ name }) => name === member.name);
    return (
      row !== undefined &&
      row.name !== cluster.leader &&
      !hasNofailoverTag(row) &&
      !hasKnownProblem('patroni', row.name)
    );
  });
  const { settings } = snapshot.patroni?.find(({ name }) => name === cluster.leader)?.reading.value ?? {};
  if (settings?.hasPrePromote && candidates.length > 0)
    unchecked.add('whether the pre_promote script allows a promotion: only a drill can test that');
  const found = await Promise.all(
    (checksCandidates ? candidates : []).map(({ access }) =>
      unchecked.attempt(
        `whether ${access.member.name} could take over`,
        () => findCandidateObstacle(access, clients),
        probeTimeoutMs,
      ),
    ),
  );
  return found.filter((obstacle) => obstacle !== null);
}

/** Applies the checks that PostgreSQL makes at login (src/backend/utils/init/postinit.c and miscinit.c). */
function outcomeFromCatalogs(login: CatalogLogin, hasLoggedIn = false): ProbeOutcome {
  if (login.rejection !== null && !hasLoggedIn) return probeFailed(login.rejection);
  const outcome = outcomeOfReadOnly(login.readOnlySource, login.database);
  return hasLoggedIn ? outcome : { ...outcome, detail: outcome.detail ?? 'checked in the catalogs, without a login' };
}

function leaderGauges(member: string, facts: LeaderFacts): readonly Gauge[] {
  const { transactionIdAge, retainedWalBytes, retainedWalLimitBytes, unarchivedWalBytes } = facts;
  const alarm = {
    from: failsafeAge,
    consequence: 'rejects writes to prevent transaction ID wraparound',
    fix: 'End old transactions, drop unused replication slots, then run: vacuumdb --all --freeze',
  };
  const gauges: readonly (Gauge | null)[] = [
    { member, name: 'transaction IDs', unit: 'count', used: transactionIdAge, limit: maxTransactionIdAge, alarm },
    { member, name: 'WAL retained by slots', unit: 'bytes', used: retainedWalBytes, limit: retainedWalLimitBytes },
    unarchivedWalBytes === null
      ? null
      : { member, name: 'WAL waiting to be archived', unit: 'bytes', used: unarchivedWalBytes, limit: null },
  ];
  return gauges.filter((gauge) => gauge !== null);
}
