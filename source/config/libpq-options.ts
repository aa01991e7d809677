/** libpq's options and their variables (PostgreSQL manual, "Parameter Key Words" and "Environment Variables"). */

import { StackError } from '../base/errors.ts';
import { sslModes } from '../base/ssl-modes.ts';
import { parseSwitch } from '../base/switch.ts';

/** By libpq's keywords, such as `dbname`. */
export type LibpqSettings = Readonly<Record<string, string | undefined>>;
type Variables = Readonly<Record<string, string>>;

/** The options that say where to connect, and as whom. */
export const loginVariables: Variables = {
  host: 'PGHOST',
  hostaddr: 'PGHOSTADDR',
  port: 'PGPORT',
  user: 'PGUSER',
  password: 'PGPASSWORD',
  dbname: 'PGDATABASE',
  passfile: 'PGPASSFILE',
  service: 'PGSERVICE',
};

/** The options that protect a connection. Each is honoured or refused in systems/find/libpq-restrictions.ts. */
export const securityVariables: Variables = {
  sslmode: 'PGSSLMODE',
  sslrootcert: 'PGSSLROOTCERT',
  requiressl: 'PGREQUIRESSL',
  sslcrl: 'PGSSLCRL',
  sslcrldir: 'PGSSLCRLDIR',
  sslcert: 'PGSSLCERT',
  sslkey: 'PGSSLKEY',
  sslcertmode: 'PGSSLCERTMODE',
  sslsni: 'PGSSLSNI',
  sslnegotiation: 'PGSSLNEGOTIATION',
  ssl_min_protocol_version: 'PGSSLMINPROTOCOLVERSION',
  ssl_max_protocol_version: 'PGSSLMAXPROTOCOLVERSION',
  channel_binding: 'PGCHANNELBINDING',
  require_auth: 'PGREQUIREAUTH',
  gssencmode: 'PGGSSENCMODE',
  requirepeer: 'PGREQUIREPEER',
  min_protocol_version: 'PGMINPROTOCOLVERSION',
};

/** These restrict nothing: they configure GSSAPI, OAuth, debugging, or an encrypted key, which is refused when it is read. */
const harmlessOptions = /^(sslpassword|sslcompression|sslkeylogfile|gsslib|gssdelegation|oauth_\w+)$/;

/** libpq's remaining options, which paws-top does not need. */
const unusedOptions =
  /^(connect_timeout|client_encoding|options|(fallback_)?application_name|keepalives(_\w+)?|tcp_user_timeout|replication|target_session_attrs|load_balance_hosts|krbsrvname|max_protocol_version|scram_\w+_key)$/;

export const isLibpqKeyword = (name: string): boolean =>
  Object.hasOwn(loginVariables, name) ||
  Object.hasOwn(securityVariables, name) ||
  harmlessOptions.test(name) ||
  unusedOptions.test(name);

const securityWords = /ssl|sl_?mode|tls|gss|auth(?!or)|cert|binding|verify|secure|encrypt|require/i;

/** Whether an option may protect a connection. It goes by the name, to catch other drivers' options and misspellings. */
export const isSecurityOption = (name: string): boolean =>
  Object.hasOwn(securityVariables, name) || (securityWords.test(name) && !harmlessOptions.test(name));

export const pickSecurityOptions = (settings: LibpqSettings): LibpqSettings =>
  Object.fromEntries(Object.entries(settings).filter(([name]) => isSecurityOption(name)));

/** Returns the options whose variables are set. */
export function readLibpqVariables(variables: Variables, env: LibpqSettings): LibpqSettings {
  const options = Object.entries(variables).map(([keyword, name]) => [keyword, env[name]]);
  return Object.fromEntries(options.filter(([, value]) => value));
}

/** Returns the sslmode, for which the deprecated `requiressl` stands in. */
export const readSslMode = ({ sslmode, requiressl }: LibpqSettings): string | undefined =>
  sslmode ?? (requiressl?.startsWith('1') ? 'require' : undefined);

const keywordsByDriverName = new Map([
  ['channelBinding', 'channel_binding'],
  ['requireAuth', 'require_auth'],
  ['gssEncMode', 'gssencmode'],
  ['sslNegotiation', 'sslnegotiation'],
]);

/** Prisma's `sslaccept=strict` verifies the server. Its `sslcert` is then the authority's certificate, not the client's. */
function translateSslAccept(options: Record<string, string>): Record<string, string> {
  const { sslaccept, sslcert = 'system', ...others } = options;
  if (sslaccept !== 'strict' && sslaccept !== 'accept_invalid_certs') return options;
  if (sslaccept !== 'strict' || others.sslmode === 'disable') return others;
  return { sslrootcert: sslcert, ...others, sslmode: 'verify-full' };
}

/** Translates the spellings of JDBC, Prisma, asyncpg and node-postgres. libpq itself reads ssl=true as sslmode=require. */
export function translateDriverOptions(given: Iterable<readonly [string, string]>): Record<string, string> {
  const renamed = [...given].map(([name, value]) => [keywordsByDriverName.get(name) ?? name, value] as const);
  const { ssl, requiressl, ...options } = translateSslAccept(Object.fromEntries(renamed));

  // `ssl` and `requiressl` are off, on (which an empty value also means), or the name of a mode.
  const impliedModes = [ssl, requiressl]
    .filter((value) => value !== undefined)
    .filter((value) => parseSwitch(value) !== false)
    .map((value) => (value === '' || parseSwitch(value) ? 'require' : value));
  const modes = [options.sslmode, ...impliedModes]
    .filter((mode) => mode !== undefined)
    .map((mode) => (mode === 'no-verify' ? 'require' : mode));

  // An invalid mode wins, so that it is reported. Otherwise the strictest does.
  const invalidMode = modes.find((mode) => !sslModes.some((valid) => valid === mode));
  const sslmode = invalidMode ?? sslModes.findLast((mode) => modes.includes(mode));
  return sslmode === undefined ? options : { ...options, sslmode };
}

export function unsupportedOptionError(
  name: string,
  hint = 'remove it if the connection is safe without it',
): StackError {
  const shown = name.replace(/[^\w.=-]/g, '?').slice(0, 40);
  return new StackError('usage.unsupported-option', `the security option ${shown} is not supported: ${hint}`);
}

/** @throws StackError `usage` for a security option that libpq does not have */
export function rejectUnknownSecurityOptions(settings: LibpqSettings): void {
  const unknown = Object.keys(settings).find(
    (name) => isSecurityOption(name) && !Object.hasOwn(securityVariables, name),
  );
  if (unknown !== undefined) throw unsupportedOptionError(unknown, "check its spelling, or use libpq's equivalent");
}
