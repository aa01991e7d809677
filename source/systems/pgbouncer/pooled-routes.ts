/**
 * A drill measures a pooler by writing through it, but a pooler's database names may lead to any server. So the primary
 * is first identified over the `direct` connections, which bypass the pooler. Then databases and logins are tried
 * through each pooler until one reaches that same server.
 */

import { fallbackOnStackError, StackError, toProblem } from '../../base/errors.ts';
import { sanitizeLine } from '../../base/format.ts';
import { withRequestTimeout } from '../../base/timeout.ts';
import type { Credentials, MemberAccess } from '../../model/access.ts';
import type { RunningMember } from '../clients/connection.ts';
import { noEndpointError, toSocketError } from '../clients/failures.ts';
import { readMemberConfig } from '../find/config.ts';
import { loadPostgresClient } from '../postgres/index.ts';
import type { PgbouncerConfigFile } from './configuration.ts';
import { readPgbouncerStatus } from './console.ts';
import { pgbouncerDiscovery } from './discovery.ts';
import { findPlaintextLogins } from './logins.ts';
import { adminConsoleDatabase } from './parse-status.ts';

const { classifyPostgresError, openPostgresClient } = await loadPostgresClient();

type Postgres = NonNullable<MemberAccess['postgres']>;

const attemptTimeoutMs = 3_000;
/** The search is limited because it delays the drill, and the pooler logs every refused login. */
const searchTimeoutMs = 15_000;
const maxLogins = 4;

/** Selects a primary's start time in microseconds, which identifies it even among clones. Any user may read it. */
const primaryQuery = 'select extract(epoch from pg_postmaster_start_time())::text as id where not pg_is_in_recovery()';

/** Finds a database and login that reach the primary through each pooler. @throws StackError if no pooler has any */
export async function connectionsThroughPgbouncer(
  proxies: readonly RunningMember[],
  direct: readonly MemberAccess[],
): Promise<readonly MemberAccess[]> {
  const servers = direct.map(({ postgres }) => postgres).filter((postgres) => postgres != null);
  const [first] = servers;
  if (first === undefined || proxies.length === 0) return [];

  const ids = await Promise.all(
    servers.map((server) => readPrimaryId(server, 'PostgreSQL').catch(fallbackOnStackError(null))),
  );
  const primaryIds = ids.filter((id) => id !== null);
  const results = await Promise.all(proxies.map((proxy) => findRoute(proxy, first, primaryIds)));
  // A result that is a string explains why a pooler has no route.
  const routes = results.filter((result) => typeof result !== 'string');
  if (routes.length === 0) throw new StackError('precondition.no-pooled-route', results.join('; '));
  return routes;
}

/** Returns the first database and login that reach the primary, or a message explaining why none does. */
async function findRoute(
  proxy: RunningMember,
  direct: Postgres,
  primaryIds: readonly string[],
): Promise<MemberAccess | string> {
  const { access } = proxy;
  const { databases, logins } = await listCandidates(proxy, direct);
  /** Why each database that was tried does not lead to the primary. */
  const reasons = new Map<string, string>();
  const endsAt = performance.now() + searchTimeoutMs;

  async function tryLogin(postgres: Postgres): Promise<'found' | 'next-login' | 'next-database'> {
    const { database } = postgres;
    try {
      const id = await readPrimaryId(postgres, access.member.name);
      if (id !== null && primaryIds.includes(id)) return 'found';
      reasons.set(database, id === null ? 'connects to a standby' : 'connects to a different server than the primary');
      return 'next-database';
    } catch (error) {
      const { kind, message } = toProblem(error);
      if (!reasons.has(database)) reasons.set(database, message);
      // Try another login only if the server rejected this one; other errors do not depend on the user.
      return kind === 'unauthorized' || kind === 'rejected' ? 'next-login' : 'next-database';
    }
  }

  for (const database of databases) {
    for (const credentials of logins) {
      if (performance.now() > endsAt) break;
      const postgres: Postgres = { ...direct, endpoint: access.endpoint, pooled: true, database, credentials };
      const outcome = await tryLogin(postgres);
      if (outcome === 'found') return { ...access, postgres };
      if (outcome === 'next-database') break;
    }
  }

  const tried = [...reasons].map(([database, reason]) => `${sanitizeLine(database)}: ${reason}`).join('; ');
  return `cannot reach the primary through ${access.member.name} with any known database and login (${tried})`;
}

/** Lists databases and logins, likeliest first. Only names in [databases] work, unless it has `*` (pgbouncer.org/config.html). */
async function listCandidates({ platform, details, access }: RunningMember, direct: Postgres) {
  const [config, poolerStatus] = await Promise.all([
    readMemberConfig(platform, details, pgbouncerDiscovery).catch(fallbackOnStackError(null)),
    readPgbouncerStatus(access).catch(fallbackOnStackError(null)),
  ]);
  const file = (config?.file ?? {}) as Partial<PgbouncerConfigFile>;
  const listed = [...(poolerStatus?.databases.map(({ name }) => name) ?? []), ...(file.databases ?? [])];
  const isServed = listed.includes('*') || listed.includes(direct.database);
  const databases = isServed ? [direct.database, ...listed] : [...listed, direct.database];

  const configured = [access.credentials, ...(config === null ? [] : findPlaintextLogins(config))];
  const withPassword = configured.filter(({ password }) => password !== null);
  // The map removes duplicates.
  const logins = new Map<string, Credentials>(
    [direct.credentials, ...withPassword].map((login) => [JSON.stringify([login.username, login.password]), login]),
  );
  return {
    databases: [...new Set(databases)].filter((name) => name !== '*' && name !== adminConsoleDatabase),
    logins: [...logins.values()].slice(0, maxLogins),
  };
}

/** Returns the ID of the server behind a connection, or null if that server is a standby. @throws StackError */
async function readPrimaryId(postgres: Postgres, subject: string): Promise<string | null> {
  if (postgres.endpoint === null) throw noEndpointError(subject);
  const client = openPostgresClient(postgres.endpoint, postgres);
  try {
    const [row] = await withRequestTimeout(client.query<{ id: string }>(primaryQuery), attemptTimeoutMs, subject);
    return row?.id ?? null;
  } catch (error) {
    if (error instanceof StackError) throw error;
    throw classifyPostgresError(error, subject) ?? toSocketError(subject, error);
  } finally {
    client.close();
  }
}
