/**
 * The one parser for connection strings: libpq's two forms (PostgreSQL manual, "Connection Strings"), and the URIs of drivers
 * and of the other systems. It is not the URL class, which rejects a list of hosts.
 */
import { StackError } from '../base/errors.ts';
import { hostOfAddress, isSocketDirectory } from '../base/members.ts';
import { type LibpqSettings, translateDriverOptions } from './libpq-options.ts';

export type ConnectionString = {
  /** In lower case, and without a driver's name. */
  readonly scheme: string;
  readonly user: string | null;
  readonly password: string | null;
  /** Alternatives. A null port is the system's default. For PostgreSQL, a host may be a socket's directory, or empty. */
  readonly servers: readonly { readonly host: string; readonly port: number | null }[];
  readonly path: string;
  /** Every option except the password. */
  readonly query: Readonly<Record<string, string>>;
};

/** The message never quotes the address, which may contain a password. */
export const invalidAddressError = (problem: string): StackError =>
  new StackError('usage.invalid-address', `invalid address: ${problem}; see paws-top help own-stack`);

/** Also matches the prefixes of JDBC, R2DBC and Celery, frameworks' own schemes, and the driver that SQLAlchemy adds. */
const postgresPrefix = /^(?:(jdbc:)|r2dbc:(?:pool:)?|db\+)?(postgres(?:ql)?|postgis|pgsql|psql|ecto)(?:\+\w+)?:\/\//i;
export const isPostgresUri = (text: string): boolean => postgresPrefix.test(text);
export const isPostgresScheme = (scheme: string): boolean => /^postgres(ql)?$/.test(scheme);

/** Whether the text has libpq's form `host=db1 port=5432`. An empty text counts too. */
export const isKeywordValueString = (text: string): boolean => /^\s*(\w+\s*=|$)/.test(text);

/** With `isLenient`, a % that begins no escape stands for itself, as in several drivers. @throws StackError `usage` */
export function parseConnectionString(text: string, { isLenient = false } = {}): ConnectionString {
  if (isKeywordValueString(text)) return parseKeywordValues(text);
  return parseUri(text, isLenient ? decodeLeniently : decodeStrictly);
}

/** Returns libpq's view of a PostgreSQL connection string, in which an option overrides the same part of the URI. */
export function toLibpqSettings({ user, password, servers, path, query }: ConnectionString): LibpqSettings {
  const hasPort = servers.some(({ port }) => port !== null);
  const parts = {
    user,
    password,
    dbname: path,
    host: servers.map(({ host }) => host).join(),
    port: hasPort ? servers.map(({ port }) => port).join() : null,
  };
  const givenParts = Object.entries(parts).filter((part): part is [string, string] => Boolean(part[1]));
  return { ...Object.fromEntries(givenParts), ...query };
}

export type LibpqServer = {
  /** Where to connect: a name, an IP address or a socket's directory. Empty for the default socket. */
  readonly host: string;
  readonly port: number;
  /** The name for the certificate and the password file, if `hostaddr` gives the address. */
  readonly name?: string;
};

/** Pairs the lists in `host`, `hostaddr` and `port`. @throws StackError `usage` */
export function listLibpqServers({ host, hostaddr, port }: LibpqSettings): readonly LibpqServer[] {
  const names = host ? host.split(',') : [];
  const addresses = hostaddr ? hostaddr.split(',') : [];
  const ports = (port ?? '').split(',');
  const count = Math.max(1, names.length, addresses.length);
  if (names.length > 0 && addresses.length > 0 && names.length !== addresses.length)
    throw invalidAddressError('host and hostaddr must list the same number of servers');
  if (ports.length > 1 && ports.length !== count) throw invalidAddressError('give one port, or one for each host');

  return Array.from({ length: count }, (_, index) => {
    const name = names[index] ?? '';
    const address = addresses[index];
    const portText = (ports[index] ?? ports[0])?.trim() || '5432';
    const server = { host: address || name, port: parsePort(portText) };
    if (!isSocketDirectory(server.host) && !/^[\w.:%-]*$/.test(server.host)) throw invalidAddressError(serverProblem);
    return address && name ? { ...server, name } : server;
  });
}

/** Matches `keyword = 'quoted value'` or `keyword=bare`. In both, a backslash escapes the next character. */
export const keywordValuePair = /\s*(\w+)\s*=\s*(?:'((?:\\.|[^'\\])*)'|(?!')((?:\\.|[^\s\\])*))\s*/gsy;

function parseKeywordValues(text: string): ConnectionString {
  const matches = [...text.matchAll(keywordValuePair)];
  const matchedText = matches.map(([whole]) => whole).join('');
  if (matchedText.trim() !== text.trim())
    throw invalidAddressError('expected KEYWORD=VALUE pairs, with single quotes around a value that contains a space');

  const options = matches.map(([, keyword = '', quoted, bare = '']) => {
    const unescaped = (quoted ?? bare).replace(/\\(.)/gs, '$1');
    return [keyword, unescaped] as const;
  });
  const { password, ...query } = translateDriverOptions(options);
  return { scheme: 'postgres', user: null, password: password || null, servers: [], path: '', query };
}

