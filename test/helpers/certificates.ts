import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

/** Creates a CA and a server and client certificate for these hosts: `ca.pem`, `node.pem` and `node.key`. */
export function certificatesFor(...hosts: readonly string[]): Readonly<Record<string, string>> {
  const folder = mkdtempSync(join(tmpdir(), 'paws-top-certificates-'));
  const openssl = (...args: readonly string[]) => execFileSync('openssl', args, { cwd: folder, stdio: 'pipe' });
  const key = ['-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:prime256v1', '-nodes'];
  const names = ['localhost', ...hosts].map((host) => `DNS:${host}`).join();
  try {
    // Python requires these certificate extensions (VERIFY_X509_STRICT).
    const authority = ['-subj', '/CN=authority', '-addext', 'keyUsage=critical,keyCertSign,cRLSign'];
    openssl('req', '-x509', ...key, '-days', '2', ...authority, '-keyout', 'ca.key', '-out', 'ca.pem');
    openssl('req', ...key, '-subj', '/CN=member', '-keyout', 'node.key', '-out', 'node.csr');
    const ids = 'subjectKeyIdentifier=hash\nauthorityKeyIdentifier=keyid\n';
    writeFileSync(join(folder, 'extensions'), `${ids}subjectAltName=${names},IP:127.0.0.1\n`);
    const by = ['-CA', 'ca.pem', '-CAkey', 'ca.key', '-CAcreateserial', '-extfile', 'extensions'];
    openssl('x509', '-req', '-in', 'node.csr', ...by, '-days', '2', '-out', 'node.pem');
    return Object.fromEntries(
      ['ca.pem', 'node.pem', 'node.key'].map((name) => [name, readFileSync(join(folder, name), 'utf8')]),
    );
  } finally {
    rmSync(folder, { recursive: true });
  }
}
