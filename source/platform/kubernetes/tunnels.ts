/** Local ports that lead to pods through the API server. They go by the pod's name, so they outlive its replacement. */

import type { Socket } from 'node:net';
import { type Duplex, PassThrough, pipeline } from 'node:stream';
import { fallbackOnStackError, StackError } from '../../base/errors.ts';
import { latencyMultiplier } from '../../base/timeout-multiplier.ts';
import { withTimeout } from '../../base/wait.ts';
import { openPrivateListener, type PrivateListener } from '../listeners/private-listener.ts';
import { TunnelHealthTracker } from '../tunnel-health.ts';
import { isConnectionError, readBody, statusCodeOf } from './client/api.ts';
import { openExec, openPortForward } from './client/channels.ts';
import { type Namespace, slowOpenMs } from './namespace.ts';
import { portForwardPermission } from './permissions.ts';
import { stateOf } from './pods.ts';
import { socketRelayCommand } from './socket-relay.ts';

// A connection takes one of three routes: a port-forward for a TCP port, the API server's cheaper HTTP proxy for a
// plain GET, or a relay program in the container for a Unix socket. Clients take a closed connection to mean that the
// member is down, so when the API server or the node is at fault, the failure is noted in the tunnel's health.

type Destination = { readonly pod: string; readonly port: number; readonly isHttp?: boolean };
/** PostgreSQL's Unix socket in a container. */
type SocketDestination = { readonly pod: string; readonly container: string };
type Listener = { readonly pod: string; readonly opening: Promise<PrivateListener> };
/** A TCP port of a pod, with the record of the failures of its tunnel. */
type TrackedPort = Destination & { readonly health: TunnelHealthTracker };

/** How long to wait for the API server's proxy before using a port-forward. A firewall or a partition may block the proxy. */
const proxyWaitMs = 300;
/** After the proxy has failed or was slow for a pod, port-forwards are used for this long. */
const proxyPauseMs = 30_000;
/** With these HTTP statuses, the API server or a gateway reports its own refusal or failure, and not the pod's. */
const apiFailureStatuses = [403, 429, 502, 504];
/** Matches a complete GET request without a query or an Authorization header, and captures its path. */
const plainGetPattern = /^GET (\/[\w/-]*) HTTP\/1\.1\r\n(?:(?!authorization:).+\r\n)*\r\n$/i;

export class Tunnels {
  readonly #namespace: Namespace;
  readonly #listeners = new Map<string, Listener>();
  readonly #sockets = new Set<Socket>();
  /** For each pod, until when port-forwards replace the HTTP proxy, after it failed or was slow. */
  readonly #proxyPausedUntil = new Map<string, number>();

  constructor(namespace: Namespace) {
    this.#namespace = namespace;
  }

