import type { Server, Socket } from 'node:net';
import type { Duplex, Readable } from 'node:stream';
import { PassThrough, pipeline } from 'node:stream';
import { isNotFound } from './request.ts';
import type { Engine } from './types.ts';

/** A private listener on 127.0.0.1, each of whose connections goes through an exec to a port inside the container. */
type Tunnel = { readonly port: number } & Listener;
type Listener = { readonly server: Server; readonly sockets: Set<Socket> };

/** How long a way that nobody waits for any more is kept: until the next poll. */
const spareMs = 1_200;

const tunnels = new WeakMap<Engine, Map<string, Promise<Tunnel>>>();

/** The local port that leads to `port` inside the container. The same one for every call until the engine is closed. */
export async function tunnelTo(
  engine: Engine,
  containerId: string,
  port: number,
  dial = () => engine.exec(containerId, forwardCommand(port)),
): Promise<number> {
  const open = tunnels.get(engine) ?? new Map<string, Promise<Tunnel>>();
  tunnels.set(engine, open);
  const key = `${containerId}:${port}`;
  const known = open.get(key);
  if (known !== undefined) return (await known).port;
  const forget = () => {
    if (open.get(key) === tunnel) open.delete(key);
  };
  const tunnel = listen(dial, forget);
  open.set(key, tunnel);
  tunnel.catch(forget);
  return (await tunnel).port;
}

/** Ends every tunnel of this engine and what runs through it. */
export function closeTunnels(engine: Engine): void {
  for (const tunnel of tunnels.get(engine)?.values() ?? []) void tunnel.then(close, () => {});
  tunnels.delete(engine);
}

function close({ server, sockets }: Listener): void {
  server.close();
  for (const socket of sockets) socket.destroy();
}

/** `forget` is called when the container is gone, and the listener with it. */
async function listen(dial: () => Promise<Duplex>, forget: () => void): Promise<Tunnel> {
  const { listenPrivately } = await import('./listeners/private-listener.ts');
  const sockets = new Set<Socket>();
  // A way goes to whoever waits when it stands. Were it its asker's alone, then on an engine that is slower than the askers'
  // deadline none would ever get through, and their next tries would keep it slow.
  const waiting = new Map<Socket, Readable>();
  const spare = new Set<Duplex>();
  let dialling = 0;

  function offer(stream: Duplex): void {
    const [first] = waiting;
    if (first !== undefined) {
      waiting.delete(first[0]);
      connectBoth(...first, stream);
      return;
    }
    if (!server.listening) stream.destroy();
    spare.add(stream.on('error', () => spare.delete(stream)));
    setTimeout(() => spare.delete(stream) && stream.destroy(), spareMs).unref();
  }

  function fail(error: unknown): void {
    for (const socket of [...waiting.keys()].slice(dialling)) {
      waiting.delete(socket);
      socket.destroy(); // the caller sees a closed connection
    }
    if (!isNotFound(error)) return;
    forget();
    close({ server, sockets });
  }

  const { server, port } = await listenPrivately((socket) => {
    sockets.add(socket);
    // Only a socket that is read tells that its other end has given up.
    waiting.set(socket, socket.pipe(new PassThrough()));
    socket.on('close', () => sockets.delete(socket) && waiting.delete(socket));
    const [ready] = spare;
    if (ready !== undefined && spare.delete(ready)) offer(ready);
    if (dialling >= waiting.size) return;
    dialling++;
    dial()
      .finally(() => dialling--)
      .then(offer, fail);
  });
  server.on('close', () => {
    for (const stream of spare) stream.destroy();
  });
  return { port, server, sockets };
}

function connectBoth(socket: Socket, sent: Readable, stream: Duplex): void {
  const end = () => {
    socket.destroy();
    stream.destroy();
  };
  // A pipeline of what has just ended would throw.
  if (socket.destroyed || stream.destroyed) {
    end();
    return;
  }
  pipeline(sent, stream, end);
  pipeline(stream, socket, end);
}

/**
 * Forwards stdio to a port with what the container has: bash, socat, or a netcat. In bash the process that the
 * engine waits for reads from the server, so that the exec ends when the server closes; its helper ends it when stdin
 * does. The helper must not hold stdout or stderr: the engine would wait 2 s for it.
 */
export function forwardCommand(port: number, address = '127.0.0.1'): string[] {
  const viaBash = `exec 3<>/dev/tcp/${address}/${port} 4<&0 || exit 1; (cat <&4 >&3; kill $$) >/dev/null 2>&1 & exec cat <&3 4<&-`;
  return [
    'sh',
    '-c',
    [
      `if command -v bash >/dev/null; then exec bash -c '${viaBash}'; fi`,
      `if command -v socat >/dev/null; then exec socat - TCP:${address}:${port}; fi`,
      `if command -v nc >/dev/null; then exec nc ${address} ${port}; fi`,
      `exec busybox nc ${address} ${port}`,
    ].join('\n'),
  ];
}