/** `SCHEME://[USER[:PASSWORD]@]SERVERS[/PATH][?QUERY]`, with one group for each part. */
const uriPattern = /^([\w+-]+):\/\/(?:([^:/?]*)(?::([^/?]*))?@)?([^/?@]*)(?:\/([^?]*))?(?:\?(.*))?$/;
/**
 * Matches a ? in a password, which libpq accepts: `postgres://me:a?b@db`. It does not match a ? that `name=` follows,
 * which begins the query: `postgres://db:5432?user=a@b`.
 */
const questionMarkInPassword = /(?<=^\w+:\/\/[^:/?@]*:[^/@=]*)\?(?=[^/@=]*@)/g;

function parseUri(text: string, decode: (text: string) => string): ConnectionString {
  const [, jdbc, postgres] = postgresPrefix.exec(text) ?? [];
  const uri = postgres ? text.replace(postgresPrefix, '$2://').replace(questionMarkInPassword, '%3F') : text;
  const [, scheme, userPart, passwordPart, servers = '', path = '', search = ''] = uriPattern.exec(uri) ?? [];
  // An @ in the path, or before the query's first =, is the end of a password that contains / or ?.
  const hasLateAt = path.includes('@') || /^[^=]*@/.test(search);
  if (scheme === undefined || (scheme !== 'file' && hasLateAt))
    throw invalidAddressError(
      'expected SCHEME://[USER[:PASSWORD]@]HOST[:PORT], with / ? and % percent-encoded in the password',
    );

  const options = parseQuery(search, Boolean(jdbc), decode);
  const { password: queryPassword, ...query } = postgres
    ? translateDriverOptions(options)
    : Object.fromEntries(options);

  // For redis-cli, a single word before the @ is the password.
  const isPasswordOnly = /^(redis|valkey)/i.test(scheme) && passwordPart === undefined;
  const password = isPasswordOnly ? userPart : passwordPart;
  return {
    scheme: postgres && !isPostgresScheme(scheme.toLowerCase()) ? 'postgres' : scheme.toLowerCase(),
    user: userPart && !isPasswordOnly ? decode(userPart) : null,
    password: queryPassword || (password ? decode(password) : null),
    servers: postgres ? parsePostgresServers(servers, decode) : parseServers(servers),
    path: decode(path),
    query,
  };
}

function parseQuery(search: string, isJdbc: boolean, decode: (text: string) => string): Map<string, string> {
  const options = new Map<string, string>();
  for (const pair of search.split('&').filter(Boolean)) {
    const encoded = isJdbc ? pair.replaceAll('+', ' ') : pair;
    const [name = '', value = ''] = encoded.split(/=(.*)/s, 2).map(decode); // splits at the first = only
    options.set(name, value);
  }

  // JDBC's ssl=true verifies the server, unless sslmode says otherwise.
  const ssl = options.get('ssl');
  if (isJdbc && (ssl?.toLowerCase() === 'true' || ssl === ''))
    options.set('ssl', options.get('sslmode') ?? 'verify-full');
  return options;
}

const serverProblem = 'expected a host name or an IP address, and optionally a port from 1 to 65535';

/** `db1`, `10.0.0.1:5432` or `[::1]:5432` */
const serverPattern = /^(?:\[[\da-f:.]+\]|[\w.-]+)(?::(\d+))?$/i;
/** A percent-encoded socket directory that begins with / or @, or no host at all: `%2Ftmp:5432`, `:5432`. */
const socketPattern = /^((?:%2F|%40)[^:]*)?(?::(\d*))?$/i;

const splitList = (list: string): readonly string[] => (list === '' ? [] : list.split(','));

/** Parses `host[:port],…`. @throws StackError `usage` */
export const parseServers = (list: string): ConnectionString['servers'] =>
  splitList(list).map((server) => {
    const match = serverPattern.exec(server);
    if (match === null) throw invalidAddressError(serverProblem);

    const [, port] = match;
    return { host: hostOfAddress(server), port: port === undefined ? null : parsePort(port) };
  });

function parsePostgresServers(list: string, decode: (text: string) => string): ConnectionString['servers'] {
  return splitList(list).flatMap((server) => {
    const socket = socketPattern.exec(server);
    if (socket === null) return parseServers(server.replace(/:$/, ''));

    const [, directory = '', port] = socket;
    return { host: decode(directory), port: port ? parsePort(port) : null };
  });
}

function parsePort(text: string): number {
  const port = Number(text);
  if (!/^\d+$/.test(text) || port < 1 || port > 65_535) throw invalidAddressError(serverProblem);
  return port;
}

function decodeStrictly(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    throw invalidAddressError('write a % as %25');
  }
}

const decodeLeniently = (text: string): string =>
  text.replace(/(?:%[0-9a-f]{2})+/gi, (codes) => Buffer.from(codes.replaceAll('%', ''), 'hex').toString());
