/** PgBouncer's part of an inspection: it logs in through each pooler as a client, and measures how full the pooler is. */

import { fallbackOnStackError } from '../../base/errors.ts';
import { formatDuration } from '../../base/format.ts';
import { judgeLimit } from '../../model/limits.ts';
import type { ExaminedMember } from '../clients/connection.ts';
import { resolveClientPort } from '../clients/listening.ts';
import { listCertificateFiles, readCurrentConfig } from '../clients/read-prerequisites.ts';
import {
  type EntryPoint,
  type Gauge,
  type InspectionContext,
  notProbed,
  type ProbeOutcome,
  probeTimedOut,
  type SystemInspection,
} from '../contract/diagnosis/inspection.ts';
import type { Prerequisites } from '../contract/diagnosis/prerequisites.ts';
import { readMemberConfig, stringAtPath } from '../find/config.ts';
import { type Login, loadPostgresClientProbe, loadPostgresLogins, postgresSystemNames } from '../postgres/index.ts';
import type { PgbouncerConfigFile } from './configuration.ts';
import { pgbouncerDiscovery } from './discovery.ts';
import { findPlaintextLogins } from './logins.ts';
import type { PgbouncerPool, PgbouncerStatus } from './parse-status.ts';
import { poolRules } from './pool-settings.ts';
import { listConfiguredHosts } from './rules.ts';

const { knownPostgresErrors, probeAsClient } = await loadPostgresClientProbe();
const { findApplicationLogins, defaultSecurity, distinctLogins, formatLogin, maxLogins, listPostgresPorts } =
  await loadPostgresLogins();

const raiseClientLimit =
  'Find the clients that stay connected (SHOW CLIENTS), or raise max_client_conn and run RELOAD.';

export const pgbouncerInspection: SystemInspection = {
  rules: poolRules,
  clientProtocol: 'postgres',
  listLinks: (snapshot, report) =>
    (report.pgbouncer?.members ?? []).flatMap(({ name: client, to, servers }) => {
      // `to` names the servers that the pooler is connected to. `servers` counts its connections to all of them together.
      const state = to.length > 0 ? 'connected' : 'idle';
      const addresses = to.length > 0 ? to : listConfiguredHosts(snapshot, client);
      return addresses.map((address) => ({
        client,
        kind: 'proxy',
        address,
        state,
        connections: to.length > 1 ? null : servers,
      }));
    }),
  async inspect(context) {
    const poolers: { pooler: ExaminedMember; status: PgbouncerStatus }[] = [];
    for (const pooler of context.members) {
      const { reading } = context.snapshot.pgbouncer?.find(({ name }) => name === pooler.access.member.name) ?? {};
      if (reading?.status === 'ok' && reading.value !== null) poolers.push({ pooler, status: reading.value });
    }

    const entryPoints = await Promise.all(
      poolers.map(({ pooler, status }) => listEntryPoints(pooler, status, context)),
    );
    return {
      entryPoints: entryPoints.flat(),
      gauges: poolers.flatMap(({ pooler, status }) => listGauges(pooler.access.member.name, status)),
    };
  },
  prerequisites: [readCertificateSettings],
  // The messages are from PgBouncer's src/client.c and src/janitor.c.
  knownErrors: [
    { pattern: /max_client_conn/, cause: 'it accepts no new clients', fix: raiseClientLimit },
    {
      pattern: /server_login_retry|cannot connect to server/,
      cause: 'it cannot log in to PostgreSQL',
      fix: "Check the database's address and the password in PgBouncer's configuration, then run RELOAD.",
    },
    {
      pattern: 'timeout',
      cause: 'new clients wait, because the pool is full or cannot connect to PostgreSQL',
      fix: "Run SHOW POOLS and SHOW SERVERS, and check the database's address in PgBouncer's configuration.",
    },
    ...knownPostgresErrors,
  ],
  log: { noise: /got packet 'E' from server when not linked/, machinery: /server login failed|DNS lookup failed/ },
};

/** TLS is off towards clients by default, and preferred towards servers (doc/config.md, "TLS settings"). */
async function readCertificateSettings(pooler: ExaminedMember): Promise<Prerequisites> {
  const config = await readCurrentConfig(pooler, pgbouncerDiscovery);
  const read = (setting: string) => stringAtPath(config?.file ?? null, setting);
  const modes = { client: read('client_tls_sslmode') ?? 'disable', server: read('server_tls_sslmode') ?? 'prefer' };
  const sides = (['client', 'server'] as const).filter((side) => modes[side] !== 'disable');
  const settings = {
    own: sides.map((side) => `${side}_tls_cert_file`),
    authorities: sides.map((side) => `${side}_tls_ca_file`),
  };
  return { certificateFiles: listCertificateFiles(settings, read) };
}

function listGauges(member: string, { pools, maxClients }: PgbouncerStatus): readonly Gauge[] {
  const sum = (field: 'clients' | 'waiting') => pools.reduce((total, pool) => total + pool[field], 0);
  const limit = maxClients ?? null;
  const judge = judgeLimit('has reached max_client_conn', raiseClientLimit);
  return [
    { member, name: 'client connections (max_client_conn)', unit: 'count', used: sum('clients'), limit, judge },
    { member, name: 'waiting clients', unit: 'count', used: sum('waiting'), limit: null },
  ];
}

