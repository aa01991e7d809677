/**
 * Finds out whether repmgr would promote a PostgreSQL server after a failure. It reads repmgr's table of nodes, the state
 * of its daemon (repmgrd) and repmgr.conf, all through SQL.
 */
import { createPersistentProbe, formatMemberWithAddress, type Probe } from '../clients/connection.ts';
import { systemErrorCodeOf } from '../clients/failures.ts';
import {
  loadConnectionStrings,
  loadPostgresClient,
  type ManagerStatus,
  type PostgresManager,
} from '../postgres/index.ts';
import { failoverSteps, parseSettings, type Settings } from './settings.ts';

const { classifyPostgresError, openPostgresClient } = await loadPostgresClient();

const { parseConnectionString } = await loadConnectionStrings();

type Client = ReturnType<typeof openPostgresClient>;
/**
 * `failover` is null if this server would not take over by itself, or if that is unknown (`unchecked` says why).
 * `obstacle` is a problem that prevents a takeover, and `exclusion` a deliberate setting that does.
 */
type Status = Omit<ManagerStatus, 'name'>;

/** Lists the databases to search for repmgr's tables. `repmgr` comes first, because the manual recommends that name. */
const databasesQuery = `select datname as name from pg_database
  where datallowconn and not datistemplate and has_database_privilege(oid, 'connect') order by datname <> 'repmgr', 1 limit 10`;

/** Checks whether the login may read repmgr.nodes and server files. Returns no row if the database lacks that table. */
const privilegesQuery = `select has_schema_privilege(space.oid, 'usage') and has_table_privilege(class.oid, 'select') as reads_nodes,
    has_function_privilege('pg_read_file(text, bigint, bigint, boolean)', 'execute') and pg_has_role('pg_read_server_files', 'usage') as reads_files
  from pg_namespace as space join pg_class as class on relnamespace = space.oid where nspname = 'repmgr' and relname = 'nodes'`;

/**
 * Lists the registered nodes, with the state of this server's daemon, repmgrd. The functions read its shared memory,
 * where the node id is unset until it has started (repmgr.c), so no row is `is_local` before then.
 */
const nodesQuery = {
  name: 'paws-top-repmgr',
  text: `select node_id as id, upstream_node_id as upstream, type, active, priority, location, conninfo, config_file, node_id = repmgr.get_local_node_id() as is_local,
    repmgr.repmgrd_is_running() as is_running, repmgr.repmgrd_is_paused() as is_paused, repmgr.get_repmgrd_pid() as pid
  from repmgr.nodes order by node_id`,
};
type NodeRow = {
  readonly id: number;
  readonly upstream: number | null;
  readonly type: 'primary' | 'standby' | 'witness';
  readonly active: boolean;
  readonly priority: number;
  readonly location: string;
  readonly conninfo: string;
  readonly config_file: string;
  readonly is_local: boolean | null;
  readonly is_running: boolean | null;
  readonly is_paused: boolean | null;
  readonly pid: number | null;
};

/** repmgr.conf is read rarely: a failed read adds a line to the server's log, and repmgrd reloads only on a signal. */
const settingsMaxAgeMs = 300_000;

/** Detects repmgr by its preloaded library, which its daemon needs. Without the daemon, there is no automatic failover. */
export const manager: PostgresManager = {
  name: 'repmgr',
  manages: ({ libraries }) => libraries.includes('repmgr'),
  openProbe(access, timeoutMs) {
    const { member, endpoint, credentials } = access;
    const subject = formatMemberWithAddress(`repmgr on ${member.name}`, endpoint);
    /** The database that holds repmgr's tables, and its probe. Polls keep searching until it is found. */
    let installed: (Installation & { readonly probe: Probe<Status> }) | null = null;
    /** The last read of repmgr.conf. A different `pid` means that repmgrd has restarted, so the file is read again. */
    let cached: { readonly pid: number | null; readonly at: number; readonly settings: Settings | string } | null =
      null;
    /** When the databases may next be searched for repmgr's tables, in monotonic ms. */
    let nextSearchAt = 0;

    const inDatabase = <T>(database: string, query: (client: Client) => Promise<T>): Probe<T> =>
      createPersistentProbe({
        subject,
        endpoint,
        timeoutMs,
        query,
        open: (to) => openPostgresClient(to, { credentials, database }),
        classifyError: (error) => classifyPostgresError(error, subject),
      });

    function queryOnce<Row>(database: string, sql: string): Promise<readonly Row[]> {
      const probe = inDatabase(database, (client) => client.query<Row>(sql));
      return probe.query().finally(() => probe.close());
    }

    async function findInstallation(): Promise<Installation | null> {
      const loginDatabase = access.postgres?.database ?? 'postgres';
      const databases = await queryOnce<{ name: string }>(loginDatabase, databasesQuery);
      for (const { name } of databases) {
        const [row] = await queryOnce<Omit<Installation, 'database'>>(name, privilegesQuery);
        if (row !== undefined) return { ...row, database: name };
      }
      return null;
    }

    /** Returns the node's settings, or why they are unknown. */
    async function readSettings(client: Client, { config_file: path, pid }: NodeRow): Promise<Settings | string> {
      if (!installed?.reads_files) return `reading ${path} requires a superuser`;
      if (cached?.pid === pid && performance.now() - cached.at < settingsMaxAgeMs) return cached.settings;

      // At most 256 KiB are read. The argument `true` makes a missing file yield null instead of an error.
      const rows = await client
        .query<{ text: string | null }>('select pg_read_file($1, 0, 262144, true) as text', [path])
        .catch((error: unknown) => {
          if (systemErrorCodeOf(error) !== insufficientPrivilege) throw error;
          return [];
        });
      const text = rows[0]?.text;
      cached = {
        pid,
        at: performance.now(),
        settings: text == null ? `PostgreSQL cannot read ${path}` : parseSettings(text),
      };
      return cached.settings;
    }

    async function readStatus(client: Client): Promise<Status> {
      const nodes = await client.query<NodeRow>(nodesQuery);
      const local = nodes.find((node) => node.is_local);
      const settings = local === undefined ? null : await readSettings(client, local);
      return toStatus(nodes, local, settings);
    }

    return {
      async query() {
        if (installed === null && performance.now() >= nextSearchAt) {
          const installation = await findInstallation();
          nextSearchAt = performance.now() + searchIntervalMs;
          installed = installation && { ...installation, probe: inDatabase(installation.database, readStatus) };
        }
        if (installed === null) return { failover: null, unchecked: 'no database with the extension repmgr was found' };
        if (!installed.reads_nodes)
          return { failover: null, unchecked: 'the login lacks USAGE on the schema repmgr, or SELECT on repmgr.nodes' };
        return installed.probe.query();
      },
      close: () => installed?.probe.close(),
    };
  },
};

