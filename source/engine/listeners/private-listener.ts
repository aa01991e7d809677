import { once } from 'node:events';
import { type AddressInfo, createServer, type Server, type Socket } from 'node:net';
import { isOwnConnection, trackOwnConnections } from './own-connections.ts';

export type PrivateListener = { readonly server: Server; readonly port: number };

const browserPorts = new Set<number>();

/** Also opens this listener to the user's other programs. Only for web pages that we link to, never for a member. */
export function allowBrowser(port: number): void {
  browserPorts.add(port);
}

/**
 * Listens on 127.0.0.1 for connections of this process only. Every local user can connect to such a port, and what lies behind
 * it may trust its own loopback (`trust` in pg_hba.conf, Redis' protected mode), so all others are closed unread.
 * `onConnection` receives a paused socket. The listener does not keep the process alive.
 */
export async function listenPrivately(onConnection: (socket: Socket) => void): Promise<PrivateListener> {
  trackOwnConnections();
  const server = createServer({ pauseOnConnect: true, noDelay: true }, async (socket) => {
    socket.on('error', () => socket.destroy());
    const isAllowed =
      (await isOwnConnection(socket)) ||
      (browserPorts.has(port) && (await (await import('./same-user.ts')).isSameUser(socket)));
    if (isAllowed && server.listening && !socket.destroyed) onConnection(socket);
    else socket.destroy();
  });
  await once(server.listen(0, '127.0.0.1').unref(), 'listening');
  const { port } = server.address() as AddressInfo;
  server.on('close', () => browserPorts.delete(port));
  return { server, port };
}
