import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';
import { requiresTls } from '../../../base/ssl-modes.ts';
import type { Endpoint, Tls } from '../../../engine/types.ts';
import { tlsNotOffered } from '../../kit/failures.ts';
import { tlsOptions } from '../../kit/tls.ts';

/** SSLRequest (PostgreSQL manual, "Message Formats"): answered by one byte, S or N. */
const sslRequest = Buffer.from([0, 0, 0, 8, 4, 210, 22, 47]);

/**
 * A connection to a Postgres, or a pooler, with TLS where the server offers it; it must if the endpoint's sslmode requires TLS.
 * `hold` is given each socket as it is made. `tls`: false: without; true: as it likes; or with this certificate.
 */
export async function openSocket(endpoint: Endpoint, tls: Tls, hold: (socket: Socket) => void): Promise<Socket> {
  const { host, port, ssl } = endpoint;
  const socket = connect({ host, port, noDelay: true });
  hold(socket);
  await once(socket, 'connect');
  if (!tls) return socket;
  socket.write(sslRequest);
  const answer = await firstByte(socket);
  if (answer === 'N' && requiresTls(ssl?.mode)) {
    throw Object.assign(new Error(`the server does not offer TLS, which sslmode ${ssl?.mode} requires`), {
      code: tlsNotOffered,
    });
  }
  if (answer === 'N') return socket;
  if (answer !== 'S') throw new Error('an answer that is not of PostgreSQL');
  const secured = connectTls({ socket, ...tlsOptions(tls, endpoint) });
  hold(secured);
  await once(secured, 'secureConnect');
  return secured;
}

function firstByte(socket: Socket): Promise<string> {
  return new Promise((resolve, reject) => {
    // Nothing more comes until we go on.
    socket.once('data', (chunk: Buffer) => resolve(chunk.subarray(0, 1).toString('latin1')));
    socket.once('error', reject);
    socket.once('close', () => reject(new Error('Connection terminated unexpectedly')));
  });
}
