/** Finds in a member's own files the CAs that verify it, and protects its passwords while those files cannot be read. */
import type { X509Certificate } from 'node:crypto';
import { verifiesCertificate } from '../../base/ssl-modes.ts';
import { isTunnel } from '../../base/topology.ts';
import type { MemberAccess } from '../../model/access.ts';
import type {
  DiscoveryRules,
  MemberConfig,
  ReadContainerFile,
  ServerTlsFiles,
  ServerTrust,
} from './discovery-types.ts';
import { parseCertificates } from './ssl-policy.ts';

/** Reads the CAs of each port that uses TLS: the member's `own` port, and that of the PostgreSQL that it manages. */
export async function readServerTrust(
  { own, postgres }: Readonly<Partial<Record<'own' | 'postgres', ServerTlsFiles | null>>>,
  read: ReadContainerFile,
): Promise<ServerTrust> {
  return {
    ...(own ? { own: { ca: await readServerCa(own, read) } } : {}),
    ...(postgres ? { postgres: { ca: await readServerCa(postgres, read) } } : {}),
  };
}

/** Fallback while a member's files are unreadable: if its command or environment names a CA, no server is trusted. */
export async function fallbackServerTrust(rules: DiscoveryRules, config: MemberConfig): Promise<ServerTrust> {
  const { own, postgres } = (await rules.serverFiles?.(config, async () => null)) ?? {};
  // An undefined `ca` means that the certificate is not verified. An empty list rejects every certificate.
  const trust = ({ clientCa, serverCa }: ServerTlsFiles) => ({ ca: (serverCa ?? clientCa) === null ? undefined : [] });
  return { ...(own ? { own: trust(own) } : {}), ...(postgres ? { postgres: trust(postgres) } : {}) };
}

/** Withholds passwords from a remote member while its files, which may name a CA to verify it, are unreadable. */
export function withholdPasswordsIfUnverified(access: MemberAccess): MemberAccess {
  function protect<Port extends Pick<MemberAccess, 'endpoint' | 'credentials'>>(port: Port): Port {
    if (port.endpoint === null || isTunnel(port.endpoint.via)) return port;
    const { mode, ca } = port.endpoint.ssl ?? {};
    // The files do not matter if the sslmode already verifies the server, or if verification is off (a mode weaker than
    // `require`, without a CA). They do matter for `require`, which becomes `verify-ca` once a CA is known.
    const isDecided = verifiesCertificate(mode) || (mode !== undefined && mode !== 'require' && ca === undefined);
    return isDecided ? port : { ...port, credentials: { ...port.credentials, password: null, isWithheld: true } };
  }
  return { ...protect(access), postgres: access.postgres && protect(access.postgres) };
}

const serverAuthOid = '1.3.6.1.5.5.7.3.1';

/**
 * Returns the CAs in a member's own configuration that verify its certificate; undefined if there are none.
 *
 * A server's CA setting (`ssl_ca_file`, `tls-ca-cert-file`, `trusted-ca-file`) names the issuer of client certificates,
 * which need not have issued the server's certificate. That CA is therefore used only if it did. Both files are read
 * through the engine, so an impostor on the member's port cannot turn verification off.
 */
async function readServerCa(files: ServerTlsFiles, read: ReadContainerFile): Promise<readonly string[] | undefined> {
  const readCertificates = async (path: string | null | undefined) =>
    path?.startsWith('/') ? parseCertificates((await read(path)) ?? '') : [];
  const declared = await readCertificates(files.serverCa);
  if (declared.length > 0) return declared.map(String);

  const authorities = await readCertificates(files.clientCa);
  if (authorities.length === 0) return undefined;

  const [leaf, ...intermediates] = await readCertificates(files.cert);
  // Node calls the extended key usage `keyUsage`. OpenSSL rejects a server whose list lacks serverAuth.
  if (leaf === undefined || leaf.keyUsage?.includes(serverAuthOid) === false) return undefined;
  return chainsTo(authorities, leaf, intermediates) ? authorities.map(String) : undefined;
}

function chainsTo(
  authorities: readonly X509Certificate[],
  certificate: X509Certificate,
  intermediates: readonly X509Certificate[],
): boolean {
  const isIssuer = (issuer: X509Certificate) => certificate.checkIssued(issuer) && certificate.verify(issuer.publicKey);
  if (authorities.some((ca) => ca.raw.equals(certificate.raw) || isIssuer(ca))) return true;
  const next = intermediates.find(isIssuer);
  const rest = intermediates.filter((other) => other !== next);
  return next !== undefined && chainsTo(authorities, next, rest);
}
