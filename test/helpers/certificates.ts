import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

/** Apple's `openssl` is LibreSSL, which would write the curve's explicit parameters. TLS requires its name. */
export const newKeyFlags =
  '-newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -pkeyopt ec_param_enc:named_curve -nodes'.split(' ');

/** Creates a CA and a server and client certificate for these hosts: `ca.pem`, `node.pem` and `node.key`. */
export const certificatesFor = (...hosts: readonly string[]) => createCertificates(hosts, false);

/** Also returns `crl`, a list from the CA that revokes the certificate. */
export const revokedCertificatesFor = (...hosts: readonly string[]) => createCertificates(hosts, true);

function createCertificates(hosts: readonly string[], isRevoked: boolean): Readonly<Record<string, string>> {
  const folder = mkdtempSync(join(tmpdir(), 'paws-top-certificates-'));
  const openssl = (...args: readonly string[]) => execFileSync('openssl', args, { cwd: folder, stdio: 'pipe' });
  const names = ['localhost', ...hosts].map((host) => `DNS:${host}`).join();
  try {
    // Python requires these certificate extensions (VERIFY_X509_STRICT).
    const authority = ['-subj', '/CN=authority', '-addext', 'keyUsage=critical,keyCertSign,cRLSign'];
    openssl('req', '-x509', ...newKeyFlags, '-days', '2', ...authority, '-keyout', 'ca.key', '-out', 'ca.pem');
    openssl('req', ...newKeyFlags, '-subj', '/CN=member', '-keyout', 'node.key', '-out', 'node.csr');
    const ids = 'subjectKeyIdentifier=hash\nauthorityKeyIdentifier=keyid\n';
    writeFileSync(join(folder, 'extensions'), `${ids}subjectAltName=${names},IP:127.0.0.1\n`);
    const by = ['-CA', 'ca.pem', '-CAkey', 'ca.key', '-CAcreateserial', '-extfile', 'extensions'];
    openssl('x509', '-req', '-in', 'node.csr', ...by, '-days', '2', '-out', 'node.pem');
    if (isRevoked) {
      writeFileSync(join(folder, 'index'), '');
      writeFileSync(join(folder, 'ca.conf'), '[ca]\ndefault_ca=own\n[own]\ndatabase=index\ndefault_md=sha256\n');
      const signer = ['ca', '-config', 'ca.conf', '-cert', 'ca.pem', '-keyfile', 'ca.key'];
      openssl(...signer, '-revoke', 'node.pem');
      openssl(...signer, '-gencrl', '-crldays', '2', '-out', 'crl');
    }
    return Object.fromEntries(
      ['ca.pem', 'node.pem', 'node.key', ...(isRevoked ? ['crl'] : [])].map((name) => [
        name,
        readFileSync(join(folder, name), 'utf8'),
      ]),
    );
  } finally {
    rmSync(folder, { recursive: true });
  }
}
