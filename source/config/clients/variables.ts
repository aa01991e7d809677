/** Finds an application's PostgreSQL and Redis connections in its variables, from a container or from `--vars-file`. */
import { parseSwitch } from '../../base/switch.ts';
import { readLibpqVariables, securityVariables } from '../libpq-options.ts';
import { type GroupOption, toGroupOption, translateGroupOptions } from './group-options.ts';
import type { ClientProtocol, ClientSettings } from './settings.ts';
import { pairServers, parseClientString } from './strings.ts';

export type Env = Readonly<Record<string, string | undefined>>;

/** A longer value is a certificate or a script. */
const maxValueLength = 2_000;
const hostSuffix = /(?:HOSTS?|HOSTNAME|SERVER|ADDR|ADDRESS|NODES|SEEDS|(?<=SENTINEL)S)$/i;
/** Kubernetes and Docker's links set such variables for every service, whether it is used or not. */
const generatedName = /_SERVICE_HOST$|_PORT_\d+_TCP|_ENV_/;
const otherDatabases = /mysql|maria|mongo|mssql|sqlsrv|sqlserver|sqlite|oracle|influx|couch|dynamo|clickhouse/i;
const otherDatabasePorts = ['3306', '1433', '1521', '27017'];

/** Finds connection strings under any name, and groups of variables with one prefix, such as DB_HOST and DB_USER. */
export function readClientSettings(env: Env): readonly ClientSettings[] {
  const libpqOptions = readLibpqVariables(securityVariables, env);
  const found: ClientSettings[] = [];
  for (const [name, value] of Object.entries(env)) {
    if (!value || value.length > maxValueLength) continue;
    const settings = readConnectionString(name, value, env) ?? readGroup(name, value, env);
    if (settings === null) continue;

    const defaults = settings.protocol === 'postgres' ? libpqOptions : {};
    found.push({ ...settings, options: { ...defaults, ...settings.options } });
  }
  // A variable named just HOST is weak evidence, so it counts only if no other variable names a PostgreSQL server.
  const named = found.filter(({ variable, isProtocolAssumed }) => variable !== 'HOST' || !isProtocolAssumed);
  return named.some(({ protocol }) => protocol === 'postgres') ? named : found;
}

/** Laravel writes an unset value as `null` (laravel/laravel, .env.example). */
const isSet = (value: string | undefined): boolean => Boolean(value) && value !== 'null';
const readValue = (env: Env, name: string | undefined): string | null =>
  name === undefined ? null : (env[name] ?? null);

/** Returns the first variable that is set among those with this prefix and one of the suffixes, in any case. */
function findVariable(env: Env, prefix: string, suffixes: readonly string[]): string | undefined {
  const names = Object.keys(env).filter((name) => name.startsWith(prefix) && isSet(env[name]));
  return suffixes
    .map((suffix) => names.find((name) => name.slice(prefix.length).toUpperCase() === suffix))
    .find(Boolean);
}

/** Nextcloud appends to the host's whole name, as in REDIS_HOST_PASSWORD (github.com/nextcloud/docker, README). */
const userSuffixes = ['USER', 'USERNAME', 'HOST_USER'];
const passwordSuffixes = ['PASSWORD', 'PASS', 'PASSWD', 'PWD', 'HOST_PASSWORD'];

/** REDIS_AUTH holds the password in Langfuse. It is ignored if its value is a switch, as in REDIS_AUTH=true. */
function findPassword(env: Env, prefix: string): string | undefined {
  const auth = /REDIS|VALKEY/i.test(prefix) ? findVariable(env, prefix, ['AUTH', 'AUTH_TOKEN']) : undefined;
  const isSwitch = parseSwitch(readValue(env, auth) ?? '') !== null;
  return findVariable(env, prefix, passwordSuffixes) ?? (isSwitch ? undefined : auth);
}

