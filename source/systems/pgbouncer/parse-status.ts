/**
 * Parses the SHOW commands of PgBouncer's admin console. There is one pool for each database and user. Its `cl_`
 * columns count the connections from clients, and its `sv_` columns those to the PostgreSQL server.
 */

import { numberOrZero, stringOrEmpty, stringOrNull, type UnknownRecord } from '../../base/fields.ts';

export type PgbouncerPool = {
  readonly database: string;
  readonly user: string;
  readonly clients: number;
  /** The number of clients waiting for a server connection, and the longest wait. */
  readonly waiting: number;
  readonly waitedMs: number;
  /** Connections to the database, active or idle. */
  readonly servers: number;
  /** In session mode, the clients that keep a server connection until they disconnect. Absent in other modes. */
  readonly sessionClients?: number;
  /** How long a test connection of paws-top has been queued, which continues after it disconnects. `waiting` excludes it. */
  readonly probeWaitedMs?: number;
  /** The clients that occupy a server connection without recent traffic. Set only if no server connection is free. */
  readonly holders?: readonly PoolHolder[];
};

/** `pid` is the process on the PostgreSQL server. */
export type PoolHolder = Readonly<{ pid: number; application: string; address: string; quietMs: number }>;

export type PgbouncerDatabase = {
  readonly name: string;
  /** As configured: a host name, an address, a list of them, or a socket directory. null means the local Unix socket. */
  readonly host: string | null;
  readonly paused: boolean;
  readonly disabled: boolean;
  readonly poolSize: number;
  /** The limit for all pools of this database together (max_db_connections). Absent if there is none. */
  readonly maxConnections?: number;
  /** PgBouncer logs in to the server as one fixed user for all clients (force_user). */
  readonly hasForcedUser?: true;
};

/** How long a pool waits for a connection attempt (`server_connect_timeout`) and before a retry (`server_login_retry`). */
export type ReconnectSettings = { readonly connectTimeoutMs: number; readonly loginRetryMs: number };

export type PgbouncerStatus = {
  /** Whether PgBouncer reports a global pause or suspension. */
  readonly paused: boolean;
  /** Set if this version does not report a global pause, so `paused` is unreliable. */
  readonly isGlobalPauseUnknown?: true;
  /** The reconnect delays from SHOW CONFIG; absent if they could not be read. */
  readonly reconnect?: ReconnectSettings;
  /** max_client_conn; absent if it could not be read. */
  readonly maxClients?: number;
  readonly databases: readonly PgbouncerDatabase[];
  readonly pools: readonly PgbouncerPool[];
  /** The number of server connections, keyed by `address:port`. */
  readonly open: Readonly<Record<string, number>>;
};

/** The name of the virtual database that serves as PgBouncer's admin console. */
export const adminConsoleDatabase = 'pgbouncer';
const serverCountColumns = ['sv_active', 'sv_idle', 'sv_used', 'sv_tested', 'sv_login'];

export type PgbouncerShowResults = Readonly<Record<'databases' | 'pools' | 'servers', readonly UnknownRecord[]>> & {
  /** null if this version has no SHOW STATE. */
  readonly state: readonly UnknownRecord[] | null;
  readonly config?: readonly UnknownRecord[];
  readonly users?: readonly UnknownRecord[];
  /** Read only if `hasContention`. */
  readonly clients?: readonly UnknownRecord[];
};

/** Times are printed to the second, so a shorter silence cannot be measured. */
const minQuietMs = 2_000;

/** PgBouncer prints times to the second in its own time zone, so only differences between them are meaningful. */
export function parseTime(value: unknown): number {
  const withoutZone = stringOrEmpty(value).slice(0, 'YYYY-MM-DD HH:MM:SS'.length);
  return Date.parse(`${withoutZone.replace(' ', 'T')}Z`) || 0;
}

/** SHOW CLIENTS lists its own request, so the latest request time is the current time on PgBouncer's clock. */
export const currentTimeIn = (clients: readonly UnknownRecord[]): number =>
  clients.reduce((latest, row) => Math.max(latest, parseTime(row.request_time)), 0);

/** Whether a pool has a waiting client or is full. A full session pool does not count, because that is often by design. */
export const hasContention = (results: PgbouncerShowResults): boolean =>
  results.pools.some((pool) => isContended(pool, results));

function isContended(pool: UnknownRecord, { databases, users = [] }: PgbouncerShowResults): boolean {
  if (numberOrZero(pool.cl_waiting) > 0) return true;
  if (pool.pool_mode === 'session') return false;

  const database = databases.find(({ name }) => name === pool.database) ?? {};
  const user = users.find(({ name }) => name === pool.user) ?? {};
  // A user's settings override the database's, and reserve_pool was renamed in 1.24 (NEWS.md).
  const size = numberOrZero(user.pool_size) || numberOrZero(database.pool_size) || Number.POSITIVE_INFINITY;
  const reserve =
    numberOrZero(user.reserve_pool_size) || numberOrZero(database.reserve_pool_size ?? database.reserve_pool);
  const limit = Math.min(size + reserve, numberOrZero(database.max_connections) || Number.POSITIVE_INFINITY);
  return numberOrZero(pool.sv_active) >= limit;
}

const toMs = (seconds: unknown, microseconds: unknown): number =>
  1_000 * numberOrZero(seconds) + Math.round(numberOrZero(microseconds) / 1_000);

