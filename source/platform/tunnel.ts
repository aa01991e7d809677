import type { Server, Socket } from 'node:net';
import type { Duplex, Readable } from 'node:stream';
import { PassThrough, pipeline } from 'node:stream';
import { debug } from '../base/debug.ts';
import { fallbackOnStackError, StackError } from '../base/errors.ts';
import { withTimeout } from '../base/wait.ts';
import type { ContainerDetails } from './container.ts';
import type { ContainerPlatform, Platform } from './platform.ts';
import { isFailedRequest, isNotFoundError } from './platform.ts';
import { TunnelHealthTracker } from './tunnel-health.ts';

// Reaches a container's port without a network route. Each client connection needs one "dial": an exec of a program in
// the container that copies between its stdio and the port. A stream that opens after its client has left goes to
// another client, or is kept briefly as a spare.

/** A private listener on 127.0.0.1 that forwards each connection through an exec to a port inside the container. */
type Tunnel = { readonly port: number } & TunnelListener;
type TunnelListener = { readonly server: Server; readonly sockets: Set<Socket> };

/** How long an unused exec stream is kept: long enough for the next poll to use it. */
const spareMs = 1_200;

/** Each platform's open tunnels, by `CONTAINER:PORT` or `CONTAINER:PATH`. */
const tunnels = new WeakMap<Platform, Map<string, Promise<Tunnel>>>();
/** The functions that close each container's tunnels. An unclosed tunnel would keep its whole platform object in memory. */
const closersByContainer = new Map<string, Set<() => void>>();

/** Caches `canForwardPorts`: a success by image, and any other answer by container ID and PID. */
const forwarderChecks = new WeakMap<Platform, Map<string, Promise<boolean>>>();
const forwarderCheckTimeoutMs = 3_000;

/**
 * Returns false if the container is known to lack the programs of `portForwardCommand`, as a distroless image does.
 * Docker writes that error to the exec's output, where it would look like an invalid response from the server.
 */
export async function canForwardPorts(platform: Platform, { container, pid }: ContainerDetails): Promise<boolean> {
  const checks = forwarderChecks.get(platform) ?? new Map<string, Promise<boolean>>();
  forwarderChecks.set(platform, checks);
  const runKey = `${container.id} ${pid}`;

  async function lookForPrograms(): Promise<boolean> {
    const script = 'command -v bash || command -v socat || command -v nc || command -v busybox || exit 127';
    const result = await platform.control?.command(container.id, ['sh', '-c', script]).catch((error: unknown) => {
      if (isFailedRequest(error)) checks.delete(runKey); // the next call asks again
      return fallbackOnStackError(null)(error);
    });
    if (result?.exitCode === 0) checks.set(container.image, Promise.resolve(true));
    return result?.exitCode !== 127 && !result?.output.includes('executable file not found');
  }

  const known = checks.get(container.image) ?? checks.get(runKey);
  // Nothing can run in a paused container, so its programs stay unknown, as they do after the timeout below.
  if (known === undefined && container.state !== 'running') return true;
  const check = known ?? lookForPrograms();
  if (known === undefined) checks.set(runKey, check);
  return withTimeout(check, forwarderCheckTimeoutMs, () => true);
}

/** Returns a local port that forwards to `port` in the container. The port is reused until the engine is closed. */
export function ensureExecTunnel(
  platform: ContainerPlatform,
  containerId: string,
  port: number,
  dial = () => platform.exec(containerId, portForwardCommand(port)),
): Promise<number> {
  return ensureTunnel(platform, containerId, port, dial);
}

/** Like `ensureExecTunnel`, for the port or the path of a Unix socket that `dial` connects to. */
export async function ensureTunnel(
  platform: ContainerPlatform,
  containerId: string,
  target: number | string,
  dial: () => Promise<Duplex>,
): Promise<number> {
  const openTunnels = tunnels.get(platform) ?? new Map<string, Promise<Tunnel>>();
  tunnels.set(platform, openTunnels);
  const key = `${containerId}:${target}`;
  const existing = openTunnels.get(key);
  if (existing !== undefined) return (await existing).port;

  const closers = closersByContainer.get(containerId) ?? new Set();
  closersByContainer.set(containerId, closers);
  const closeTunnel = (): void => void tunnel.then(close, () => {});
  closers.add(closeTunnel);

  const forget = () => {
    if (openTunnels.get(key) === tunnel) openTunnels.delete(key);
    if (closers.delete(closeTunnel) && closers.size === 0) closersByContainer.delete(containerId);
  };

  const tunnel = listen(dial, forget);
  openTunnels.set(key, tunnel);
  tunnel.then(({ server }) => server.once('close', forget), forget);
  return (await tunnel).port;
}

/** Call this when a container has been removed. Nothing dials it again, so its tunnels would not notice. */
export function closeTunnelsTo(containerId: string): void {
  for (const closeTunnel of closersByContainer.get(containerId) ?? []) closeTunnel();
}

export function closeTunnels(platform: Platform): void {
  for (const tunnel of tunnels.get(platform)?.values() ?? []) void tunnel.then(close, () => {});
  tunnels.delete(platform);
}