  /** Returns the local port that leads to a destination. The first call for it opens the listener. */
  async localPortOf(destination: Destination | SocketDestination): Promise<number> {
    const key = `${destination.pod}:${'port' in destination ? destination.port : destination.container}`;
    const opening = this.#listeners.get(key)?.opening ?? this.#listen(destination);
    this.#listeners.set(key, { pod: destination.pod, opening });
    try {
      return (await opening).port;
    } catch (error) {
      if (this.#listeners.get(key)?.opening === opening) this.#listeners.delete(key);
      throw error;
    }
  }

  /** Closes the listeners of a pod whose name will not return. */
  forget(pod: string): void {
    for (const [key, listener] of this.#listeners) if (listener.pod === pod) this.#closeListener(key);
    this.#proxyPausedUntil.delete(pod);
  }

  close(): void {
    for (const key of this.#listeners.keys()) this.#closeListener(key);
    for (const socket of this.#sockets) socket.destroy();
  }

  async #listen(destination: Destination | SocketDestination): Promise<PrivateListener> {
    if ('container' in destination) return openPrivateListener((socket) => void this.#serve(socket, destination));

    const listener = await openPrivateListener((socket) => void this.#serve(socket, tunnel));
    const check = (): Promise<boolean> => this.#checkForward(tunnel);
    const health = new TunnelHealthTracker({ port: listener.port, name: 'the port-forward', check });
    const tunnel: TrackedPort = { ...destination, health };
    listener.server.once('close', () => health.close());
    return listener;
  }

  #closeListener(key: string): void {
    void this.#listeners.get(key)?.opening.then(
      ({ server }) => server.close(),
      () => {},
    );
    this.#listeners.delete(key);
  }

  async #serve(socket: Socket, destination: TrackedPort | SocketDestination): Promise<void> {
    const closed = new AbortController();
    const { signal } = closed;
    this.#sockets.add(socket);
    socket.once('close', () => {
      this.#sockets.delete(socket);
      closed.abort();
    });
    // Reading from the socket is the only way to notice that the client has left.
    const fromClient = socket.pipe(new PassThrough());

    // Refuse at once if the pod cannot be running. During a drill, several clients retry 20 times a second, and each
    // port-forward would cost the API server a TLS handshake.
    if (this.#isUnscheduled(destination.pod)) return void socket.destroy();
    if ('container' in destination) return this.#relay(socket, fromClient, destination, signal);
    if (!destination.isHttp) return this.#forward(socket, fromClient, destination, signal);
    return this.#serveHttp(socket, fromClient, destination, signal);
  }

  /**
   * Sends a plain GET through `pods/proxy`, which reuses a connection and needs only the role paws-top-view. Any other
   * request is forwarded, because the API server would take its Authorization header for its own.
   */
  async #serveHttp(
    socket: Socket,
    fromClient: PassThrough,
    destination: TrackedPort,
    signal: AbortSignal,
  ): Promise<void> {
    const request = await new Promise<string>((resolve) =>
      socket.once('data', (data) => resolve(data.toString('latin1'))),
    );
    const path = plainGetPattern.exec(request)?.[1];
    const canForward = await this.#namespace.permissions.can(portForwardPermission).catch(fallbackOnStackError(false));
    const isProxyPaused = canForward && performance.now() < (this.#proxyPausedUntil.get(destination.pod) ?? 0);

    if (path !== undefined && !isProxyPaused) {
      const getting = this.#getThroughProxy(destination, path, signal);
      // Without the permission to forward ports, there is no other route, so the proxy gets all the time that it needs.
      const response = await (canForward
        ? withTimeout(getting, proxyWaitMs * latencyMultiplier(), () => null)
        : getting);
      if (response !== null) return void socket.end(response);
      if (signal.aborted) return;

      this.#proxyPausedUntil.set(destination.pod, performance.now() + proxyPauseMs);
      // A late answer means that the proxy works but is busy. Use it again, because port-forwards would add more load.
      void getting.then((lateResponse) => {
        if (lateResponse !== null) this.#proxyPausedUntil.delete(destination.pod);
      });
    }
    if (canForward) await this.#forward(socket, fromClient, destination, signal);
  }

  /** Checks the pod's node or the API server, so that their failure is reported before the member is blamed. */
  async #checkNodeOrApi(pod: string): Promise<void> {
    const node = this.#namespace.pods.items.get(pod)?.spec.nodeName;
    if (node === undefined) await this.#namespace.ping().catch(fallbackOnStackError(''));
    else await this.#namespace.checkNode(node);
  }

  /** Whether the watch knows that a member's pod is missing or waits for a node. Helper pods are not watched. */
  #isUnscheduled(name: string): boolean {
    return (
      this.#namespace.pods.problem === null &&
      this.#namespace.instances().some(({ pod }) => pod.metadata.name === name && pod.spec.nodeName === undefined)
    );
  }

  /**
   * Whether a pod runs and is not being deleted. Only then is a failed connection blamed on the platform, because a
   * kubelet also answers 500 for a pod whose sandbox is gone or not there yet.
   */
  #isRunning(name: string): boolean {
    const instances = this.#namespace.instances().filter(({ pod }) => pod.metadata.name === name);
    return instances.some((instance) => stateOf(instance) === 'running' && !instance.pod.metadata.deletionTimestamp);
  }

  /** Notes an error in the tunnel's health, unless it is about the pod itself. Returns whether it was noted. */
  async #noteFailedOpen({ pod, health }: TrackedPort, error: StackError): Promise<boolean> {
    const status = statusCodeOf(error) ?? 0;
    const isAboutPod = status === 400 || status === 404;
    if (isAboutPod) return false;
    if (!isApiFailure(error)) {
      await this.#checkNodeOrApi(pod);
      if (!this.#isRunning(pod)) return false;
    }
    health.failToOpen(error);
    return true;
  }

