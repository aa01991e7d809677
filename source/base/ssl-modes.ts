import { StackError } from './errors.ts';

/** libpq's modes, weakest first: https://www.postgresql.org/docs/current/libpq-ssl.html#LIBPQ-SSL-PROTECTION */
export const sslModes = ['disable', 'allow', 'prefer', 'require', 'verify-ca', 'verify-full'] as const;
export type SslMode = (typeof sslModes)[number];

/** Environment variables that pass the TLS flags on, so that child processes connect with the same settings. */
export const sslEnvVariableNames = { mode: 'PAWS_TOP_SSLMODE', rootCert: 'PAWS_TOP_SSLROOTCERT' } as const;

export const verifiesCertificate = (mode: SslMode | undefined): boolean =>
  mode === 'verify-ca' || mode === 'verify-full';
export const requiresTls = (mode: SslMode | undefined): boolean => mode === 'require' || verifiesCertificate(mode);

/** Parses an sslmode that came from the flag or variable `source`. @throws StackError `usage` if it is invalid */
export function parseSslMode(text: string, source: string): SslMode {
  const mode = sslModes.find((known) => known === text);
  if (mode !== undefined) return mode;
  const message = `invalid ${source} ${JSON.stringify(text)}: use one of ${sslModes.join(', ')}`;
  throw new StackError('usage.invalid-sslmode', message);
}
