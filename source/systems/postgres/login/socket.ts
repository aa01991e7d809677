import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';
import { isSocketDirectory } from '../../../base/members.ts';
import { requiresTls } from '../../../base/ssl-modes.ts';
import { unsupportedOptionError } from '../../../config/libpq-options.ts';
import type { TlsSetting } from '../../../model/access.ts';
import type { Endpoint } from '../../../platform/platform.ts';
import { tlsNotOfferedCode } from '../../clients/failures.ts';
import { reportHandshake } from '../../clients/handshakes.ts';
import { memberTlsOptions } from '../../clients/tls.ts';

/** The SSLRequest message (PostgreSQL manual, "Message Formats"). The server replies with one byte, S or N. */
const sslRequest = Buffer.from([0, 0, 0, 8, 4, 210, 22, 47]);

/**
 * Connects to Postgres or a pooler, with TLS if the server offers it. Fails if sslmode requires TLS and the server has
 * none. `onSocket` receives each new socket. `tls` is false (plaintext), true (try TLS) or a client certificate.
 */
export async function openPostgresSocket(
  endpoint: Endpoint,
  tls: TlsSetting,
  onSocket: (socket: Socket) => void,
): Promise<Socket> {
  const { host, port, ssl } = endpoint;
  const isLocal = isSocketDirectory(host);
  if (isLocal && ssl?.libpq?.requiresPeer)
    throw unsupportedOptionError('requirepeer', 'use a socket in a directory that only the server can write to');

  // A leading @ stands for Linux's abstract namespace, whose names begin with a NUL byte.
  const path = `${host.replace(/^@/, '\0')}/.s.PGSQL.${port}`;
  const socket = isLocal ? connect(path) : connect({ host, port, noDelay: true });
  onSocket(socket);
  await once(socket, 'connect');
  // libpq ignores sslmode on a Unix socket.
  if (!tls || isLocal) return socket;

  // With sslnegotiation=direct, TLS begins without the request, as if the server had agreed. ALPN confirms the
  // protocol.
  const isDirect = ssl?.libpq?.isDirect === true;
  if (!isDirect) socket.write(sslRequest);
  const answer = isDirect ? 'S' : await firstByte(socket);
  if (answer === 'N' && requiresTls(ssl?.mode)) {
    const error = new Error(`the server does not offer TLS, which sslmode ${ssl?.mode} requires`);
    throw Object.assign(error, { code: tlsNotOfferedCode });
  }
  if (answer === 'N') return socket;
  if (answer !== 'S') throw new Error('not the PostgreSQL protocol');

  const secured = connectTls({
    socket,
    ...memberTlsOptions(tls, endpoint),
    ...(isDirect && { ALPNProtocols: ['postgresql'] }),
  });
  onSocket(secured);
  await once(secured, 'secureConnect');
  reportHandshake(endpoint, secured);
  if (isDirect && secured.alpnProtocol !== 'postgresql') throw new Error('not the PostgreSQL protocol');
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
