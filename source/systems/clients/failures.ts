/**
 * Turns socket and TLS errors into StackErrors. An error code is a kind with an optional case, such as
 * `unreachable.no-endpoint`. `subject` names the member in the message, such as `etcd1 (127.0.0.1:2379)`.
 */

import { type ErrorCode, type ProblemKind, StackError } from '../../base/errors.ts';
import { passwordNotFoundText } from '../../model/presence.ts';

const kindOfCode: Readonly<Record<string, ProblemKind>> = {
  ECONNREFUSED: 'refused',
  ENOENT: 'refused', // a Unix socket whose server is not running
  EACCES: 'unreachable',
  ECONNRESET: 'closed',
  EPIPE: 'closed',
  ECONNABORTED: 'closed',
  ERR_STREAM_PREMATURE_CLOSE: 'closed',
  ERR_STREAM_DESTROYED: 'closed',
  ETIMEDOUT: 'timeout',
  EHOSTUNREACH: 'unreachable',
  ENETUNREACH: 'unreachable',
  EHOSTDOWN: 'unreachable',
  EADDRNOTAVAIL: 'unreachable',
  ENOTFOUND: 'unreachable',
  EAI_AGAIN: 'unreachable',
  EPROTO: 'garbage',
};

const messageByKind: Readonly<Record<ProblemKind, (subject: string) => string>> = {
  timeout: (subject) => `${subject} did not answer in time`,
  refused: (subject) => `${subject}: connection refused`,
  closed: (subject) => `${subject} closed the connection unexpectedly`,
  unauthorized: (subject) => `authentication to ${subject} failed`,
  garbage: (subject) => `${subject} sent an invalid response`,
  rejected: (subject) => `${subject} rejected the request`,
  unreachable: (subject) => `${subject} is unreachable`,
  'not-running': (subject) => `${subject} is not running`,
  'no-engine': (subject) => `the container engine of ${subject} is unavailable`,
  'not-permitted': (subject) => `${subject}: permission denied`,
  precondition: (subject) => `${subject} is not ready for requests`,
  usage: (subject) => `invalid request to ${subject}`,
  internal: (subject) => `cannot query ${subject}`,
};

/** Creates the StackError for a failed probe. `detail` is the member's own error message. */
export function createProbeError(code: ErrorCode, subject: string, cause?: unknown, detail?: string): StackError {
  const kind = code.split('.', 1)[0] as ProblemKind;
  const message = messageByKind[kind](subject);
  return new StackError(code, detail ? `${message}: ${oneLine(detail)}` : message, { cause });
}

const noEndpointDetail = 'no published port leads to it, and a tunnel needs a running container with bash, socat or nc';

export const noEndpointError = (subject: string): StackError =>
  createProbeError('unreachable.no-endpoint', subject, undefined, noEndpointDetail);

export const missingPasswordError = (subject: string, cause?: unknown): StackError =>
  new StackError('unauthorized.no-password', `${subject} ${passwordNotFoundText}`, { cause });

/** Converts a socket error to a StackError by its code. A StackError passes through; unknown errors become `internal`. */
export function toSocketError(subject: string, error: unknown): StackError {
  if (error instanceof StackError) return error;
  const verificationError = toTlsVerificationError(subject, error);
  if (verificationError !== null) return verificationError;

  const kind = kindOfCode[systemErrorCodeOf(error)] ?? (isTlsError(error) ? 'garbage' : 'internal');
  const detail = kind === 'internal' || kind === 'unreachable' ? errorMessageOf(error) : '';
  return createProbeError(kind, subject, error, detail);
}

/**
 * Adds a hint to a failure on a port where TLS was only assumed. A plaintext server responds to a handshake with
 * garbage or closes the connection, and Redis does not respond at all; none of this means that the server is down.
 */
export function explainAssumedTlsFailure(subject: string, error: StackError): StackError {
  const ways = 'pass --sslmode prefer, or set "tls: false" for the member and omit --sslmode';
  const hint = `if TLS is off on the server, turn it on; to connect without it, ${ways}`;
  const { kind, cause } = error;
  if (kind === 'timeout') return new StackError('timeout.tls-handshake', `${error.message}; ${hint}`, { cause });
  if (!/wrong version number|packet length too long|before secure TLS/.test(errorMessageOf(cause))) return error;
  return new StackError('precondition.tls-handshake', `the TLS handshake with ${subject} failed; ${hint}`);
}

/** The error code used when sslmode requires TLS but the PostgreSQL server does not offer it. */
export const tlsNotOfferedCode = 'TLS_NOT_OFFERED';

/** Hints by Node's error code (Node manual, "X509 certificate error codes"); the first match wins. */
const tlsHints: readonly (readonly [nodeCodes: RegExp, errorCase: string, hint: string])[] = [
  [/^TLS_NOT_OFFERED$/, 'tls-not-offered', 'enable TLS on the server, or set sslmode to "prefer" for this member'],
  [/^ERR_TLS_CERT_ALTNAME/, 'tls-name-mismatch', 'use a host name from the certificate, or add this one to it'],
  [/^CERT_(HAS_EXPIRED|NOT_YET_VALID)$/, 'tls-expired', "renew the certificate, or correct this machine's clock"],
  [/^CERT_REVOKED$|CRL/, 'tls-revoked', 'replace the certificate, or give sslcrl a current list from each CA'],
  [
    /^ERR_SSL_.*(PROTOCOL_VERSION|UNSUPPORTED_PROTOCOL|NO_PROTOCOLS)/,
    'tls-version',
    'allow a TLS version that both sides have',
  ],
  [
    /^(UNABLE_TO_|CERT_|DEPTH_ZERO_|SELF_SIGNED_|ERROR_IN_CERT_|INVALID_(CA|PURPOSE)$|PATH_LENGTH_|UNSPECIFIED$)/,
    'tls-untrusted',
    'check that this is the right server, and set sslrootcert to the CA that signed its certificate',
  ],
];

/** Returns the error for a server that failed the checks that sslmode requires; null for any other error. */
export function toTlsVerificationError(subject: string, error: unknown): StackError | null {
  const nodeCode = systemErrorCodeOf(error);
  const match = tlsHints.find(([nodeCodes]) => nodeCodes.test(nodeCode));
  if (match === undefined) return null;

  const [, errorCase, hint] = match;
  // Drop the text after the semicolon, where Node suggests its own command-line flags.
  const reason = oneLine(errorMessageOf(error).split(';', 1)[0] ?? '');
  return new StackError(`precondition.${errorCase}`, `TLS verification of ${subject} failed: ${reason}; ${hint}`);
}

/** Returns an error's code. For an `AggregateError` (a host name with several addresses), uses the first error. */
export function systemErrorCodeOf(error: unknown): string {
  if (error instanceof AggregateError) return systemErrorCodeOf(error.errors[0]);
  return typeof error === 'object' && error !== null && 'code' in error ? String(error.code) : '';
}

export const errorMessageOf = (error: unknown): string => (error instanceof Error ? error.message : String(error));

const isTlsError = (error: unknown): boolean => /^ERR_(SSL|TLS)|CERT/.test(systemErrorCodeOf(error));
const oneLine = (text: string): string => text.replace(/\s+/g, ' ').trim().slice(0, 160);