type Installation = { readonly database: string; readonly reads_nodes: boolean; readonly reads_files: boolean };
const searchIntervalMs = 10_000;
const insufficientPrivilege = '42501';

function toAddress({ conninfo }: NodeRow): { readonly host: string; readonly port: number } {
  const { host, port } = parseConnectionString(conninfo);
  return { host, port };
}

/**
 * Decides whether the `local` node would take over by itself. `local` is undefined if repmgrd has not run since
 * PostgreSQL started. A string in `settings` says why they are unknown.
 */
export function toStatus(
  nodes: readonly NodeRow[],
  local: NodeRow | undefined,
  settings: Settings | string | null,
): Status {
  const witnesses = nodes.filter(({ type, active }) => type === 'witness' && active).map(toAddress);
  const common = {
    servers: nodes.filter(({ type }) => type !== 'witness').map(toAddress),
    ...(witnesses.length > 0 && { witnesses }),
  };
  if (local === undefined || settings === null) return { ...common, failover: null, obstacle: stoppedDaemon };

  const areSettingsKnown = typeof settings !== 'string';
  // A manual failover and a priority of 0 are deliberate (repmgr manual, "repmgrd configuration").
  if (areSettingsKnown && !settings.isAutomatic) return { ...common, failover: null };
  if (local.priority === 0) {
    const isExcluded = local.type === 'standby' && areSettingsKnown;
    return { ...common, failover: null, ...(isExcluded && { exclusion: 'priority is 0' }) };
  }

  // A cascaded standby only looks for a new upstream (repmgrd-physical.c, do_upstream_standby_failover).
  const isCascaded = ({ upstream }: NodeRow) => nodes.some(({ id, type }) => id === upstream && type === 'standby');
  if (local.type === 'standby' && isCascaded(local)) return { ...common, failover: null };

  const voters = nodes.filter((node) => node.active && node.type !== 'primary' && !isCascaded(node));
  // A standby that sees no node in the primary's location, itself included, assumes a network split (do_election).
  const primary = nodes.find(({ id }) => id === local.upstream) ?? local;
  const { location } = primary;
  const nearbyVoters = voters.filter((node) => node.location === location).map(toAddress);
  const votes = { voters: voters.length, ...(nearbyVoters.length < voters.length && { nearbyVoters }) };
  const isPrimaryAlone = local.type === 'standby' && areSettingsKnown && nearbyVoters.length === 0;
  const obstacle = findLocalObstacle(local) ?? (isPrimaryAlone ? describeLonePrimary(location) : null);
  return {
    ...common,
    ...(areSettingsKnown
      ? { failover: { ...votes, steps: failoverSteps(settings, local.conninfo) }, programs: settings.programs ?? [] }
      : { failover: null, unchecked: settings }),
    address: { setting: 'conninfo', host: parseConnectionString(local.conninfo).host },
    ...(obstacle !== null && { obstacle }),
  };
}

type Obstacle = NonNullable<Status['obstacle']>;
const stoppedDaemon: Obstacle = { text: 'repmgrd is not running', fix: 'Start repmgrd on this server' };

function findLocalObstacle(local: NodeRow): Obstacle | null {
  if (!local.is_running) return stoppedDaemon;
  if (local.is_paused) return { text: 'repmgrd is paused', fix: 'Run: repmgr service unpause' };
  if (!local.active) return { text: 'it is registered as inactive', fix: 'Run: repmgr standby register --force' };
  return null;
}

const describeLonePrimary = (location: string): Obstacle => ({
  text: `the primary's location ${location} has no standby or witness`,
  fix: 'For an automatic failover, register a witness in that location',
  isNote: true,
});
