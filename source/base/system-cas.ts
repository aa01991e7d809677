/** The CAs that this machine trusts. */
import { readdirSync, readFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import tls, { type SecureContext } from 'node:tls';
import { logIgnoredError } from './debug.ts';

type Env = Readonly<Record<string, string | undefined>>;

/** Where Linux distributions keep their bundle (Go, crypto/x509/root_linux.go). */
const systemBundles = ['/etc/ssl/certs/ca-certificates.crt', '/etc/pki/tls/certs/ca-bundle.crt', '/etc/ssl/cert.pem'];

/** Like Go and OpenSSL, ignores a file or a folder that cannot be read. */
function readOr<T>(fallback: T, read: () => T): T {
  try {
    return read();
  } catch (error) {
    logIgnoredError("read the system's certificates", error);
    return fallback;
  }
}

/** Returns the trusted certificates as PEM texts, from the system's files, the variables that override them, and Node.js. */
export function readSystemCas(env: Env): string[] {
  const { SSL_CERT_FILE: file, SSL_CERT_DIR: folders = '', NODE_EXTRA_CA_CERTS: extraFile } = env;
  const listFiles = (folder: string) => readOr([], () => readdirSync(folder)).map((name) => join(folder, name));
  const paths = [...(file ? [file] : systemBundles), ...folders.split(delimiter).filter(Boolean).flatMap(listFiles)];
  if (extraFile) paths.push(extraFile);
  const texts = paths.map((path) => readOr('', () => readFileSync(path, 'utf8')));
  // `system` includes the keychain of macOS.
  const nodeCas = [...tls.getCACertificates(), ...tls.getCACertificates('system')];

  // The sources overlap, and parsing a certificate is slow.
  const pems = [...texts, ...nodeCas].flatMap(
    (text) => text.match(/-----BEGIN [A-Z ]*CERTIFICATE[^.]+?END[A-Z ]+-----/g) ?? [],
  );
  return [...new Map(pems.map((pem) => [pem.replace(/\s/g, ''), pem])).values()];
}

const contexts = new Map<string, SecureContext>();

/** Returns a cached context that trusts the system's CAs, and `otherCa` too. */
export function getSystemContext(env: Env, otherCa: string | null = null): SecureContext {
  const key = JSON.stringify([env.SSL_CERT_FILE, env.SSL_CERT_DIR, otherCa]);
  // An intermediate CA is trusted like a root, as it is for the members.
  const context =
    contexts.get(key) ??
    tls.createSecureContext({
      ca: [...readSystemCas(env), ...(otherCa ? [otherCa] : [])],
      allowPartialTrustChain: true,
    });
  contexts.set(key, context);
  return context;
}
