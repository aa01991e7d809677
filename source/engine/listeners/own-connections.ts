import { Socket } from 'node:net';

/** The sockets that this process has connected, or is connecting, since tracking began. */
const outgoing = new Set<Socket>();
let isTracking = false;

/**
 * Starts to record outgoing sockets, including those that client libraries create themselves. The diagnostics channel
 * `net.client.socket` cannot do this: in early releases of Node.js 22 it omits `tls.connect()`.
 */
export function trackOwnConnections(): void {
  if (isTracking) return;
  isTracking = true;
  Socket.prototype.connect = new Proxy(Socket.prototype.connect, {
    apply(connect, socket: Socket, args) {
      outgoing.add(socket.once('close', () => outgoing.delete(socket)));
      return Reflect.apply(connect, socket, args);
    },
  });
}

/**
 * Whether this process holds the other end of an accepted connection. Both addresses and both ports must match: the kernel
 * gives one local port to several connections if their destinations differ (RFC 9293, section 3.4.1).
 */
export async function isOwnConnection(accepted: Socket): Promise<boolean> {
  const { localAddress, localPort, remoteAddress, remotePort } = accepted;
  if (remotePort === undefined) return false; // already reset
  for (const own of [...outgoing].filter((socket) => socket.localPort === remotePort)) {
    // The listener may learn of a connection before the client does.
    if (own.connecting) await new Promise((resolve) => own.once('connect', resolve).once('close', resolve));
    const isOtherEnd =
      own.localAddress === remoteAddress && own.remoteAddress === localAddress && own.remotePort === localPort;
    // Each socket authorizes only one connection, because its port can be reused after a reset.
    if (isOtherEnd && !own.destroyed) return outgoing.delete(own);
  }
  return false;
}
