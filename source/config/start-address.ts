/** The address of one server, from which the rest of its cluster is discovered without a container engine. */
import { StackError } from '../base/errors.ts';
import { hostOfAddress } from '../base/members.ts';
import { startAddressPrefix, startupEnvVarNames } from './startup.ts';

export type StartAddress = {
  /** `file` stands for a configuration file at `path`. */
  readonly scheme: string;
  readonly user: string | null;
  readonly password: string | null;
  /** Alternatives; a null port is the system's default. */
  readonly servers: readonly { readonly host: string; readonly port: number | null }[];
  readonly path: string;
  readonly query: Readonly<Record<string, string>>;
};

type Env = Record<string, string | undefined>;

/** The URL class rejects a list of hosts, which libpq allows (PostgreSQL manual, "Connection URIs"). */
const pattern = /^(\w+):\/\/(?:([^:/?]*)(?::([^/?]*))?@)?([^/?@]*)(?:\/([^?]*))?(?:\?(.*))?$/;
const serverPattern = /^(?:\[[\da-f:.]+\]|[\w.-]+)(?::(\d{1,5}))?$/i;

/** The libpq keywords that are used. Others are dropped, because one such as `sslpassword` must not be stored. */
const queryKeys = ['host', 'port', 'user', 'dbname', 'service', 'passfile', 'sslmode', 'sslrootcert'];

/** The message never quotes the address, which may contain a password. */
const invalid = (problem: string): StackError =>
  new StackError('usage.invalid-address', `invalid address: ${problem}; see paws-top help own-stack`);

/** @throws StackError `usage` */
export function parseStartAddress(text: string): StartAddress {
  const [, scheme, user, password, servers = '', path = '', query = ''] = pattern.exec(text) ?? [];
  // An @ in the path is the end of a password that contains a slash.
  if (scheme === undefined || (scheme !== 'file' && path.includes('@')))
    throw invalid('expected SCHEME://[USER[:PASSWORD]@]HOST[:PORT], with / ? and % percent-encoded in the password');
  const parameters = query.split('&').flatMap((pair) => (pair === '' ? [] : [pair.split(/=(.*)/s, 2).map(decode)]));
  const settings = new Map(parameters.map(([name = '', value = '']) => [name, value]));
  // For redis-cli, a single word before the @ is the password.
  const [name, secret] = /^rediss?$/i.test(scheme) && password === undefined ? [undefined, user] : [user, password];
  return {
    scheme: scheme.toLowerCase(),
    user: name ? decode(name) : null,
    password: secret ? decode(secret) : settings.get('password') || null,
    servers: parseServers(servers),
    path: decode(path),
    query: Object.fromEntries([...settings].filter(([key]) => queryKeys.includes(key))),
  };
}

/** Parses `host[:port],…`. @throws StackError `usage` */
export const parseServers = (list: string): StartAddress['servers'] =>
  (list === '' ? [] : list.split(',')).map((server) => {
    const [isValid, port] = serverPattern.exec(server) ?? [];
    if (!isValid || Number(port) < 1 || Number(port) > 65_535)
      throw invalid('expected a host name or an IP address, and optionally a port from 1 to 65535');
    return { host: hostOfAddress(server), port: port === undefined ? null : Number(port) };
  });

function decode(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    throw invalid('write a % as %25');
  }
}

/**
 * Returns the text that stands in for an engine address, which is stored in journals and therefore has no password. The
 * password is put into `env`, so that the watchdog inherits it. @throws StackError `usage`
 */
export function registerStartAddress(text: string, env: Env): string {
  const { scheme, user, password, servers, path, query } = parseStartAddress(text);
  // A later `heal` may run with other variables, and must reach the same cluster.
  const lacksHost = scheme.startsWith('postgres') && servers.length === 0 && !query.host && !query.service;
  const { PGSERVICE: service, PGHOST: host, PGPORT: port } = lacksHost ? env : {};
  const parameters = Object.entries({ ...(service ? { service } : { host, port }), ...query });
  const search = parameters.flatMap(([name, value]) => (value ? `${encode(name)}=${encode(value)}` : [])).join('&');
  const hosts = servers.map(({ host, port }) => `${host.includes(':') ? `[${host}]` : host}${port ? `:${port}` : ''}`);
  const rest = `${path && `/${path.split('/').map(encode).join('/')}`}${search && `?${search}`}`;
  const address = `${startAddressPrefix}${scheme}://${user === null ? '' : `${encode(user)}:@`}${hosts.join()}${rest}`;
  env[startupEnvVarNames.startPassword] = password === null ? '' : `${address} ${password}`;
  return address;
}
const encode = encodeURIComponent;

/** Reverses `registerStartAddress`. The password is restored only for the address that it was given with. */
export function restoreStartAddress(address: string, env: Readonly<Env>): StartAddress {
  const registered = env[startupEnvVarNames.startPassword] ?? '';
  const password = registered.startsWith(`${address} `) ? registered.slice(address.length + 1) : null;
  return { ...parseStartAddress(address.slice(startAddressPrefix.length)), password };
}
