import { omitNullish } from '../base/fields.ts';
import { parseSslMode } from '../base/ssl-modes.ts';
import { parseSwitch, requireSwitch } from '../base/switch.ts';
import type { ConnectionString } from './connection-string.ts';
import { isSecurityOption, unsupportedOptionError } from './libpq-options.ts';

type Options = Readonly<Record<string, string>>;

const schemePattern = /^(?:redis|valkey)(s?)([+-]sentinel)?$/;
export const isRedisScheme = (scheme: string): boolean => schemePattern.test(scheme);

/**
 * Turns the forms for Valkey and for Sentinels into a redis:// or rediss:// address. The Sentinel form is
 * `redis+sentinel://HOST,HOST/MASTER/DATABASE` (PyPI, Redis-Sentinel-Url). @throws StackError `usage`
 */
export function translateRedisAddress(address: ConnectionString): ConnectionString {
  // `tls` is the final "s" of `rediss`, or empty.
  const [, tls, sentinel] = schemePattern.exec(address.scheme) ?? [];
  const plain = { ...address, scheme: `redis${tls}`, query: translateRedisOptions(address.query) };
  if (sentinel === undefined) return plain;

  const { sentinel_password, sentinel_username, service_name, sentinelMasterId } = address.query;
  const password = address.password ?? sentinel_password ?? null;
  const hasSeparatePassword = sentinel_password !== undefined && sentinel_password !== password;
  const hasSeparateUser = sentinel_username !== undefined && sentinel_username !== address.user;
  const hint = 'for separate logins, list the members in a --config file';
  if (hasSeparatePassword) throw unsupportedOptionError('sentinel_password', hint);
  if (hasSeparateUser) throw unsupportedOptionError('sentinel_username', hint);

  return {
    ...plain,
    password,
    servers: address.servers.map(({ host, port }) => ({ host, port: port ?? 26_379 })),
    // The path becomes the master's name, without the database number.
    path: service_name ?? sentinelMasterId ?? address.path.replace(/\/\d*$/, ''),
  };
}

/**
 * Translates the TLS options of a Redis URL into `sslmode` and `sslrootcert`. Redis defines none; these are redis-py's,
 * which Celery and Django use too. @throws StackError `usage` for any other security option
 */
function translateRedisOptions(options: Options): Options {
  const { sslmode, sslrootcert, ssl, tls, ssl_ca_certs, ssl_cert_reqs, ssl_check_hostname, ...others } = options;
  const unknown = Object.keys(others).find(isSecurityOption);
  if (unknown !== undefined) throw unsupportedOptionError(unknown, 'in a Redis address, use sslmode and sslrootcert');

  // `ssl_cert_reqs=none` turns verification off. Any other value, a CA file or a check of the host name turns it on.
  const isUnverified = /^(cert_)?none$/i.test(ssl_cert_reqs ?? '');
  const checksName = !isUnverified && requireSwitch('ssl_check_hostname', ssl_check_hostname || 'false');
  const verifiesCertificate = !isUnverified && (checksName || (ssl_cert_reqs ?? ssl_ca_certs) !== undefined);
  const rootCert = sslrootcert ?? (verifiesCertificate ? (ssl_ca_certs ?? 'system') : undefined);

  const translated: Record<string, string> = {};
  const isTlsRequested = [ssl, tls].some((value) => value !== undefined && parseSwitch(value) !== false);
  if (sslmode !== undefined) translated.sslmode = sslmode;
  else if (verifiesCertificate) translated.sslmode = checksName || rootCert === 'system' ? 'verify-full' : 'verify-ca';
  else if (isTlsRequested) translated.sslmode = 'require';
  if (rootCert !== undefined) translated.sslrootcert = rootCert;

  // redis-py 6 checks the host name unless it is told not to (redis/redis-py#3626).
  const impliesHostCheck = verifiesCertificate ? !ssl_check_hostname : isTlsRequested && rootCert === undefined;
  return recordVerification(translated, isUnverified, impliesHostCheck && sslmode === undefined);
}

/**
 * Records in options of their own whether the certificate must be checked. `sslmode` and `sslrootcert` cannot be changed
 * for that, because the address's state directory is named after them, and existing history would not be found.
 */
function recordVerification(options: Options, isUnverified: boolean, isHostCheckImplied: boolean): Options {
  if (isUnverified) return { ...options, ssl_cert_reqs: 'none' };
  return isHostCheckImplied && options.sslmode !== 'verify-full' ? { ...options, ssl_check_hostname: 'true' } : options;
}

/** Returns the TLS settings of an address that `translateRedisAddress` has made. @throws StackError `usage` */
export function readRedisTlsSettings({ query }: ConnectionString) {
  const { sslmode, sslrootcert, ssl_cert_reqs, ssl_check_hostname } = query;
  // `recordVerification` has set these two options. `unless-accepted` checks a certificate unless the user trusts it.
  const impliedVerification = ssl_check_hostname === undefined ? null : ('unless-accepted' as const);
  return omitNullish({
    sslmode: sslmode === undefined ? null : parseSslMode(sslmode, 'sslmode'),
    sslrootcert,
    verification: ssl_cert_reqs === undefined ? impliedVerification : ('off' as const),
  });
}
