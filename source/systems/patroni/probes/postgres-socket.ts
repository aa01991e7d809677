import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';
import { requiresTls } from '../../../base/ssl-modes.ts';
import type { Endpoint, TlsSetting } from '../../../engine/types.ts';
import { tlsNotOfferedCode } from '../../kit/failures.ts';
import { tlsOptions } from '../../kit/tls.ts';

/** The SSLRequest message (PostgreSQL manual, "Message Formats"). The server replies with one byte, S or N. */
const sslRequest = Buffer.from([0, 0, 0, 8, 4, 210, 22, 47]);

/**
 * Connects to Postgres or a pooler, using TLS if the server offers it and failing if sslmode requires it but it is not
 * offered. `onSocket` receives each new socket. `tls` is false (plaintext), true (try TLS) or a client certificate.
 */
export async function openPostgresSocket(
  endpoint: Endpoint,
  tls: TlsSetting,
  onSocket: (socket: Socket) => void,
): Promise<Socket> {
  const { host, port, ssl } = endpoint;
  const socket = connect({ host, port, noDelay: true });
  onSocket(socket);
  await once(socket, 'connect');
  if (!tls) return socket;
  socket.write(sslRequest);
  const answer = await firstByte(socket);
  if (answer === 'N' && requiresTls(ssl?.mode)) {
    const error = new Error(`the server does not offer TLS, which sslmode ${ssl?.mode} requires`);
    throw Object.assign(error, { code: tlsNotOfferedCode });
  }
  if (answer === 'N') return socket;
  if (answer !== 'S') throw new Error('not the PostgreSQL protocol');
  const secured = connectTls({ socket, ...tlsOptions(tls, endpoint) });
  onSocket(secured);
  await once(secured, 'secureConnect');
  return secured;
}

function firstByte(socket: Socket): Promise<string> {
  return new Promise((resolve, reject) => {
    // The server sends nothing more until the client continues.
    socket.once('data', (chunk: Buffer) => resolve(chunk.subarray(0, 1).toString('latin1')));
    socket.once('error', reject);
    socket.once('close', () => reject(new Error('Connection terminated unexpectedly')));
  });
}
