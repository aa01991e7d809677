/**
 * Carries a SCRAM login (RFC 5802) from a client without TLS to a server with it. Both proofs cover the channel binding,
 * which differs between the two sides, so the relay checks each proof and signs it again. It knows only the password
 * of its own address, and a client must still prove that it has that password too.
 */
import { createHash, createHmac, pbkdf2Sync, randomBytes, timingSafeEqual } from 'node:crypto';
import { malformedMessageError } from '../../contract/relay/messages.ts';

export const bindingMechanism = 'SCRAM-SHA-256-PLUS';
/** The same limit as node-postgres's, so that a server cannot block the process. */
const maxIterations = 100_000;
const keyBytes = 32;

/** The login of the relay's own address. `requiresBinding` stands for `channel_binding=require`. */
export type ScramAccount = {
  readonly user: string | null;
  readonly password: string | null;
  readonly requiresBinding: boolean;
};

/** The object identifiers of the RSA and ECDSA signatures with a hash that is longer than SHA-256. */
const hashesBySignature = [
  ['2a864886f70d01010c', 'sha384'],
  ['2a864886f70d01010d', 'sha512'],
  ['2a8648ce3d040303', 'sha384'],
  ['2a8648ce3d040304', 'sha512'],
] as const;

/** tls-server-end-point (RFC 5929) hashes the certificate with its signature's hash, and at least with SHA-256. */
function hashCertificate(certificate: Buffer): Buffer {
  const hash = hashesBySignature.find(([id]) => certificate.includes(id, 0, 'hex'))?.[1] ?? 'sha256';
  return createHash(hash).update(certificate).digest();
}

const sign = (key: Buffer, text: string): Buffer => createHmac('sha256', key).update(text, 'latin1').digest();

function deriveKey(password: string, serverFirst: string): Buffer {
  const [, salt = '', count] = /,s=([^,]+),i=(\d+)/.exec(serverFirst) ?? [];
  const iterations = Number(count);
  if (!(iterations >= 1 && iterations <= maxIterations)) throw malformedMessageError('invalid SCRAM challenge');
  return pbkdf2Sync(password.normalize('NFKC'), Buffer.from(salt, 'base64'), iterations, keyBytes, 'sha256');
}

/** Returns the last message of each side. `start` is both first messages, and `reply` the client's without its proof. */
function computeFinalMessages(key: Buffer, start: string, reply: string) {
  const transcript = `${start},${reply}`;
  const clientKey = sign(key, 'Client Key');
  const signature = sign(createHash('sha256').update(clientKey).digest(), transcript);
  const proof = Buffer.from(clientKey.map((byte, index) => byte ^ (signature[index] ?? 0)));
  return {
    client: `${reply},p=${proof.toString('base64')}`,
    server: `v=${sign(sign(key, 'Server Key'), transcript).toString('base64')}`,
  };
}

const isSame = (left: string, right: string): boolean =>
  left.length === right.length && timingSafeEqual(Buffer.from(left, 'latin1'), Buffer.from(right, 'latin1'));

export type ScramBridge = ReturnType<typeof startScramBridge>;

/**
 * Starts to translate one login, which it binds to the server's certificate. SCRAM has four messages: client-first,
 * server-first, client-final and server-final. Only server-first passes through unchanged.
 */
export function startScramBridge(password: string, clientFirst: string, certificate: Buffer) {
  const header = 'p=tls-server-end-point,,';
  const binding = Buffer.concat([Buffer.from(header), hashCertificate(certificate)]);
  // Drop the client's own header, such as `y,,`. The proofs cover only the rest of this message.
  const bareFirst = clientFirst.split(',').slice(2).join();
  let serverFinal: { readonly expected: string; readonly forClient: string } | null = null;

  return {
    clientFirst: header + bareFirst,
    /** Checks the client's proof. Returns the message for the server, with the binding (`c=`) and a new proof. */
    translateClientFinal(serverFirst: string, message: string): string {
      const key = deriveKey(password, serverFirst);
      const start = `${bareFirst},${serverFirst}`;
      const reply = message.slice(0, message.lastIndexOf(',p='));
      const boundReply = reply.replace(/^c=[^,]*/, `c=${binding.toString('base64')}`);
      const clientSide = computeFinalMessages(key, start, reply);
      // A wrong proof stays wrong, so that the server refuses and logs it as usual.
      if (!isSame(message, clientSide.client)) return `${boundReply},p=${randomBytes(keyBytes).toString('base64')}`;

      const serverSide = computeFinalMessages(key, start, boundReply);
      serverFinal = { expected: serverSide.server, forClient: clientSide.server };
      return serverSide.client;
    },
    /** Returns the message for the client, or null unless the server has proved that it knows the password. */
    translateServerFinal: (message: string): string | null =>
      serverFinal !== null && isSame(message, serverFinal.expected) ? serverFinal.forClient : null,
  };
}
