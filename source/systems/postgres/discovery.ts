/** Recognises PostgreSQL containers by their command or by weaker clues, and reads their port and logins. */
import type { Credentials } from '../../model/access.ts';
import type { ContainerDetails } from '../../platform/container.ts';
import { expandCommand, extractCommands, optionValue } from '../find/command.ts';
import { stringAtPath } from '../find/config.ts';
import {
  type DiscoveryRules,
  type MemberConfig,
  noCredentials,
  type ReadContainerFile,
  type UnixSocket,
} from '../find/discovery-types.ts';
import { parsePlainPort } from '../find/ports.ts';

const postgresKeywords = ['postgres', 'postgresql', 'postgis', 'timescaledb', 'pgvector'];
/** The data directories of the official, Bitnami and Red Hat images. */
const dataDirectories = /^\/(?:var\/lib\/(?:postgresql|pgsql)|bitnami\/postgresql)(?:\/|$)/;

export const postgresDiscovery: DiscoveryRules = {
  isPostgresServer: true,
  speaksPostgres: true,
  matchesCommand({ program, args }) {
    if (['postgres', 'postmaster', 'run-postgresql'].includes(program)) return !isUsedAsHostName(args);
    if (program === 'pg_autoctl') return args[0] === 'create' && args[1] === 'postgres';
    return /^pg_ctl(?:cluster)?$/.test(program) && args.includes('start');
  },
  // Excludes pg_auto_failover's monitor: its server admits only the cluster's nodes, and holds no user data.
  isAuxiliary: ({ program, args }) => /^pg_autoctl:?$/.test(program) && args.slice(0, 2).includes('monitor'),
  imageKeywords: postgresKeywords,
  // A PostgreSQL image alone does not make a server, because migrations and backups run in that image too.
  matchesClues({ imageKeywords, argv, env, ports, mounts = [] }) {
    const isPostgresImage = postgresKeywords.some((keyword) => imageKeywords.includes(keyword));
    // A derived image counts only if its command line has the server's options, such as `-c fsync=off`.
    if (!isPostgresImage) return isDerivedImage({ env, ports }) && argv.length > 1 && hasDefaultCommand(argv);
    if (hasDefaultCommand(argv)) return true;

    const hasDataMount = mounts.some((mount) => dataDirectories.test(mount.destination) && !isAnonymous(mount));
    return hasDataMount && !isSetupJob(argv);
  },
  readsEnvironment: true,
  readConfigFile: readPrimaryHost,
  namedHosts: findNamedHosts,
  names: () => [],
  declaredSet: findDeclaredSet,
  localSettings: ({ args }) => ({ source: null, names: listSettingOptions(args) }),
  port: 5_432,
  listenConfig: ({ args, env }) => ({
    port: findPortOption(args),
    likelyPort: parsePlainPort(env.POSTGRESQL_PORT_NUMBER || env.POSTGRES_PORT_NUMBER || env.PGPORT),
    tls: false,
    credentials: findSuperuser({ env }),
    ...findMonitorHost({ args, env }),
  }),
  socket: findSocket,
  logins: {
    candidates: listLogins,
    async verify(access) {
      const { withPostgresClient } = await import('./query-once.ts');
      return withPostgresClient(access, 1_000, (client) => client.ready());
    },
  },
};

/** An image that is built on one of PostgreSQL's inherits its variables and ports, whatever its name. */
const isDerivedImage = ({ env, ports }: Pick<ContainerDetails, 'env' | 'ports'>): boolean =>
  env.PGDATA !== undefined && ports.some(({ port }) => port === 5_432);

/** The official image's entrypoint passes arguments that begin with a dash to postgres (docker-entrypoint.sh, _main). */
function hasDefaultCommand(argv: readonly string[]): boolean {
  const [first] = argv[0]?.endsWith('docker-entrypoint.sh') ? argv.slice(1) : argv;
  return first === undefined || first.startsWith('-');
}

/** In `wait-for.sh postgres npm start`, `postgres` names a host. The server itself takes only options. */
const isUsedAsHostName = (args: readonly string[]): boolean => /^[a-z./]/i.test(args[0] ?? '') || args.includes('--');

/** A job that prepares the data volume for a server. */
function isSetupJob(argv: readonly string[]): boolean {
  const lastProgram = extractCommands(argv, {}).at(-1)?.program ?? '';
  return /^(?:chown|chmod|cp|mkdir|rm)$|^(?:init|setup)(?:db)?\b/.test(lastProgram);
}