function parsePool(row: UnknownRecord, results: PgbouncerShowResults): PgbouncerPool {
  const pool: PgbouncerPool = {
    database: stringOrEmpty(row.database),
    user: stringOrEmpty(row.user),
    clients: numberOrZero(row.cl_active) + numberOrZero(row.cl_waiting),
    waiting: numberOrZero(row.cl_waiting),
    waitedMs: toMs(row.maxwait, row.maxwait_us),
    servers: serverCountColumns.reduce((sum, name) => sum + numberOrZero(row[name]), 0),
    ...(row.pool_mode === 'session' ? { sessionClients: numberOrZero(row.sv_active) } : {}),
  };
  if (results.clients === undefined || !isContended(row, results)) return pool;

  const holders = findHolders(pool, results.servers, results.clients);
  return { ...withoutOwnProbes(pool, results.clients), ...(holders.length > 0 && { holders }) };
}

/**
 * Removes paws-top's own test connections (probes) from a pool's client counts. They are recognised by their
 * application name, which SHOW CLIENTS has since 1.18. A probe stays queued even after it has given up, because
 * PgBouncer does not read a waiting client's socket (src/objects.c, pause_client).
 */
function withoutOwnProbes(pool: PgbouncerPool, clients: readonly UnknownRecord[]): PgbouncerPool {
  const waitingInDatabase = clients.filter(
    (row) => row.database === pool.database && /^waiting(_login)?$/.test(`${row.state}`),
  );
  const waitingAsUser = waitingInDatabase.filter(({ user }) => user === pool.user);
  // With force_user, clients are listed under their own names, but share one pool. So if the database has as many
  // waiting clients as this pool, all of them belong to it.
  const queued = waitingInDatabase.length === pool.waiting ? waitingInDatabase : waitingAsUser;
  const probes = queued.filter((row) => row.application_name === 'paws-top');
  if (probes.length === 0) return pool;

  const others = queued.filter((row) => !probes.includes(row));
  const findLongestWait = (rows: readonly UnknownRecord[]): number =>
    rows.reduce((longest, row) => Math.max(longest, toMs(row.wait, row.wait_us)), 0);
  return {
    ...pool,
    clients: Math.max(0, pool.clients - probes.length),
    waiting: others.length,
    waitedMs: findLongestWait(others),
    probeWaitedMs: findLongestWait(probes),
  };
}

/** Lists the pool's holders: the clients that occupy a server connection, and have had no traffic for `minQuietMs`. */
function findHolders(
  { database, user }: PgbouncerPool,
  servers: readonly UnknownRecord[],
  clients: readonly UnknownRecord[],
): readonly PoolHolder[] {
  const now = currentTimeIn(clients);
  // A client's `link` is the `ptr` (the id) of the server connection that it is using.
  const clientsByLink = new Map(clients.map((client) => [client.link, client]));
  const holders: PoolHolder[] = [];
  for (const server of servers.filter((row) => row.database === database && row.user === user)) {
    const client = clientsByLink.get(server.ptr);
    if (client === undefined) continue;

    const quietMs = now - Math.max(parseTime(client.request_time), parseTime(server.request_time));
    const application = stringOrEmpty(client.application_name);
    const address = client.addr === 'unix' ? '' : stringOrEmpty(client.addr);
    if (quietMs >= minQuietMs) holders.push({ pid: numberOrZero(server.remote_pid), application, address, quietMs });
  }
  return holders;
}

/** Parses SHOW results by column name, because the columns vary by version (pgbouncer.org/usage.html, "Show commands"). */
export function parsePgbouncerStatus(results: PgbouncerShowResults): PgbouncerStatus {
  const { databases, pools, servers, state, config = [] } = results;
  const isUserDatabase = (row: UnknownRecord) => row.database !== adminConsoleDatabase;
  const open = servers.filter((row) => isUserDatabase(row) && stringOrEmpty(row.addr) !== '');
  const byAddress = Map.groupBy(open, (row) => `${stringOrEmpty(row.addr)}:${stringOrEmpty(String(row.port ?? ''))}`);
  const reconnect = reconnectSettings(config);
  const maxClients = numberOrZero(config.find((row) => row.key === 'max_client_conn')?.value);

  return {
    paused: (state ?? []).some((row) => (row.key === 'paused' || row.key === 'suspended') && row.value === 'yes'),
    ...(state === null ? { isGlobalPauseUnknown: true } : {}),
    ...(reconnect === null ? {} : { reconnect }),
    ...(maxClients > 0 ? { maxClients } : {}),
    databases: databases
      .filter((row) => row.name !== adminConsoleDatabase)
      .map((row) => ({
        name: stringOrEmpty(row.name),
        host: stringOrNull(row.host) || null,
        paused: numberOrZero(row.paused) === 1,
        disabled: numberOrZero(row.disabled) === 1,
        poolSize: numberOrZero(row.pool_size),
        ...(numberOrZero(row.max_connections) > 0 ? { maxConnections: numberOrZero(row.max_connections) } : {}),
        ...(row.force_user ? { hasForcedUser: true as const } : {}),
      })),
    pools: pools.filter(isUserDatabase).map((row) => parsePool(row, results)),
    open: Object.fromEntries([...byAddress].map(([address, rows]) => [address, rows.length])),
  };
}

/** SHOW CONFIG gives times in seconds, possibly with a fraction. */
function reconnectSettings(config: readonly UnknownRecord[]): ReconnectSettings | null {
  const readMs = (key: string): number => Math.round(1_000 * Number(config.find((row) => row.key === key)?.value));
  const connectTimeoutMs = readMs('server_connect_timeout');
  const loginRetryMs = readMs('server_login_retry');
  return Number.isNaN(connectTimeoutMs + loginRetryMs) ? null : { connectTimeoutMs, loginRetryMs };
}