/**
 * Reads a variable that holds a whole connection string. What its login lacks may be in variables with the same prefix, as
 * SPRING_DATASOURCE_USERNAME goes with SPRING_DATASOURCE_URL.
 */
function readConnectionString(variable: string, value: string, env: Env): ClientSettings | null {
  const parsed = parseClientString(variable, value);
  if (parsed === null) return null;

  const prefix = /^(.+?)(?:JDBC_?)?UR[LI]$/i.exec(variable)?.[1];
  const alone = { ...parsed, variable, partVariables: {} };
  if (prefix === undefined) return alone;

  const user = findVariable(env, prefix, userSuffixes);
  const password = findPassword(env, prefix);
  if (parsed.user === null && parsed.password === null)
    return {
      ...alone,
      user: readValue(env, user),
      password: readValue(env, password),
      partVariables: { user, password },
    };

  // The parser takes WORD in `redis://WORD@host` for a password. It is a user name only if it is `default` or equals the
  // user variable. Any other word may really be a password, which must not be shown as a user name.
  const { lacksColon, ...rest } = alone;
  const isWordUserName = lacksColon && ['default', readValue(env, user)].includes(parsed.password);
  const hasOwnPassword = parsed.password !== null && !isWordUserName;
  if (password === undefined || hasOwnPassword) return alone;
  const login = { user: isWordUserName ? parsed.password : parsed.user, password: readValue(env, password) };
  return { ...rest, ...login, partVariables: { password } };
}

/** Derives the name of a group's port variable, and keeps the letter case: DB_HOST gives DB_PORT, and dbHost dbPort. */
export function namePortVariable(hostVariable: string): string {
  return hostVariable.replace(hostSuffix, (suffix) => {
    if (suffix === suffix.toUpperCase()) return 'PORT';
    return suffix === suffix.toLowerCase() ? 'port' : 'Port';
  });
}

/** Odoo's image takes HOST, USER and PASSWORD. Elsewhere, HOST is an address to listen on or a public name. */
function isGroupWithoutPrefix(variable: string, { HOST = '', PORT, USER, PASSWORD }: Env): boolean {
  const isServiceName = /^[a-z][\w-]*$/i.test(HOST) && HOST !== 'localhost' && !otherDatabases.test(HOST);
  return variable === 'HOST' && isServiceName && isSet(USER) && isSet(PASSWORD) && !isSet(PORT);
}

/** Reads the group of variables whose host is in `variable`, such as DB_HOST with DB_PORT and DB_USER. Null if it is none. */
function readGroup(variable: string, hosts: string, env: Env): ClientSettings | null {
  if (!hostSuffix.test(variable) || generatedName.test(variable) || !isSet(hosts)) return null;

  const prefix = variable.replace(hostSuffix, '');
  // The login that goes with KC_DB_URL_HOST is in KC_DB_USERNAME, and the kind of database in KC_DB.
  const stem = prefix.replace(/(?<=_)(URL|SERVER|CONNECTION)_+$/i, '');
  const find = (...suffixes: readonly string[]): string | undefined =>
    findVariable(env, prefix, suffixes) ?? findVariable(env, stem, suffixes);
  const port = findVariable(env, prefix, ['PORT', 'PORT_NUMBER', 'HOST_PORT']);
  const driverVariable = find('CONNECTION', 'ENGINE', 'TYPE', 'DB_TYPE', 'ADAPTER', 'DRIVER', 'CLIENT', 'DIALECT');
  const variableNamedLikeStem = /^(.*DB)_$/.exec(stem)?.[1];
  const driver = readValue(env, driverVariable ?? variableNamedLikeStem) ?? '';
  const kind = isGroupWithoutPrefix(variable, env)
    ? 'database'
    : classifyGroup(stem, driver, readValue(env, port) ?? '');
  const servers = pairServers(hosts, readValue(env, port) ?? '');
  if (kind === null || servers.length === 0) return null;

  const isSentinel = kind === 'sentinel';
  const partVariables = {
    // A value such as `db:5432` holds the port too, so the host has no variable to itself.
    host: /:\d/.test(hosts) ? undefined : variable,
    port,
    user: find(...userSuffixes),
    password: findPassword(env, prefix) ?? findPassword(env, stem),
    database: isSentinel ? findMasterName(env, prefix) : find('DATABASE', 'DB', 'DBNAME', 'DATABASE_NAME', 'NAME'),
    sslmode: find('SSLMODE', 'SSL_MODE'),
  };
  // Zabbix shares the server's variables for its login (github.com/zabbix/zabbix-docker, env_vars).
  if (variable === 'DB_SERVER_HOST') {
    partVariables.user ??= findVariable(env, 'POSTGRES_', userSuffixes);
    partVariables.password ??= findPassword(env, 'POSTGRES_');
    partVariables.database ??= findVariable(env, 'POSTGRES_', ['DB']);
  }
  return {
    protocol: kind === 'database' ? 'postgres' : kind,
    variable,
    servers,
    user: readValue(env, partVariables.user),
    password: readValue(env, partVariables.password),
    database: readValue(env, partVariables.database),
    options: translateGroupOptions(listGroupOptions(variable, env)),
    partVariables,
    isProtocolAssumed: kind === 'database',
  };
}

