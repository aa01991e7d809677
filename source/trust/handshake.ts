/** Opens connections that carry no data, to look at a certificate before a command needs it. */

import { isIP } from 'node:net';
import { type ConnectionOptions, connect, type TLSSocket } from 'node:tls';
import { ignoreError } from '../base/debug.ts';
import { fallbackOnStackError } from '../base/errors.ts';
import { requireTrustedCertificate } from './certificates.ts';
import type { Server } from './own-addresses.ts';

const timeoutMs = 3_000;

/** Returns null if the handshake fails, which the real connection then reports. The caller closes the socket. */
export function tryHandshake({ host, port }: Server, options: ConnectionOptions): Promise<TLSSocket | null> {
  const socket = connect({ host, port, ...(isIP(host) === 0 && { servername: host }), ...options });
  const timer = setTimeout(() => socket.destroy(new Error('timed out')), timeoutMs);
  const handshake = new Promise<TLSSocket>((resolve, reject) => {
    socket.once('secureConnect', () => resolve(socket)).on('error', reject);
  });
  return handshake.catch(ignoreError('look at a certificate', null)).finally(() => clearTimeout(timer));
}

/** Puts a server's certificate through the check. A refusal is left for the real connection to report. */
export async function previewCertificate(server: Server, options: ConnectionOptions, mayAsk: boolean): Promise<void> {
  const socket = await tryHandshake(server, options);
  if (socket === null) return;
  await requireTrustedCertificate(socket, server, mayAsk).catch(fallbackOnStackError(null));
  socket.destroy();
}