/** Whether Docker generated the volume's name. Every container of the image has such a volume, server or not. */
const isAnonymous = ({ name }: { readonly name: string | null }): boolean => /^[0-9a-f]{64}$/.test(name ?? '');

/** Locates the Unix socket from `-k /dir` or the image's default. An empty listen_addresses turns TCP off. */
function findSocket({ args }: MemberConfig, port: number): UnixSocket {
  const options = args.join(' ');
  const folder =
    /(?:(?:^| )-k ?|unix.socket.directories=)["']?(\/[^\s,"']*)/.exec(options)?.[1] ?? '/var/run/postgresql';
  return { path: `${folder}/.s.PGSQL.${port}`, isOnlyListener: /listen.addresses=(?:''|"")?(?: |$)/.test(options) };
}

/** pg_autoctl takes the URL of its monitor from an option or a variable. */
function findMonitorHost({ args, env }: Pick<MemberConfig, 'args' | 'env'>): { readonly configured?: object } {
  const monitor = URL.parse(optionValue(args, 'monitor') ?? env.PG_AUTOCTL_MONITOR ?? '')?.hostname;
  return monitor ? { configured: { monitor } } : {};
}

/** Names the settings in `-c name=value` and `--name=value`. `-N` stands for max_connections (manual, "postgres"). */
function listSettingOptions(args: readonly string[]): readonly string[] {
  const options = args.join(' ').replace(/(^| )-N ?(?=\d)/, '$1--max_connections=');
  const matches = [...options.matchAll(/(?:^| )(?:-c ?|--)([a-z][\w.-]*)=/gi)];
  return matches.map(([, name = '']) => name.toLowerCase().replaceAll('-', '_'));
}

/** Reads the last of `-p 5433`, `-c port=5433` and `--port=5433`. */
function findPortOption(args: readonly string[]): number | null {
  const matches = [...args.join(' ').matchAll(/(?:^| )(?:-p ?|-c ?port=|--port=)(\d+)/g)];
  return parsePlainPort(matches.at(-1)?.[1]);
}

/**
 * Lists the logins that the variables suggest, the most likely first. The variables are those of the official, Bitnami
 * and Red Hat images (their READMEs, and Bitnami's postgresql-env.sh). Bitnami and Red Hat have a separate variable for
 * the password of the role `postgres`. PGPASSWORD is ignored, because on a standby it belongs to the replication role.
 */
function listLogins({ env }: Pick<MemberConfig, 'env'>): readonly Credentials[] {
  const trustsEveryClient = env.POSTGRES_HOST_AUTH_METHOD === 'trust';
  const defaultUser = trustsEveryClient ? 'postgres' : null;
  const official = { username: env.POSTGRES_USER || defaultUser, password: env.POSTGRES_PASSWORD || null };
  const admin = {
    username: 'postgres',
    password:
      env.POSTGRESQL_POSTGRES_PASSWORD || env.POSTGRES_POSTGRES_PASSWORD || env.POSTGRESQL_ADMIN_PASSWORD || null,
  };
  const customUser = {
    username:
      env.POSTGRESQL_USERNAME || env.POSTGRES_USERNAME || env.POSTGRES_USER || env.POSTGRESQL_USER || defaultUser,
    password: env.POSTGRESQL_PASSWORD || official.password,
  };

  // The official image sets PG_MAJOR. It ignores the other variables, which may come from an application's env_file.
  const isOfficialImage = env.PG_MAJOR !== undefined;
  const ordered = isOfficialImage ? [official, admin, customUser] : [admin, customUser, official];
  const usable = ordered.filter((login) => login.password !== null || (login === official && trustsEveryClient));
  if (usable.length > 0) return usable;
  // No password is known, but the user name is still kept.
  return [isOfficialImage ? official : customUser];
}

const findSuperuser = (config: Pick<MemberConfig, 'env'>): Credentials => listLogins(config)[0] ?? noCredentials;

/** Reads a standby's primary from postgresql.auto.conf (pg_basebackup -R). That names its cluster, and whose password it has. */
async function readPrimaryHost(
  { env }: Pick<MemberConfig, 'env'>,
  read: ReadContainerFile,
): Promise<MemberConfig['file']> {
  if (!env.PGDATA?.startsWith('/')) return null;

  const text = (await read(`${env.PGDATA}/postgresql.auto.conf`)) ?? '';
  const quoted = [...text.matchAll(/^\s*primary_conninfo\s*=?\s*'(.*)'/gm)].at(-1)?.[1];
  if (quoted === undefined) return null;

  const { parseConnectionString } = await import('./connection-string.ts');
  const unescaped = quoted.replace(/'(')|\\(.)/g, '$1$2'); // doubled quotes and backslash escapes
  return { primary: parseConnectionString(unescaped).host };
}

