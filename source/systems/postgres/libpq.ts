/**
 * Resolves the address that paws-top was started with as libpq would: from the address itself, a service file, the PG*
 * variables and the password file (PostgreSQL manual, "Environment Variables" and the two sections after it).
 */

import { existsSync, statSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { debug } from '../../base/debug.ts';
import { StackError } from '../../base/errors.ts';
import { omitNullish } from '../../base/fields.ts';
import { firstAnswer } from '../../base/first-answer.ts';
import { sanitizeLine } from '../../base/format.ts';
import { networkHostOf } from '../../base/members.ts';
import { parseSslMode } from '../../base/ssl-modes.ts';
import { warnOnce } from '../../base/warnings.ts';
import {
  isPostgresScheme,
  type LibpqServer,
  listLibpqServers,
  toLibpqSettings,
} from '../../config/connection-string.ts';
import {
  isSecurityOption,
  type LibpqSettings,
  loginVariables,
  pickSecurityOptions,
  readLibpqVariables,
  readSslMode,
  securityVariables,
} from '../../config/libpq-options.ts';
import type { ConfiguredConnectionSettings, ListedMember, SslSettings } from '../../config/project-file.ts';
import type { StartAddress } from '../../config/start-address.ts';
import { readText } from '../../config/text-file.ts';
import type { Credentials } from '../../model/access.ts';
import type { ClusterSearch } from '../find/discovery-types.ts';
import { joinHostPort } from '../find/ports.ts';
import { chooseDefaultLogin, type LoginDefaults, listDefaultLogins } from './default-login.ts';
import { queryPostgresOnce } from './query-once.ts';
import type { ServerAddress } from './types.ts';

type Env = Readonly<Record<string, string | undefined>>;

const inHome = (env: Env, name: string): string => join(env.HOME || homedir(), name);

/** Completes `given` from the service that it or PGSERVICE names, and then from the variables. @throws StackError `usage` */
export async function resolveLibpqSettings(given: LibpqSettings, env: Env): Promise<LibpqSettings> {
  const service = given.service || env.PGSERVICE;
  const inService = service ? await readService(service, env) : [];
  // Reverse the service's lines, so that the first wins. Keep empty security options, to reject them later.
  const options = [...inService.toReversed(), ...Object.entries(given)].filter(
    ([keyword = '', value]) => value || isSecurityOption(keyword),
  );

  return {
    passfile: inHome(env, '.pgpass'),
    ...readLibpqVariables(loginVariables, env),
    ...Object.fromEntries(options),
  };
}

/** Reads a service's settings from the user's file or the system-wide one, whose default folder here is Debian's. */
async function readService(service: string, env: Env): Promise<readonly (readonly string[])[]> {
  const system = join(env.PGSYSCONFDIR || '/etc/postgresql-common', 'pg_service.conf');
  const paths = [env.PGSERVICEFILE || inHome(env, '.pg_service.conf'), system];
  for (const path of paths.filter((candidate) => existsSync(candidate))) {
    const section = findSection(await readText(path), service);
    if (section === null) continue;

    const settings = section.filter((line) => line !== '' && !line.startsWith('#'));
    // libpq rejects such a line too. The message omits the line, because it may hold a password.
    if (settings.some((line) => !/^\w+=/.test(line)))
      throw new StackError(
        'usage.invalid-service',
        sanitizeLine(`${path}: a line of [${service}] is not KEYWORD=VALUE`),
      );

    const hasQuotedValue = settings.some((line) => /^\w+=(["']).*\1$/.test(line));
    if (hasQuotedValue)
      warnOnce(sanitizeLine(`${path}: the quotes in [${service}] count as part of the value, as in psql`));
    return settings.map((line) => line.split(/=(.*)/s, 2)); // at the first equals sign only
  }

  const message = `the service "${service}" is defined neither in ${paths.join(' nor in ')}`;
  throw new StackError('usage.invalid-service', sanitizeLine(message));
}

/** Returns the lines between `[service]` and the next heading; null if there is no such section. */
function findSection(content: string, service: string): readonly string[] | null {
  const lines = content.split('\n').map((line) => line.trim());
  const start = lines.findIndex((line) => line.startsWith(`[${service}]`));
  if (start === -1) return null;

  const end = lines.findIndex((line, index) => index > start && line.startsWith('['));
  return lines.slice(start + 1, end === -1 ? undefined : end);
}

export type PasswordLookup = (host: string, port: number, database: string, user: string) => string | undefined;

/** An entry is `host:port:database:user:password`. A backslash escapes the next character. */
const field = String.raw`((?:\\.|[^:\\])*)`;
const entryPattern = new RegExp(`^(?!#)${Array(5).fill(field).join(':')}`);
const passwordFieldIndex = 4;

/** Reads a password file. Like libpq, ignores one that others may read. @throws StackError `usage` */
export async function readPasswordFile(path: string | undefined): Promise<PasswordLookup> {
  const content = path !== undefined && checkPasswordFile(path) ? await readText(path) : '';
  const lookUp = parsePasswordFile(content);

  return (...wanted) => {
    const password = lookUp(...wanted);
    if (/\s$/.test(password ?? ''))
      warnOnce(sanitizeLine(`${path}: the space at the end of a line counts as part of the password, as in psql`));
    return password;
  };
}

/** Returns whether the file may be used, and warns about one that exists but may not. */
function checkPasswordFile(path: string): boolean {
  if (!existsSync(path)) return false;

  const file = statSync(path);
  const isPrivate = file.isFile() && ((file.mode & 0o077) === 0 || process.platform === 'win32');
  if (!isPrivate) warnOnce(sanitizeLine(`${path} is ignored: it must be a file with the mode 0600`));
  return isPrivate;
}

export function parsePasswordFile(content: string): PasswordLookup {
  const lines = content.split('\n');
  const entries = lines.map((line) => entryPattern.exec(line)?.slice(1)).filter((entry) => entry !== undefined);
  const removeEscapes = (text = ''): string => text.replace(/\\(.)/g, '$1');

  return (...wanted) => {
    const matches = (entry: readonly string[]) =>
      wanted.every((value, index) => entry[index] === '*' || removeEscapes(entry[index]) === String(value));
    return removeEscapes(entries.find(matches)?.[passwordFieldIndex]) || undefined;
  };
}

/** Where Debian's and Red Hat's builds of libpq look for a socket, and where the others do. */
const defaultSocketDirectories = ['/var/run/postgresql', '/run/postgresql', '/tmp'] as const;

const findDefaultSocket = (port: number): string =>
  defaultSocketDirectories.find((folder) => existsSync(join(folder, `.s.PGSQL.${port}`))) ??
  defaultSocketDirectories[0];

/** Returns the names that a password file may have for a server. `localhost` also matches the default socket. */
const listPasswordFileHosts = ({ host, name = host }: LibpqServer): readonly string[] =>
  defaultSocketDirectories.some((folder) => folder === name) ? [name, 'localhost'] : [name];

/** The superuser's login in Patroni's configuration, with its TLS options. */
type Superuser = Credentials & { readonly security?: LibpqSettings };

/** The default login of each address, so that a rejected one is tried only once. */
const chosenDefaults = new Map<string, LoginDefaults>();

/**
 * Returns the servers that a `postgres://` address names (none for another scheme), and the logins for their cluster.
 * With `accessOf`, asks the servers which of the default logins they accept. @throws StackError
 */
export async function resolveStartLogins(address: StartAddress, currentEnv: Env, accessOf?: ClusterSearch['accessOf']) {
  const env = { ...currentEnv, ...address.variables };
  const isPostgres = isPostgresScheme(address.scheme);
  // `typed` has the settings in the address itself. `resolved` adds those of the service file and the variables.
  const typed = isPostgres ? toLibpqSettings(address) : {};
  // A service names a server of its own, so its password is not meant for the members behind another kind of address.
  const resolved = await resolveLibpqSettings(typed, isPostgres ? env : { ...env, PGSERVICE: undefined });
  const listed = isPostgres ? listLibpqServers(resolved) : [];
  const servers = listed.map((server) => ({ ...server, host: server.host || findDefaultSocket(server.port) }));
  const security = resolveSecuritySettings(resolved, env);
  const lookUpPassword = await readPasswordFile(resolved.passfile);
  debug?.writeIfNew('discovery', describeSources(typed, resolved, env));

  /**
   * Builds the login for one server. All members share their roles, so a password for any server in the address is
   * valid for each.
   */
  function buildLogin(
    defaults: LoginDefaults,
    server: ServerAddress,
    superuser?: Superuser,
  ): ConfiguredConnectionSettings {
    const user = resolved.user ?? defaults.user ?? superuser?.username ?? 'postgres';
    const database = resolved.dbname ?? defaults.dbname ?? 'postgres';

    // Prefer this server as the address lists it, because it may have a host name there in addition to its IP address.
    const named: LibpqServer = servers.find(({ host, port }) => host === server.host && port === server.port) ?? server;
    const filePassword = [named, ...servers]
      .flatMap((candidate) =>
        listPasswordFileHosts(candidate).map((host) => lookUpPassword(host, candidate.port, database, user)),
      )
      .find(Boolean);
    const addressPassword = isPostgres ? address.password : null;
    const patroniPassword = user === superuser?.username ? superuser.password : null;
    const password = addressPassword ?? patroniPassword ?? resolved.password ?? filePassword;

    if (debug !== null) {
      const source = describePasswordSource(password, [
        ['the address', addressPassword ?? (isPostgres ? address.query.password : null)],
        ["Patroni's configuration", superuser?.password],
        ['PGPASSWORD', env.PGPASSWORD],
        ['the service file', resolved.password],
        [`the password file ${resolved.passfile}`, filePassword],
      ]);
      debug.hide(password);
      debug.writeIfNew('login', `${server.host}:${server.port}, user "${user}", database "${database}": ${source}`);
    }
    // If the password is from Patroni's configuration, so are the security options, unless the address overrides them.
    const isFromPatroni = addressPassword === null && user === superuser?.username;
    const ssl = isFromPatroni
      ? resolveSecuritySettings({ ...resolved, ...superuser.security, ...pickSecurityOptions(typed) }, env)
      : security;
    return { ...omitNullish({ user, password, database, serverName: named.name }), ...ssl };
  }

  // If the user or the database is not given, there may be several defaults, such as the operating system's user and
  // `postgres`. The first that a server accepts is remembered for later calls.
  const key = JSON.stringify(address);
  const candidates = listDefaultLogins(resolved);
  if (isPostgres && accessOf !== undefined && candidates.length > 1 && !chosenDefaults.has(key)) {
    const tryServer = async (defaults: LoginDefaults, server: ServerAddress) => {
      const member = toListedMember(server, buildLogin(defaults, server));
      return queryPostgresOnce(await accessOf('postgres', member, {}), 'select', []);
    };
    const tryLogin = (defaults: LoginDefaults) => firstAnswer(servers.map((server) => tryServer(defaults, server)));
    chosenDefaults.set(key, await chooseDefaultLogin(candidates, tryLogin));
  }

  const loginTo = (server: ServerAddress, superuser?: Superuser) =>
    buildLogin(chosenDefaults.get(key) ?? {}, server, superuser);
  return { servers: servers.map(({ host, port }): ServerAddress => ({ host, port })), loginTo };
}

/** Says, for the debug log, where each setting came from. `typed` has those of the address, and `resolved` all of them. */
function describeSources(typed: LibpqSettings, resolved: LibpqSettings, env: Env): string {
  const variables = { ...loginVariables, ...securityVariables };
  const sources: string[] = [];
  for (const [keyword, variable] of Object.entries(variables)) {
    const value = resolved[keyword];
    const isFromVariable = Boolean(env[variable]) && (value == null || value === env[variable]);
    if (typed[keyword]) sources.push(`${keyword} from the address`);
    else if (isFromVariable) sources.push(`${keyword} from ${variable}`);
    else if (value && keyword !== 'passfile') sources.push(`${keyword} from the service file`);
  }
  return `PostgreSQL settings: ${sources.join(', ') || 'the defaults'}`;
}

/** Says, for the debug log, where the password came from. `sources` are in the order of precedence. */
function describePasswordSource(
  password: string | undefined,
  sources: readonly (readonly [name: string, password: string | null | undefined])[],
): string {
  const [used] = sources.find(([, value]) => value && value === password) ?? [];
  if (used === undefined) return `found no password in ${sources.map(([name]) => name).join(', ')}`;

  const unused = sources.filter(([, value]) => value && value !== password).map(([name]) => name);
  const precedence = unused.length === 0 ? '' : `, which overrides a different one from ${unused.join(' and ')}`;
  return `the password is from ${used}${precedence}`;
}

export function toListedMember({ host, port }: ServerAddress, postgres: ConfiguredConnectionSettings): ListedMember {
  const label = networkHostOf(host);
  return { name: sanitizeLine(port === 5_432 ? label : joinHostPort(label, port)), host, port, tls: false, postgres };
}

/** @throws StackError `usage` */
function resolveSecuritySettings(libpq: LibpqSettings, env: Env): SslSettings {
  const options = { ...readLibpqVariables(securityVariables, env), ...pickSecurityOptions(libpq) };
  const mode = readSslMode(libpq) ?? readSslMode(options);
  return omitNullish({
    sslmode: mode === undefined ? null : parseSslMode(mode, 'sslmode'),
    sslrootcert: options.sslrootcert || null,
    libpq: options,
  });
}