  /** Tests a failing tunnel with a port-forward that has no client. Returns false if the platform still fails. */
  async #checkForward(tunnel: TrackedPort): Promise<boolean> {
    try {
      const stream = await openPortForward(this.#namespace.api, tunnel, async () => {});
      stream.destroy();
      return true;
    } catch (error) {
      if (!(error instanceof StackError)) throw error;
      return !(await this.#noteFailedOpen(tunnel, error));
    }
  }

  async #forward(socket: Socket, fromClient: PassThrough, tunnel: TrackedPort, signal: AbortSignal): Promise<void> {
    const { pod, port, health } = tunnel;
    const onBroken = async (): Promise<void> => {
      await this.#checkNodeOrApi(pod);
      if (this.#isRunning(pod)) health.breakOff();
    };

    const slowOpenTimer = setTimeout(() => void this.#checkNodeOrApi(pod), slowOpenMs * latencyMultiplier());
    health.beginWait(socket);
    try {
      const stream = await openPortForward(this.#namespace.api, { pod, port, signal }, onBroken);
      connectStream(socket, fromClient, stream, signal);
    } catch (error) {
      if (!(error instanceof StackError)) throw error;
      if (signal.aborted) return;

      await this.#noteFailedOpen(tunnel, error);
      if (apiFailureStatuses.includes(statusCodeOf(error) ?? 0))
        this.#namespace.reportLost(new StackError('no-engine.kubernetes', `cannot forward a port: ${error.message}`));
      // If the API server or the node is failing, leave the socket open, so that the client does not retry at once.
      const node = this.#namespace.pods.items.get(pod)?.spec.nodeName ?? '';
      if (!isApiFailure(error) && !this.#namespace.isNodeUnreachable(node)) socket.destroy();
    } finally {
      health.endWait(socket);
      clearTimeout(slowOpenTimer);
    }
  }

  /** Connects a client to the Unix socket. A failure only disconnects it: the client then tries TCP, which shows the cause. */
  async #relay(socket: Socket, fromClient: PassThrough, target: SocketDestination, signal: AbortSignal) {
    const request = { ...target, argv: socketRelayCommand, hasStdin: true, onStderr: () => {}, onExit: () => {} };
    const opened = await openExec(this.#namespace.api, request, signal).catch(fallbackOnStackError(null));
    if (opened === null) return void socket.destroy();

    connectStream(socket, fromClient, opened.stream, signal);
  }

  /** Returns the pod's response, which is empty if the pod is down; null if the API server could not find out. */
  async #getThroughProxy({ pod, port }: Destination, path: string, signal: AbortSignal): Promise<Buffer | null> {
    const call = { path: this.#namespace.api.pathOf(`pods/${pod}:${port}/proxy${path}`), signal };
    const slowOpenTimer = setTimeout(() => void this.#checkNodeOrApi(pod), slowOpenMs * latencyMultiplier());
    try {
      // An error response is accepted too, if its status may be the pod's own.
      const mayBeFromPod = (status = 0): boolean => status !== 401 && !apiFailureStatuses.includes(status);
      const response = await this.#namespace.api.open(call, ({ statusCode }) => mayBeFromPod(statusCode));
      const body = await readBody(response, call);
      const head = `HTTP/1.0 ${response.statusCode} \r\nContent-Length: ${body.length}\r\n\r\n`;
      // A Status object is the API server's own report that it could not get an answer from the pod.
      const isFromApiServer = /^\{\s*"kind":\s*"Status"/.test(body.toString('latin1', 0, 40));
      if (!isFromApiServer) return Buffer.concat([Buffer.from(head), body]);

      const isPodDown =
        response.statusCode === 404 || body.toString().includes(`:${port}: connect: connection refused`);
      if (isPodDown) return Buffer.alloc(0);

      void this.#checkNodeOrApi(pod);
      return null;
    } catch (error) {
      return fallbackOnStackError(null)(error);
    } finally {
      clearTimeout(slowOpenTimer);
    }
  }
}

const isApiFailure = (error: StackError): boolean =>
  isConnectionError(error) || apiFailureStatuses.includes(statusCodeOf(error) ?? 0);

/** Passes data both ways between a client and a stream to its pod, until the client leaves. */
function connectStream(socket: Socket, fromClient: PassThrough, stream: Duplex, signal: AbortSignal): void {
  if (signal.aborted) {
    stream.destroy();
    return;
  }

  signal.addEventListener('abort', () => stream.destroy());
  fromClient.pipe(stream);
  pipeline(stream, socket, () => socket.destroy());
}