/** The prefix of REDIS_SENTINELS lacks the separator that REDIS_SENTINEL_NAME has. */
const findMasterName = (env: Env, prefix: string): string | undefined =>
  findVariable(
    env,
    prefix,
    ['MASTER_NAME', 'MASTER', 'NAME'].flatMap((suffix) => [suffix, `_${suffix}`]),
  );

/** Tells what a group of variables connects to. `database` is one that may be PostgreSQL. */
function classifyGroup(prefix: string, driver: string, port: string): ClientProtocol | 'database' | null {
  // These configure the program's own listener, or another program whose name contains the database's.
  if (/ALLOWED|LISTEN|BIND|EXPORTER|INSIGHT|POSTGREST|ANNOUNCE/i.test(prefix)) return null;
  if (/SENTINELS?[_.]*$/i.test(prefix)) return 'sentinel';
  if (/REDIS|VALKEY/i.test(prefix) || port === '6379') return 'redis';
  if (otherDatabases.test(`${prefix} ${driver}`) || otherDatabasePorts.includes(port)) return null;
  if (/POSTGRES|PG(SQL)?_*$/i.test(prefix) || /postg|^pg/i.test(driver) || port === '5432') return 'postgres';
  return /(DB|DATABASE|SQL)[_.]*((READ|WRITE|REPLICA)_)?$/i.test(prefix) ? 'database' : null;
}

/** Lists the variables that protect the connection of the group with this host. */
export function listGroupOptions(hostVariable: string, env: Env): readonly GroupOption[] {
  const prefix = hostVariable.replace(hostSuffix, '');
  // libpq's own variables, such as PGSSLMODE, apply to every form.
  if (prefix === 'PG') return [];

  const names = Object.keys(env).filter((name) => name.startsWith(prefix) && isSet(env[name]));
  const options = names.map((name) => toGroupOption(name, prefix, env[name] ?? '')).filter((option) => option !== null);
  // Without a prefix, an unknown name such as SSL_CERT_FILE is another program's.
  if (prefix === '') return options.filter(({ keyword }) => keyword === 'ssl' || keyword in securityVariables);

  // REDIS_CACHE_SSL belongs to REDIS_CACHE_HOST, not to REDIS_HOST.
  const innerPrefixes = names
    .filter((name) => hostSuffix.test(name) && !options.some(({ variable }) => variable === name))
    .map((name) => name.replace(hostSuffix, ''))
    .filter((inner) => inner.length > prefix.length);
  return options.filter(({ variable }) => !innerPrefixes.some((inner) => variable.startsWith(inner)));
}