function close({ server, sockets }: TunnelListener): void {
  server.close();
  for (const socket of sockets) socket.destroy();
}

/** Starts the listener. If the container no longer exists, it calls `forget` and closes. */
async function listen(dial: () => Promise<Duplex>, forget: () => void): Promise<Tunnel> {
  const { openPrivateListener } = await import('./listeners/private-listener.ts');
  const sockets = new Set<Socket>();
  // The clients that have no exec stream yet, the oldest first, each with the data that it has sent so far.
  const waiting = new Map<Socket, Readable>();
  const spareStreams = new Set<Duplex>();
  let pendingDials = 0;

  /**
   * Gives an exec stream to the oldest waiting socket, not to the one that requested it. Otherwise, on an engine slower
   * than the clients' timeout, no client would ever connect, and their retries would keep the engine slow.
   */
  function offer(stream: Duplex): void {
    const [oldest] = waiting;
    if (oldest !== undefined) {
      const [socket, fromClient] = oldest;
      waiting.delete(socket);
      health.endWait(socket);
      // A StackError means that the connection to the engine broke, as in the middle of a frame of output. That is the
      // tunnel's failure. Any other error, such as the reset that a killed container causes, may be the member's.
      stream.once('error', (error) => error instanceof StackError && health.breakOff());
      connectBoth(socket, fromClient, stream);
      return;
    }

    if (!server.listening) stream.destroy();
    stream.on('error', () => spareStreams.delete(stream));
    spareStreams.add(stream);
    setTimeout(() => {
      const wasUnused = spareStreams.delete(stream);
      if (wasUnused) stream.destroy();
    }, spareMs).unref();
  }

  function handleFailedDial(error: unknown): void {
    debug?.writeError('route', `the tunnel on local port ${port} cannot reach its container`, error);
    if (isFailedRequest(error)) health.failToOpen(error);
    // The oldest sockets keep waiting, one for each dial that may still succeed.
    for (const socket of [...waiting.keys()].slice(pendingDials)) {
      waiting.delete(socket);
      health.endWait(socket);
      socket.destroy(); // the caller sees a closed connection
    }
    if (!isNotFoundError(error)) return;

    forget();
    close({ server, sockets });
  }

  /** Tests the tunnel by opening a stream. That is kept as a spare, so that the next poll succeeds even on a slow engine. */
  async function check(): Promise<boolean> {
    try {
      offer(await dial());
      return true;
    } catch (error) {
      handleFailedDial(error);
      return !isFailedRequest(error);
    }
  }

  const { server, port } = await openPrivateListener((socket) => {
    sockets.add(socket);
    health.beginWait(socket);
    // Read from the socket now; otherwise a client disconnect would go unnoticed.
    waiting.set(socket, socket.pipe(new PassThrough()));
    socket.on('close', () => {
      sockets.delete(socket);
      waiting.delete(socket);
    });

    const [ready] = spareStreams;
    if (ready !== undefined && spareStreams.delete(ready)) offer(ready);
    if (pendingDials >= waiting.size) return; // a stream is already on its way for every waiting client

    pendingDials++;
    dial()
      .finally(() => pendingDials--)
      .then(offer, handleFailedDial);
  });
  const health = new TunnelHealthTracker({ port, name: 'the tunnel through exec', check });
  server.on('close', () => {
    health.close();
    for (const stream of spareStreams) stream.destroy();
  });
  return { port, server, sockets };
}

function connectBoth(socket: Socket, fromClient: Readable, stream: Duplex): void {
  const end = () => {
    socket.destroy();
    stream.destroy();
  };

  // `pipeline` would throw on a stream that has just been destroyed.
  if (socket.destroyed || stream.destroyed) {
    end();
    return;
  }

  pipeline(fromClient, stream, end);
  pipeline(stream, socket, end);
}

/** Sets `$quit` to the option without which OpenBSD's and the traditional netcat outlive their input (nc(1)). */
export const netcatQuitScript = `quit=; case $(nc -h 2>&1) in *'-q sec'*) quit='-q 0'; esac`;

/**
 * Returns a command that forwards stdio to a port using bash, socat or netcat, whichever the container has. It ends when
 * either side closes. Each shell waits for its children, so that PID 1 inherits none. `wait -n` would need bash 4.3.
 */
export function portForwardCommand(port: number, address = '127.0.0.1'): string[] {
  const viaBash = `exec 3<>/dev/tcp/${address}/${port} 4<&0 || exit 1
cat <&3 & reader=$!
(trap "kill -KILL \\$!; wait; exit" TERM; cat <&4 >&3 & wait; kill -KILL $reader) &
wait $reader; kill $!; wait`;
  const script = [
    `if command -v bash >/dev/null; then exec bash -c '${viaBash}'; fi`,
    `if command -v socat >/dev/null; then exec socat - TCP:${address}:${port}; fi`,
    `if command -v nc >/dev/null; then ${netcatQuitScript}; exec nc $quit ${address} ${port}; fi`,
    `exec busybox nc ${address} ${port}`,
  ];
  return ['sh', '-c', script.join('\n')];
}
