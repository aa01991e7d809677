/**
 * An *entrance* is the agent's local port to which the connections of one route are redirected. It reads each client's
 * greeting, and connects to the server that the client meant.
 */
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, isIPv6, type Socket } from 'node:net';
import { TLSSocket } from 'node:tls';
import { ignoreError } from '../../../base/debug.ts';
import { type ErrorCode, StackError } from '../../../base/errors.ts';
import { sanitizeLine } from '../../../base/format.ts';
import { pause } from '../../../base/wait.ts';
import { getAttachedProtocol } from '../../../systems/attached-protocols.ts';
import type { ClientLogin } from '../../../systems/contract/relay/attach-support.ts';
import type { AttachedProtocol } from '../../../systems/contract/relay/attached.ts';
import { plainConnectionHint, type Route } from '../agent-types.ts';
import { TlsRequests } from './tls-requests.ts';

const connectTimeoutMs = 5_000;
const probeIntervalMs = 200;

/** The client's socket is paused. */
export type SocketPair = Readonly<{ route: Route; login: ClientLogin; client: Socket; server: Socket }>;

export type EntranceEvents = {
  onPair(pair: SocketPair): void;
  /** The client cannot work through a relay. */
  onFailure(error: StackError): void;
};

export class Entrance {
  readonly route: Route;
  readonly #events: EntranceEvents;
  readonly #protocol: AttachedProtocol;
  readonly #listener = createServer({ allowHalfOpen: true, noDelay: true }, (client) => void this.#accept(client));
  readonly #sockets = new Set<Socket>();
  readonly #tls = new TlsRequests(() => this.#failForTls());
  #port = 0;
  #isClosed = false;

  constructor(route: Route, events: EntranceEvents) {
    this.route = route;
    this.#events = events;
    this.#protocol = getAttachedProtocol(route.system);
  }

  /** Returns the listening port. Listening again after a close reuses it. */
  async listen(): Promise<number> {
    const host = isIPv6(this.route.address) ? '::1' : '127.0.0.1';
    await once(this.#listener.listen({ host, port: this.#port }), 'listening');
    this.#port = (this.#listener.address() as AddressInfo).port;
    return this.#port;
  }

  /** Lists the source ports of its clients' connections, and of its own. */
  listSourcePorts(): ReadonlySet<number | undefined> {
    return new Set(
      [...this.#sockets].map(({ localPort, remotePort }) => (localPort === this.#port ? remotePort : localPort)),
    );
  }

  close(): void {
    this.#isClosed = true;
    this.#listener.close();
    for (const socket of this.#sockets) socket.destroy();
  }

  #track(socket: Socket): Socket {
    this.#sockets.add(socket);
    return socket.on('error', ignoreError('use a socket')).on('close', () => this.#sockets.delete(socket));
  }

  async #accept(client: Socket): Promise<void> {
    const greeting = await this.#protocol.greet(this.#track(client), () => this.#tls.noteDeclined(client));
    if (greeting.kind !== 'plain') {
      client.destroy();
      if (greeting.kind === 'tls') this.#failForTls();
      else this.#tls.noteLeft(client);
      return;
    }

    const server = await this.#connect(this.#tls.noteContinued(client) === 'wants-tls');
    if (server === null) client.resetAndDestroy();
    else if (client.destroyed) server.destroy();
    else this.#events.onPair({ route: this.route, login: greeting.login, client, server });
  }

  async #connect(asksForTls: boolean): Promise<Socket | null> {
    const { address: host, port, member } = this.route;
    const sockets: Socket[] = [];
    const timer = setTimeout(() => sockets.at(-1)?.destroy(new Error('the connection timed out')), connectTimeoutMs);
    const server = await this.#protocol
      .connect({ host, port }, asksForTls, (socket) => sockets.push(this.#track(socket)))
      .catch(ignoreError('connect to the server', null));
    clearTimeout(timer);
    if (server === null) {
      for (const socket of sockets) socket.destroy();
      void this.#refuseUntilServerIsBack();
    }

    // With TLS, the server may reject the relay although it accepts the client, so look at its first answer. Without
    // TLS, it cannot tell them apart. Unlike `once`, `prependOnceListener` does not start the flow of data.
    if (!(server instanceof TLSSocket)) return server;
    return server.prependOnceListener('data', (answer: Buffer) => {
      const rejection = this.#protocol.readRejection?.(answer) ?? null;
      if (rejection !== null) this.#fail('precondition.attach-hba', `${member} rejects the relay (${rejection})`);
    });
  }

  /**
   * Stops listening while the server is down, so that clients are refused as they would be without the relay. libpq
   * tries its next host after a refused connection, but not after one that was accepted and closed (fe-connect.c).
   */
  async #refuseUntilServerIsBack(): Promise<void> {
    if (!this.#listener.listening) return;
    this.#listener.close();
    while (!this.#isClosed && !(await this.#isServerListening())) await pause(probeIntervalMs);
    if (!this.#isClosed) await this.listen();
  }

  async #isServerListening(): Promise<boolean> {
    const socket = this.#track(connect(this.route.port, this.route.address));
    const connected = once(socket, 'connect', { signal: AbortSignal.timeout(5 * probeIntervalMs) });
    return connected.then(() => true, ignoreError('probe the server', false)).finally(() => socket.destroy());
  }

  #failForTls(): void {
    const why = `the client requires TLS to ${this.route.member}, which the relay cannot read`;
    this.#fail('precondition.attach-tls', why);
  }

  #fail(code: ErrorCode, why: string): void {
    this.#events.onFailure(new StackError(code, sanitizeLine(`${why}; ${plainConnectionHint}`)));
  }
}
