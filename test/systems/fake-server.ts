import { createServer, type Socket } from 'node:net';
import { onTestFinished } from 'vitest';
import type { SystemName } from '../../source/base/topology.ts';
import type { MemberAccess } from '../../source/model/access.ts';
import { listenOnLoopback } from '../helpers/listen.ts';

export type FakeServer = {
  readonly port: number;
  /** The total number of connections accepted. */
  readonly connects: () => number;
  /** The number of open connections. */
  readonly open: () => number;
  /** Closes every connection but keeps accepting new ones. */
  drop(): void;
  close(): Promise<void>;
};

/** Starts a TCP server on a free port that passes each connection to the handler. It closes when the test ends. */
export async function startServer(onConnection: (socket: Socket, nth: number) => void): Promise<FakeServer> {
  const sockets = new Set<Socket>();
  let connects = 0;
  const server = createServer((socket) => {
    connects += 1;
    sockets.add(socket);
    socket.on('error', () => undefined);
    socket.on('close', () => sockets.delete(socket));
    onConnection(socket, connects);
    // Keep reading, so that a close by the peer is noticed even if the handler does not read.
    socket.resume();
  });
  const port = await listenOnLoopback(server);
  const close = (): Promise<void> =>
    new Promise((resolve) => {
      for (const socket of sockets) socket.destroy();
      server.close(() => resolve());
    });
  onTestFinished(close);
  return {
    port,
    connects: () => connects,
    open: () => sockets.size,
    drop: () => {
      for (const socket of sockets) socket.destroy();
    },
    close,
  };
}

/** Returns a local port on which connections are refused. */
export async function closedPort(): Promise<number> {
  const server = await startServer(() => undefined);
  await server.close();
  return server.port;
}

/** Builds the connection details for a fake server. The PostgreSQL endpoint uses the same port. */
export function accessTo(port: number, system: SystemName = 'redis', more: Partial<MemberAccess> = {}): MemberAccess {
  const endpoint = { via: 'published', host: '127.0.0.1', port } as const;
  return {
    member: { name: `${system}1`, system, container: `${system}1`, aliases: [] },
    endpoint,
    credentials: { username: null, password: null },
    postgres: { endpoint, credentials: { username: 'postgres', password: 'a secret' }, database: 'postgres' },
    tls: false,
    ...more,
  };
}
