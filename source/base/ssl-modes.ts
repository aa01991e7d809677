import { StackError } from './errors.ts';

/** libpq's modes, weakest first: https://www.postgresql.org/docs/current/libpq-ssl.html#LIBPQ-SSL-PROTECTION */
export const sslModes = ['disable', 'allow', 'prefer', 'require', 'verify-ca', 'verify-full'] as const;
export type SslMode = (typeof sslModes)[number];

/**
 * How to verify a server's certificate, according to the place where its login was found, such as Patroni's
 * configuration. With `unless-accepted`, the user may accept a certificate that fails the check, but not with a CA.
 */
export type LoginVerification = 'off' | 'unless-accepted' | { readonly sslmode: SslMode; readonly sslrootcert: string };

/** The absolute paths of a client certificate and its key. */
export type KeyFiles = { readonly sslcert: string; readonly sslkey: string };

export const tlsVersions = ['TLSv1', 'TLSv1.1', 'TLSv1.2', 'TLSv1.3'] as const;
/** The methods that libpq's require_auth can name. */
export const authMethods = ['password', 'md5', 'gss', 'sspi', 'scram-sha-256', 'oauth', 'none'] as const;
export type AuthMethod = (typeof authMethods)[number];

/** What libpq's other security options demand of a PostgreSQL connection. */
export type LibpqRestrictions = {
  readonly channelBinding?: 'disable' | 'prefer' | 'require';
  readonly authMethods?: readonly AuthMethod[];
  readonly minVersion?: (typeof tlsVersions)[number];
  readonly maxVersion?: (typeof tlsVersions)[number];
  /** TLS starts without being negotiated. */
  readonly isDirect?: true;
  readonly omitsSni?: true;
  /** Replaces the endpoint's host in SNI and for `verify-full`. */
  readonly serverName?: string;
  /** The server's user must be checked if the connection is through a Unix socket. */
  readonly requiresPeer?: true;
  /** Certificate revocation lists as PEM texts. */
  readonly crl?: readonly string[];
  readonly certificate?: Readonly<{ cert: string; key: string; files: Readonly<{ cert: string; key: string }> }>;
};

/** Environment variables that pass the TLS flags on, so that child processes connect with the same settings. */
export const sslEnvVariableNames = { mode: 'PAWS_TOP_SSLMODE', rootCert: 'PAWS_TOP_SSLROOTCERT' } as const;

export const verifiesCertificate = (mode: SslMode | undefined): boolean =>
  mode === 'verify-ca' || mode === 'verify-full';
export const requiresTls = (mode: SslMode | undefined): boolean => mode === 'require' || verifiesCertificate(mode);

/** Parses an sslmode that came from the flag or variable `source`. @throws StackError `usage` if it is invalid */
export function parseSslMode(text: string, source: string): SslMode {
  const mode = sslModes.find((candidate) => candidate === text);
  if (mode !== undefined) return mode;
  const message = `invalid ${source} ${JSON.stringify(text)}: use one of ${sslModes.join(', ')}`;
  throw new StackError('usage.invalid-sslmode', message);
}
