import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { newKeyFlags } from '../../helpers/certificates.ts';

export type Issued = { readonly pem: string; readonly key: string };

export const dayMs = 86_400_000;

const configuration = `[ca]
default_ca=test
[test]
database=index
serial=serial
new_certs_dir=.
default_md=sha256
policy=names
[names]
commonName=supplied
[authority]
basicConstraints=critical,CA:true
`;

/** Issues a certificate that is valid between two days, counted from now. Without `issuer` it is a self-signed CA. */
export function issueCertificate(name: string, [from, until]: readonly [number, number], issuer?: Issued): Issued {
  const folder = mkdtempSync(join(tmpdir(), 'paws-top-certificates-'));
  const openssl = (...args: readonly string[]) => execFileSync('openssl', args, { cwd: folder, stdio: 'pipe' });
  const toDate = (days: number) => new Date(Date.now() + days * dayMs).toISOString().replace(/[-:T]|\.\d+/g, '');
  const files = { index: '', serial: '01\n', conf: configuration, 'ca.pem': issuer?.pem, 'ca.key': issuer?.key };
  try {
    for (const [file, text = ''] of Object.entries(files)) writeFileSync(join(folder, file), text);
    const key = [...newKeyFlags, '-keyout', 'key'];
    openssl('req', ...key, '-subj', `/CN=${name}`, '-out', 'request');
    const signer = issuer
      ? ['-cert', 'ca.pem', '-keyfile', 'ca.key']
      : ['-selfsign', '-keyfile', 'key', '-extensions', 'authority'];
    const dates = ['-startdate', toDate(from), '-enddate', toDate(until)];
    openssl('ca', '-batch', '-notext', '-config', 'conf', ...signer, ...dates, '-in', 'request', '-out', 'pem');
    return { pem: readFileSync(join(folder, 'pem'), 'utf8'), key: readFileSync(join(folder, 'key'), 'utf8') };
  } finally {
    rmSync(folder, { recursive: true });
  }
}
