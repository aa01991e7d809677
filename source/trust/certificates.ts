/**
 * Checks a server's certificate, and lets the user accept one that cannot be verified. The check runs on each
 * connection, between its handshake and its first byte of data. Such a connection must not resume a TLS session,
 * because it would then get no certificate.
 */
import { once } from 'node:events';
import type { ClientRequest } from 'node:http';
import process from 'node:process';
import { checkServerIdentity, type TLSSocket } from 'node:tls';
import { StackError } from '../base/errors.ts';
import { ask, formatAllowCommand, previewConsent, type Question, remember, seekConsent, toAnswer } from './consent.ts';
import { formatServer, type Server } from './own-addresses.ts';
import { showControls } from './terminal.ts';

/** Node's codes (manual, "X509 certificate error codes"). */
const problemsByCode: Readonly<Record<string, string>> = {
  DEPTH_ZERO_SELF_SIGNED_CERT: 'it is self-signed',
  SELF_SIGNED_CERT_IN_CHAIN: 'its CA is unknown',
  UNABLE_TO_GET_ISSUER_CERT_LOCALLY: 'its CA is unknown',
  UNABLE_TO_VERIFY_LEAF_SIGNATURE: 'its CA is unknown',
  CERT_HAS_EXPIRED: 'it has expired',
  CERT_NOT_YET_VALID: 'it is not valid yet',
};

/** Leaves the verdict on the handshake to `requireTrustedCertificate`. */
export const deferredCheckOptions = { rejectUnauthorized: false, checkServerIdentity: () => undefined } as const;

/** `problem` is null if a trusted CA vouches for the certificate, and for this host. */
type CertificateQuestion = Question & { readonly problem: string | null };

/** The handshake must be complete. @throws StackError if the socket has closed */
export function describeCertificate(socket: TLSSocket, server: Server): CertificateQuestion {
  const name = formatServer(server);
  const peer = socket.getPeerCertificate();
  if (peer?.fingerprint256 === undefined) throw new StackError('closed', `${name} closed the connection unexpectedly`);

  const code = String(socket.authorizationError);
  const nameProblem = checkServerIdentity(server.host, peer) === undefined ? null : 'it is for another host';
  const problem = socket.authorized ? nameProblem : (problemsByCode[code] ?? code);
  const facts = [
    `issued to  ${peer.subjectaltname ?? peer.subject?.CN}`,
    `issued by  ${peer.issuer?.CN ?? peer.issuer?.O}`,
    `expires    ${peer.valid_to}`,
    `SHA-256    ${peer.fingerprint256}`,
  ];
  return {
    kind: 'certificate',
    name,
    problem,
    digests: [peer.fingerprint256],
    summary: [`SHA-256 ${peer.fingerprint256}`],
    details: [
      `The certificate of ${name} ${problem === null ? 'is valid' : `cannot be verified: ${problem}`}.`,
      ...facts.map((line) => `  ${line}`),
      'If this is not your server, it would receive your login.',
    ],
  };
}

/** The certificates that were refused since the last `askAboutRefusedCertificates`, by server. */
const refused = new Map<string, CertificateQuestion>();
/** The servers whose last connection was verified. */
const verifiedServers = new Set<string>();
/** The sockets that have passed the check, which a further request on the same connection need not repeat. */
const checkedSockets = new WeakSet<TLSSocket>();
/** The servers to which this process has connected before. Only the first connection may ask the user. */
const checkedServers = new Set<string>();

/** Whether the last connection to this server was verified, by a CA or by the user. */
export const isServerVerified = (server: Server): boolean => verifiedServers.has(formatServer(server));

/**
 * Resolves once data may be sent. With `mayAsk`, a process's first connection to the server can ask the user.
 * @throws StackError `precondition` if the certificate is refused; or the error of the handshake
 */
export async function requireTrustedCertificate(socket: TLSSocket, server: Server, mayAsk = false): Promise<void> {
  if (checkedSockets.has(socket)) return;
  if (!socket.authorized && !socket.authorizationError) await once(socket, 'secureConnect');
  const question = describeCertificate(socket, server);
  const { name, problem, digests } = question;
  const isFirst = !checkedServers.has(name);
  checkedServers.add(name);

  const isAllowed = problem === null || (await seekConsent({ question, digests, mayAsk: mayAsk && isFirst }));
  if (!isAllowed) {
    verifiedServers.delete(name);
    refused.set(name, question);
    const failure = `the certificate of ${name} cannot be verified: ${problem}`;
    const flags = 'give its CA with --sslrootcert, skip the check with --sslmode require';
    const hint = `${flags}, or accept it with: ${formatAllowCommand(question)}`;
    throw new StackError('precondition.tls-not-accepted', showControls(`${failure}; ${hint}`));
  }
  verifiedServers.add(name);
  checkedSockets.add(socket);
}

/** Resolves once the request's own socket has passed the check. Node sends no header before the first write. */
export function requireTrustedSocket(request: ClientRequest, server: Server, mayAsk = false): Promise<void> {
  return new Promise((resolve) => {
    request.once('socket', (socket: TLSSocket) => resolve(requireTrustedCertificate(socket, server, mayAsk)));
  });
}

/** Each server and fingerprint that `askAboutRefusedCertificates` has handled, so that it asks about none twice. */
const askedAlready = new Set<string>();

/** Asks once for all servers that share a certificate. Returns whether the user has accepted any. */
export async function askAboutRefusedCertificates(env: NodeJS.ProcessEnv = process.env): Promise<boolean> {
  const toAsk: CertificateQuestion[] = [];
  for (const question of [...refused.values()]) {
    // A server behind a balancer may alternate between certificates.
    const key = `${question.name} ${question.digests}`;
    const decision = await previewConsent({ question, digests: question.digests, mayAsk: !askedAlready.has(key) }, env);
    askedAlready.add(key);
    if (decision === 'ask') toAsk.push(question);
  }
  refused.clear();

  let hasAccepted = false;
  for (const [first, ...others] of Map.groupBy(toAsk, ({ digests }) => digests.join()).values()) {
    if (first === undefined) continue;
    const sharers = others.map(({ name, problem }) => `${name} has the same certificate: ${problem}.`);
    const isAllowed = await ask({ ...first, details: [...first.details, ...sharers] }, env);
    if (isAllowed === null) break;

    for (const question of [first, ...others]) await remember(toAnswer(question, isAllowed), env);
    hasAccepted ||= isAllowed;
  }
  return hasAccepted;
}
