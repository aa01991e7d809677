import type { X509Certificate } from 'node:crypto';
import { isVerifying } from '../../base/ssl-modes.ts';
import { isTunnel } from '../../base/topology.ts';
import type { Access } from '../../engine/types.ts';
import type { MemberConfig, ReadFile } from './config.ts';
import type { Finding, ServerFiles } from './finding.ts';
import { parseCertificates } from './ssl-policy.ts';

/** The ports at which a member's configuration turns TLS on, each with the CAs that verify it where there are any. */
export type Servers = Readonly<Partial<Record<'own' | 'postgres', { readonly ca: readonly string[] | undefined }>>>;

export async function readServers(
  { own, postgres }: Readonly<Partial<Record<'own' | 'postgres', ServerFiles | null>>>,
  read: ReadFile,
): Promise<Servers> {
  return {
    ...(own ? { own: { ca: await readServerCa(own, read) } } : {}),
    ...(postgres ? { postgres: { ca: await readServerCa(postgres, read) } } : {}),
  };
}

/** While a member's files cannot be read, a CA that its command or environment names leaves no server trusted. */
export async function unreadServers(find: Finding, config: MemberConfig): Promise<Servers> {
  const { own, postgres } = (await find.serverFiles?.(config, async () => null)) ?? {};
  const trust = ({ clientCa, serverCa }: ServerFiles) => ({ ca: (serverCa ?? clientCa) === null ? undefined : [] });
  return { ...(own ? { own: trust(own) } : {}), ...(postgres ? { postgres: trust(postgres) } : {}) };
}

/** For a member on another machine whose files could not be read: they may name a CA, so no password crosses the network yet. */
export function withoutExposedPasswords(access: Access): Access {
  function protect<Port extends Pick<Access, 'endpoint' | 'credentials'>>(port: Port): Port {
    if (port.endpoint === null || isTunnel(port.endpoint.via)) return port;
    const { mode, ca } = port.endpoint.ssl ?? {};
    // The files cannot change a mode that verifies, nor one with which the user has turned verification off.
    const isDecided = isVerifying(mode) || (mode !== undefined && mode !== 'require' && ca === undefined);
    return isDecided ? port : { ...port, credentials: { ...port.credentials, password: null } };
  }
  return { ...protect(access), postgres: access.postgres && protect(access.postgres) };
}

/**
 * The CAs in a member's own configuration that verify it; undefined: there is none.
 *
 * A server's CA setting (`ssl_ca_file`, `tls-ca-cert-file`, `trusted-ca-file`) says who signs its clients' certificates,
 * which need not be who signed its own. So that CA counts only if it issued the certificate in the member's own files.
 * These come through the engine: whoever answers at the member's port has no say in whether it is verified.
 */
async function readServerCa(files: ServerFiles, read: ReadFile): Promise<readonly string[] | undefined> {
  const certificatesIn = async (path: string | null | undefined) =>
    path?.startsWith('/') ? parseCertificates((await read(path)) ?? '') : [];
  const declared = await certificatesIn(files.serverCa);
  if (declared.length > 0) return declared.map(String);
  const authorities = await certificatesIn(files.clientCa);
  if (authorities.length === 0) return undefined;
  const [own, ...intermediates] = await certificatesIn(files.cert);
  // Node calls the extended key usage `keyUsage`. OpenSSL rejects a server whose list lacks serverAuth.
  if (own === undefined || own.keyUsage?.includes('1.3.6.1.5.5.7.3.1') === false) return undefined;
  return chainsTo(authorities, own, intermediates) ? authorities.map(String) : undefined;
}

function chainsTo(
  authorities: readonly X509Certificate[],
  certificate: X509Certificate,
  intermediates: readonly X509Certificate[],
): boolean {
  const isIssuer = (issuer: X509Certificate) => certificate.checkIssued(issuer) && certificate.verify(issuer.publicKey);
  if (authorities.some((ca) => ca.raw.equals(certificate.raw) || isIssuer(ca))) return true;
  const next = intermediates.find(isIssuer);
  const rest = intermediates.filter((one) => one !== next);
  return next !== undefined && chainsTo(authorities, next, rest);
}
