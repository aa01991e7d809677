import { numberOrZero, stringOrEmpty, stringOrNull, type UnknownRecord } from '../kit/fields.ts';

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
};

export type PgbouncerDatabase = {
  readonly name: string;
  /** As configured: a host name, an address, a list of them, or a socket directory. null means the local Unix socket. */
  readonly host: string | null;
  readonly paused: boolean;
  readonly disabled: boolean;
  readonly poolSize: number;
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
  /** The reconnect delays from SHOW CONFIG; absent in older recordings. */
  readonly reconnect?: ReconnectSettings;
  /** max_client_conn; absent in older recordings. */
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
};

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
        ...(row.force_user ? { hasForcedUser: true as const } : {}),
      })),
    pools: pools.filter(isUserDatabase).map((row) => ({
      database: stringOrEmpty(row.database),
      user: stringOrEmpty(row.user),
      clients: numberOrZero(row.cl_active) + numberOrZero(row.cl_waiting),
      waiting: numberOrZero(row.cl_waiting),
      waitedMs: 1_000 * numberOrZero(row.maxwait) + Math.round(numberOrZero(row.maxwait_us) / 1_000),
      servers: serverCountColumns.reduce((sum, name) => sum + numberOrZero(row[name]), 0),
      ...(row.pool_mode === 'session' ? { sessionClients: numberOrZero(row.sv_active) } : {}),
    })),
    open: Object.fromEntries([...byAddress].map(([address, rows]) => [address, rows.length])),
  };
}

/** SHOW CONFIG gives times in seconds, possibly with a fraction. */
function reconnectSettings(config: readonly UnknownRecord[]): ReconnectSettings | null {
  const ms = (key: string): number => Math.round(1_000 * Number(config.find((row) => row.key === key)?.value));
  const [connectTimeoutMs, loginRetryMs] = [ms('server_connect_timeout'), ms('server_login_retry')];
  return Number.isNaN(connectTimeoutMs + loginRetryMs) ? null : { connectTimeoutMs, loginRetryMs };
}
