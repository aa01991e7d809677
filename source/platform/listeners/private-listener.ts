import { subscribe } from 'node:diagnostics_channel';
import { once } from 'node:events';
import { type AddressInfo, createServer, type Server, type Socket } from 'node:net';

export type PrivateListener = { readonly server: Server; readonly port: number };

const browserPorts = new Set<number>();

/** Lets this user's other programs connect to the listener. Use it only for web pages, never for a member's port. */
export function allowBrowserConnections(port: number): void {
  browserPorts.add(port);
}

/**
 * Listens on 127.0.0.1 and accepts connections only from this process. Any local user can reach such a port, and the
 * service behind it may trust loopback clients (`trust` in pg_hba.conf, Redis' protected mode), so other connections
 * are closed unread. `onConnection` receives a paused socket. The listener does not keep the process alive.
 */
export async function openPrivateListener(onConnection: (socket: Socket) => void): Promise<PrivateListener> {
  trackOwnConnections();
  const server = createServer({ pauseOnConnect: true, noDelay: true }, async (socket) => {
    socket.on('error', () => socket.destroy());
    let isAllowed = await isOwnConnection(socket);
    if (!isAllowed && browserPorts.has(port)) {
      const { isSameUserConnection } = await import('./same-user.ts');
      isAllowed = await isSameUserConnection(socket);
    }

    if (isAllowed && server.listening && !socket.destroyed) onConnection(socket);
    else socket.destroy();
  });
  await once(server.listen(0, '127.0.0.1').unref(), 'listening');

  const { port } = server.address() as AddressInfo;
  server.on('close', () => browserPorts.delete(port));
  return { server, port };
}

/** The sockets that this process has connected, or is connecting, since tracking began. */
const outgoing = new Set<Socket>();
let isTracking = false;

/** Starts to record outgoing sockets, including those that client libraries create themselves. */
function trackOwnConnections(): void {
  if (isTracking) return;
  isTracking = true;
  subscribe('net.client.socket', (message) => {
    const { socket } = message as { readonly socket: Socket };
    socket.once('close', () => outgoing.delete(socket));
    outgoing.add(socket);
  });
}

/**
 * Whether this process holds the other end of an accepted connection. Both addresses and both ports must match: the kernel
 * gives one local port to several connections if their destinations differ (RFC 9293, section 3.4.1).
 */
async function isOwnConnection(accepted: Socket): Promise<boolean> {
  const { localAddress, localPort, remoteAddress, remotePort } = accepted;
  if (remotePort === undefined) return false; // already reset

  for (const candidate of [...outgoing].filter((socket) => socket.localPort === remotePort)) {
    // The listener may learn of a connection before the client does.
    if (candidate.connecting) await new Promise((resolve) => candidate.once('connect', resolve).once('close', resolve));
    const isOtherEnd =
      candidate.localAddress === remoteAddress &&
      candidate.remoteAddress === localAddress &&
      candidate.remotePort === localPort;
    // Each socket authorizes only one connection, because its port can be reused after a reset.
    if (isOtherEnd && !candidate.destroyed) return outgoing.delete(candidate);
  }
  return false;
}
