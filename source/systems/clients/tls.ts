import { isIP } from 'node:net';
import tls, {
  type ConnectionOptions,
  type PeerCertificate,
  type SecureContext,
  type SecureContextOptions,
  type TLSSocket,
} from 'node:tls';
import { omitNullish } from '../../base/fields.ts';
import { getSystemContext, readSystemCas } from '../../base/system-cas.ts';
import type { ClientCertificate, MemberAccess, TlsSetting } from '../../model/access.ts';
import type { Endpoint, SslPolicy } from '../../platform/platform.ts';
import { deferredCheckOptions, requireTrustedCertificate } from '../../trust/certificates.ts';
import { previewCertificate } from '../../trust/handshake.ts';
import { findTerminal } from '../../trust/terminal.ts';

/**
 * Options for every TLS connection to a member. Node aborts a handshake that fails verification before it sends any
 * application data, so a password never reaches a server that was rejected. Without `ssl.ca`, nothing is verified. With
 * it, the certificate chain is, and in `verify-full` mode also the host name. Await `checkMemberCertificate` before
 * the first write.
 */
export function memberTlsOptions(client: TlsSetting, { host, ssl, needsTrust }: Endpoint): ConnectionOptions {
  // `client` is a boolean, or the client certificate to present.
  const certificate = typeof client === 'object' ? client : null;
  const { serverName, omitsSni, minVersion, maxVersion, crl } = ssl?.libpq ?? {};
  const servername = serverName ?? host;
  // Server Name Indication does not allow IP addresses (RFC 6066, section 3).
  const sni = isIP(servername) === 0 && !omitsSni ? { servername } : {};

  const options = { ...keyPair(certificate), ...omitNullish({ minVersion, maxVersion, crl: crl?.slice() }) };
  // `needsTrust` defers the check to `checkMemberCertificate`.
  if (needsTrust && ssl?.ca === undefined) {
    const secureContext = certificate === null ? getSystemContext(process.env) : getSecureContext(systemCa, options);
    return { ...sni, secureContext, ...deferredCheckOptions };
  }
  if (ssl?.ca === undefined) return { ...sni, ...options, rejectUnauthorized: false };

  return {
    ...sni,
    secureContext: getSecureContext(ssl.ca, options),
    rejectUnauthorized: true,
    checkServerIdentity: (_, peer) =>
      ssl.mode === 'verify-full' ? checkHostNames(serverName ? [serverName] : ssl.hostNames, peer) : undefined,
  };
}

/** Resolves once data may be sent on a socket that has `memberTlsOptions`. @throws StackError if it may not */
export async function checkMemberCertificate(socket: TLSSocket, endpoint: Endpoint): Promise<void> {
  if (endpoint.needsTrust) await requireTrustedCertificate(socket, endpoint);
}

/** Checks the certificate on a separate, empty connection, so that no timeout runs while the user is asked about it. */
export async function previewMemberCertificate(
  { endpoint, tls: client }: MemberAccess,
  mayAsk: boolean,
): Promise<void> {
  if (!endpoint?.needsTrust || findTerminal(process.env) === null) return;
  await previewCertificate(endpoint, memberTlsOptions(client, endpoint), mayAsk);
}

const systemCa = ['system'];

const keyPair = (certificate: ClientCertificate | null) =>
  certificate === null ? {} : { cert: certificate.cert, key: certificate.key };

/** Caches TLS contexts, because Patroni closes each connection and a CA bundle is too slow to parse on every poll. */
const contexts = new WeakMap<object, Map<string, SecureContext>>();

function getSecureContext(ca: NonNullable<SslPolicy['ca']>, options: SecureContextOptions): SecureContext {
  const contextsByOptions = contexts.get(ca) ?? new Map<string, SecureContext>();
  const key = JSON.stringify(options);
  // An empty list trusts no CA. An intermediate CA is trusted like a root, as in etcd.
  const context =
    contextsByOptions.get(key) ??
    tls.createSecureContext({ ca: ca.flatMap(expandCa), allowPartialTrustChain: true, ...options });

  contextsByOptions.set(key, context);
  contexts.set(ca, contextsByOptions);
  return context;
}

/** Expands `system` to the system's CAs. */
export const expandCa = (ca: string): readonly string[] => (ca === 'system' ? readSystemCas(process.env) : [ca]);

function checkHostNames(names: readonly string[], peer: PeerCertificate): Error | undefined {
  // libpq also matches an IP address against the Common Name if the certificate lists no IP (manual, "SSL Support").
  const isCommonName = (name: string) =>
    isIP(name) !== 0 && peer.subject?.CN === name && !peer.subjectaltname?.includes('IP Address:');
  if (names.some((name) => isCommonName(name) || tls.checkServerIdentity(name, peer) === undefined)) return undefined;

  const message = `certificate is for ${peer.subjectaltname ?? peer.subject?.CN}, not for ${names.join(', ')}`;
  return Object.assign(new Error(message), { code: 'ERR_TLS_CERT_ALTNAME_INVALID' });
}
