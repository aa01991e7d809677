import { once } from 'node:events';
import { type AddressInfo, createServer, type Server, type Socket } from 'node:net';
import { isOwnConnection, trackOwnConnections } from './own-connections.ts';

export type PrivateListener = { readonly server: Server; readonly port: number };

const browserPorts = new Set<number>();

/** Lets the same user's other programs connect to this listener. Only for linked web pages, never for a member. */
export function allowBrowserConnections(port: number): void {
  browserPorts.add(port);
}

/**
 * Listens on 127.0.0.1 and accepts connections only from this process. Any local user can reach such a port, and the
 * service behind it may trust loopback clients (`trust` in pg_hba.conf, Redis' protected mode), so other connections
 * are closed unread. `onConnection` receives a paused socket. The listener does not keep the process alive.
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