/**
 * Lists the databases and logins to test by connecting as a client. Each test creates a pool, so only these logins are
 * tried: (1) those that applications use with this pooler, (2) those of pools that have clients, and (3) those that
 * applications use directly with PostgreSQL, if this pooler would accept them too.
 */
async function listEntryPoints(
  { platform, access, details }: ExaminedMember,
  { pools, databases }: PgbouncerStatus,
  context: InspectionContext,
): Promise<readonly EntryPoint[]> {
  const member = access.member.name;
  const config =
    details && (await readMemberConfig(platform, details, pgbouncerDiscovery).catch(fallbackOnStackError(null)));
  const plaintextUsers = config === null ? [] : findPlaintextLogins(config);
  const servedDatabases = [
    ...databases.map(({ name }) => name),
    ...((config?.file as PgbouncerConfigFile | null)?.databases ?? []),
  ];
  const poolerLogins = findApplicationLogins([resolveClientPort(access, context.containers, 6_432)], context);
  const directLogins = findApplicationLogins(listPostgresPorts(context), context).filter(
    ({ role, database }) =>
      plaintextUsers.some(({ username }) => username === role) &&
      (servedDatabases.includes('*') || servedDatabases.includes(database)),
  );

  // Without force_user, PgBouncer and PostgreSQL need the same password, so an application's direct login applies here too.
  const directLoginsValidHere = directLogins.filter(
    ({ database }) => !databases.find(({ name }) => name === database)?.hasForcedUser,
  );

  /** Finds an application's login for this role whose password is known, and is valid for the pooler. */
  const findLoginInUse = ({ role, database }: Omit<Login, 'password'>): Login | undefined =>
    [...poolerLogins, ...directLoginsValidHere.filter((login) => login.database === database)].find(
      (login) => login.role === role && login.password !== null,
    );

  // Prefer an application's password, together with its security options, to the one in PgBouncer's configuration.
  const withPassword = (login: Omit<Login, 'password'>): Login => {
    const inUse = findLoginInUse(login);
    const configuredPassword = plaintextUsers.find(({ username }) => username === login.role)?.password;
    const security = inUse?.security ?? login.security ?? defaultSecurity;
    return { ...login, password: inUse?.password ?? configuredPassword ?? null, security };
  };

  const rolesOfBusyPools = pools
    .filter(({ clients }) => clients > 0)
    .map(({ user, database }) => ({ role: user, database }));
  const directRoles = directLogins.map(({ role, database }) => ({ role, database }));
  const candidates = [...poolerLogins, ...rolesOfBusyPools, ...directRoles].map(withPassword);
  const logins = distinctLogins(candidates).slice(0, maxLogins);

  const entryPoint = (database: string, login: Login | null, probe: EntryPoint['probe']): EntryPoint => ({
    member,
    name: `database ${database}`,
    login: login && formatLogin(login),
    purpose: login?.wants ?? 'writes',
    backend: postgresSystemNames.find((name) => context.snapshot[name]?.length),
    probe,
  });

  async function probeLogin(login: Login): Promise<ProbeOutcome> {
    if (login.password === null) return notProbed('the password of the role is unknown');

    const pool = pools.find(({ user, database }) => user === login.role && database === login.database);
    const outcome = pool && judgeWithoutProbe(pool, databases);
    if (outcome) return outcome;

    const { endpoint, credentials } = access;
    const postgres = { endpoint, credentials, database: login.database, pooled: true } as const;
    const isPasswordInUse = findLoginInUse(login) !== undefined;
    return probeAsClient({ access, postgres, login, wants: login.wants ?? 'any', isPasswordInUse });
  }

  const unused = databases.filter(({ name }) => !logins.some(({ database }) => database === name)).slice(0, maxLogins);
  return [
    ...logins.map((login) => entryPoint(login.database, login, () => probeLogin(login))),
    ...unused.map(({ name }) => entryPoint(name, null, async () => notProbed('no client is known to use it'))),
  ];
}

/** If an earlier test connection has waited this long, the pool is reported as failed without opening another. */
const maxProbeWaitMs = 10_000;

/** Returns the outcome for a pool in which a test connection would only wait. Returns null if the pool should be tested. */
function judgeWithoutProbe(pool: PgbouncerPool, databases: PgbouncerStatus['databases']): ProbeOutcome | null {
  const size = databases.find(({ name }) => name === pool.database)?.poolSize || Number.POSITIVE_INFINITY;
  if ((pool.sessionClients ?? 0) >= size) return notProbed('all server connections of its session pool are in use');
  // `holders` are the clients that occupy a server connection without traffic. The regular poll reports them.
  if (pool.holders?.length === pool.servers) return notProbed('all server connections of its pool are in use');

  const { probeWaitedMs = 0 } = pool;
  if (probeWaitedMs < maxProbeWaitMs) return null;
  return probeTimedOut(`the pool did not answer within ${formatDuration(probeWaitedMs)}`);
}
