/**
 * The address of one server, from which the rest of its cluster is discovered without a container engine. It is stored
 * as text, such as `start:postgres://db1/shop#PGUSER=app`, so that the watchdog process or a later `paws-top heal` can
 * reconnect and undo a fault. The fragment holds libpq's environment variables.
 */

import type { KeyFiles, LoginVerification } from '../base/ssl-modes.ts';
import { addMissingScheme } from './address-forms.ts';
import {
  type ConnectionString,
  invalidAddressError,
  isKeywordValueString,
  isPostgresScheme,
  parseConnectionString,
} from './connection-string.ts';
import {
  isLibpqKeyword,
  isSecurityOption,
  loginVariables,
  rejectUnknownSecurityOptions,
  securityVariables,
  unsupportedOptionError,
} from './libpq-options.ts';
import { isRedisScheme, translateRedisAddress } from './redis-address.ts';
import { identifyStartAddress, startAddressPrefix, startupEnvVarNames } from './startup.ts';

/** The scheme `file` stands for a configuration file at `path`. */
export type StartAddress = ConnectionString & {
  /** libpq's variables as they were when the address was given. */
  readonly variables?: Readonly<Record<string, string>>;
  /** Set only for an address from another program's configuration. It is not stored. */
  readonly verification?: LoginVerification | undefined;
  /** The paths of a client certificate and its key, from the same source. They are not stored either. */
  readonly keyFiles?: KeyFiles | undefined;
};

type Env = Record<string, string | undefined>;

/** A later `heal` may run with other variables, and must log in the same way and just as safely. */
const storedVariableNames = ['PGHOSTADDR', 'PGUSER', 'PGDATABASE', ...Object.values(securityVariables)];

/** Drops unused options, since one such as `sslpassword` must not be stored. @throws StackError `usage` */
export function parseStartAddress(text: string): StartAddress {
  const address = parseConnectionString(addMissingScheme(text));
  if (isRedisScheme(address.scheme)) return translateRedisAddress(address);

  const options = Object.entries(address.query);
  if (isPostgresScheme(address.scheme)) rejectUnknownSecurityOptions(address.query);
  else {
    const [name] = options.find(([option]) => isSecurityOption(option)) ?? [];
    if (name !== undefined) throw unsupportedOptionError(name, 'with this scheme, use --sslmode and --sslrootcert');
  }
  // Unknown options are ignored in a URI, which may carry any driver's. In the form `host=db1 port=5432` they are
  // rejected, because ignoring a misspelt `hots` would connect to the default server.
  if (isKeywordValueString(text) && !options.every(([name]) => isLibpqKeyword(name)))
    throw invalidAddressError('it has a keyword that psql does not know; use host, port, user, password and dbname');

  const used = options.filter(([name]) => Object.hasOwn(loginVariables, name) || isSecurityOption(name));
  return { ...address, query: Object.fromEntries(used) };
}

/**
 * Returns the text that stands in for an engine address, which is stored in journals and therefore has no password. The
 * password is put into `env`, so that the watchdog inherits it. @throws StackError `usage`
 */
export function registerStartAddress(text: string, env: Env): string {
  const parsed = parseStartAddress(text);
  const { scheme, servers, query, password } = parsed;
  // If the address leaves the server to PGHOST or PGSERVICE, store their values, so that a later `heal` reaches it too.
  const lacksHost = isPostgresScheme(scheme) && servers.length === 0 && !query.host && !query.service;
  const options = lacksHost ? { ...readDefaultServer(env), ...query } : query;
  const variables = isRedisScheme(scheme) ? [] : storedVariableNames.filter((name) => env[name]);

  const uri = formatUri({ ...parsed, query: options });
  const fragment = formatQuery(variables.map((name) => [name, env[name] ?? '']));
  const address = startAddressPrefix + (fragment === '' ? uri : `${uri}#${fragment}`);
  const passwords = { ...readPasswords(env), [identifyStartAddress(address)]: password };
  env[startupEnvVarNames.startPasswords] = JSON.stringify(passwords);
  return address;
}

/** Returns the options for the server that libpq's variables select. */
function readDefaultServer({ PGSERVICE, PGHOST, PGPORT }: Readonly<Env>): Record<string, string> {
  if (PGSERVICE) return { service: PGSERVICE };

  const options: Record<string, string> = {};
  if (PGHOST) options.host = PGHOST;
  if (PGPORT) options.port = PGPORT;
  return options;
}

/** Reverses `registerStartAddress`. The password is restored only for the address that it was given with. */
export function restoreStartAddress(address: string, env: Readonly<Env>): StartAddress {
  const [uri = '', fragment] = address.slice(startAddressPrefix.length).split('#');
  const restored = {
    ...parseConnectionString(uri),
    password: readPasswords(env)[identifyStartAddress(address)] ?? null,
  };
  if (fragment === undefined) return restored;
  return { ...restored, variables: Object.fromEntries(new URLSearchParams(fragment)) };
}

/** Names the database and the hosts of an address, such as `shop on db1`. Null if it names no host. */
export function describeStartAddress(address: string): string | null {
  const { scheme, servers, path, query, variables } = restoreStartAddress(address, {});
  const hosts = servers.map(({ host }) => host).join() || query.host || query.service;
  if (!hosts) return null;

  const database = isPostgresScheme(scheme) ? query.dbname || path || variables?.PGDATABASE : undefined;
  return database ? `${database} on ${hosts}` : hosts;
}

const readPasswords = (env: Readonly<Env>): Readonly<Record<string, string | null>> =>
  JSON.parse(env[startupEnvVarNames.startPasswords] || '{}');

export const listStartPasswords = (env: Readonly<Env>): readonly string[] =>
  Object.values(readPasswords(env)).filter((password) => password !== null);

const encode = encodeURIComponent;

function formatUri({ scheme, user, servers, path, query }: StartAddress): string {
  const hosts = servers.map(({ host, port }) => {
    const isIpv6 = /^[\da-f.]*:[\da-f:.]*$/i.test(host);
    const name = isIpv6 ? `[${host}]` : encode(host);
    return port === null ? name : `${name}:${port}`;
  });
  // The colon marks the word as a user name. In a Redis address, a single word before the @ is a password.
  const login = user === null ? '' : `${encode(user)}:@`;

  // An empty security option is an error, which is reported when the connection is set up.
  const search = formatQuery(Object.entries(query).filter(([name, value]) => value || isSecurityOption(name)));

  let uri = `${scheme}://${login}${hosts.join()}`;
  if (path !== '') uri += `/${path.split('/').map(encode).join('/')}`;
  if (search !== '') uri += `?${search}`;
  return uri;
}

const formatQuery = (options: readonly (readonly [string, string])[]): string =>
  options.map(([name, value]) => `${encode(name)}=${encode(value)}`).join('&');