/** Captures `db` in `-h db`, `--host=db`, `host=db` and `postgresql://user@db`. */
const hostOption = /(?:(?:^|\s)-h\s*|--host[=\s]+|\bhost(?:addr)?\s*=\s*|:\/\/(?:\S*@)?)["']*([\w.,-]+)/gi;
/** Matches names such as PGHOST and PRIMARY_NAME, but not NAME_SERVICE_HOST, which Kubernetes sets for every Service. */
const hostVariable =
  /(?<!_SERVICE_)HOSTS?$|(?:PRIMARY|MASTER|LEADER|UPSTREAM|PARTNER|SOURCE)(?!.*(?:USER|PASS|DB|DATABASE))|REPLICATE_FROM/;

/**
 * Lists the hosts that a server's configuration names, one of which may be its primary. Only host options, host
 * variables and script arguments are searched, because elsewhere a word such as `postgres` may be a program, a role or
 * a database.
 */
function findNamedHosts({ argv, env }: ContainerDetails, config: MemberConfig | null): readonly string[] {
  const text = [...argv, ...Object.values(env)].join(' ');
  const inOptions = [...text.matchAll(hostOption)].map(([, hosts]) => hosts);
  const inVariables = Object.keys(env)
    .filter((name) => hostVariable.test(name))
    .map((name) => env[name]);
  const scriptArguments = argv.filter((word, index) => argv[index - 1]?.endsWith('.sh') && word !== 'postgres');
  const all = [stringAtPath(config?.file ?? null, 'primary'), ...inOptions, ...inVariables, ...scriptArguments];

  return all
    .join(' ')
    .toLowerCase()
    .split(/[^\w.-]+/)
    .filter(Boolean);
}

/** Matches a standby's setup, such as `pg_basebackup -R`. Without -R, a copy may be independent (manual, "pg_basebackup"). */
const standbySetup = /pg_basebackup\b[^;&|]*\s(?:-[a-zA-Z]*R|--write-recovery-conf)|standby\.signal|primary_conninfo/;

/** Returns the server's name together with its primary's, if its command, its files or Bitnami's variables set it up as a standby. */
function findDeclaredSet(
  { env, file }: MemberConfig,
  { name, argv }: { readonly name: string; readonly argv: readonly string[] },
): readonly string[] {
  const command = expandCommand(argv, env);
  const sources = standbySetup.test(command) ? (command.match(/(?:pg_basebackup|primary_conninfo)[^;&|]*/g) ?? []) : [];
  const inCommand = sources.map((source) => [...source.matchAll(hostOption)][0]?.[1]);

  // Trust these variables only in a Bitnami image. Other images may get them from an env_file, and ignore them.
  const image = env.BITNAMI_APP_NAME;
  const mode = env.POSTGRESQL_REPLICATION_MODE ?? env.POSTGRES_REPLICATION_MODE;
  const isStandby = image === 'postgresql' && mode === 'slave';
  const primary = isStandby ? (env.POSTGRESQL_MASTER_HOST ?? env.POSTGRES_MASTER_HOST) : undefined;
  const primaries = [...inCommand, primary, stringAtPath(file, 'primary')].filter((host) => host != null);
  const partners = image === 'postgresql-repmgr' ? listRepmgrPartners(name, env) : [];
  return primaries.length === 0 ? partners : [name, ...primaries, ...partners];
}

/**
 * Returns the repmgr nodes that hold the same data (Bitnami's librepmgr.sh). It prefers the first primary, which every
 * data node clones, because the list of partners may include a witness. A witness has data of its own, and repmgr does
 * not know it until it has registered.
 */
function listRepmgrPartners(name: string, env: MemberConfig['env']): readonly string[] {
  if (env.REPMGR_NODE_TYPE === 'witness') return [];
  if (env.REPMGR_PRIMARY_HOST) return [name, env.REPMGR_PRIMARY_HOST];
  return env.REPMGR_PARTNER_NODES?.split(/[\s,;]+/).filter(Boolean) ?? [];
}
