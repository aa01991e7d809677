/** Joins one client to the server, and moves bytes between them at the pace of the slower side. */
import type { Duplex } from 'node:stream';
import { TLSSocket } from 'node:tls';
import { logIgnoredError } from '../../base/debug.ts';
import { StackError } from '../../base/errors.ts';
import type { RelayLink, RelaySession, RelayTarget, StatementObserver } from '../../systems/contract/relay/types.ts';

const connectTimeoutMs = 10_000;
/** A peer that reads nothing for this long after a cut does not get the rest. */
const closeTimeoutMs = 30_000;

/** A socket, or the end of a tunnel that leads to one. */
export type RelaySocket = Duplex & {
  destroySoon(): void;
  resetAndDestroy(): void;
  setTimeout(ms: number, onTimeout: () => void): void;
};

export type ConnectionTarget = Pick<RelayTarget, 'startSession'> & {
  connect(onSocket: (socket: RelaySocket) => void): Promise<RelaySocket>;
};

export type ConnectionEvents = StatementObserver &
  Pick<RelayLink, 'onClientName'> & {
    onConnectFailed(error: unknown): void;
    onClosed(connection: RelayConnection): void;
  };

/**
 * Concatenates `parts`, given the first of them. The messages of one chunk usually lie next to each other in memory,
 * and then need no copy.
 */
function join({ buffer, byteOffset }: Buffer, parts: readonly Buffer[]): Buffer {
  let length = 0;
  for (const part of parts) {
    if (part.buffer !== buffer || part.byteOffset !== byteOffset + length) return Buffer.concat(parts);
    length += part.length;
  }
  return Buffer.from(buffer, byteOffset, length);
}

function send(socket: RelaySocket, parts: Buffer[]): void {
  const [first] = parts;
  if (first === undefined) return;
  if (socket.writable) socket.write(parts.length === 1 ? first : join(first, parts));
  parts.length = 0;
}

function setPaused(socket: RelaySocket, isPaused: boolean): void {
  if (isPaused) socket.pause();
  else if (socket.isPaused()) socket.resume();
}

export class RelayConnection {
  /** How often the client has met a fault: a write was refused, a request vanished, or the connection ended. */
  faultHits = 0;
  readonly #client: RelaySocket;
  readonly #session: RelaySession;
  /** With TLS, there are two: the TCP socket, and the TLS socket on top of it. */
  readonly #serverSockets: RelaySocket[] = [];
  readonly #toServer: Buffer[] = [];
  readonly #toClient: Buffer[] = [];
  #server: RelaySocket | null = null;
  /** `silent`: the connection is a black hole, which stays open and discards what the client sends. */
  #state: 'open' | 'silent' | 'closed' = 'open';
  /** A race holds a statement back, so nothing is sent to the server. */
  #isDelayed = false;
  #closesWhenIdle = false;

  constructor(client: RelaySocket, target: ConnectionTarget, events: ConnectionEvents) {
    this.#client = client;
    const isOpen = (): boolean => this.#state === 'open';
    this.#session = target.startSession({
      shouldCutBefore: (statement, bytes) => {
        if (!isOpen()) return false;
        if (events.shouldCutBefore(statement, bytes)) return true;
        const delay = events.findDelay?.(statement);
        if (delay) void this.#delayRequests(delay);
        return false;
      },
      shouldLoseAnswer: (statement, bytes, hasData) => isOpen() && events.shouldLoseAnswer(statement, bytes, hasData),
      onCopyData: (statement, bytes) => events.onCopyData?.(statement, bytes),
      onProgress: (statement) => events.onProgress?.(statement),
      onClientName: events.onClientName,
      onWriteRefused: () => this.faultHits++,
      readServerCertificate: () =>
        this.#server instanceof TLSSocket ? this.#server.getPeerCertificate().raw : undefined,
      toServer: (bytes) => this.#toServer.push(bytes),
      toClient: (bytes) => this.#toClient.push(bytes),
      discardAnswers: () => this.#toClient.splice(0),
      cut: () => this.#cut(),
    });

    client.pause();
    client.on('data', (chunk: Buffer) => this.#receive('fromClient', chunk));
    client.on('drain', () => this.#flush());
    client.on('error', (error) => logIgnoredError('relay to a client', error));
    client.on('end', () => {
      this.faultHits++;
      this.#server?.end();
    });
    client.on('close', () => {
      this.#cut();
      events.onClosed(this);
    });
    void this.#connect(target, events);
  }

  setDemoted(isDemoted: boolean): void {
    this.#session.setDemoted(isDemoted);
  }

  /** Makes a black hole for the client. The server's side is closed, since a lost server's locks would be gone too. */
  silence(): void {
    if (this.#state !== 'open') return;
    this.#state = 'silent';
    this.#session.end();
    for (const socket of this.#serverSockets) socket.destroy();
    this.#client.resume();
  }

  /** Closes the connection as soon as it is between two transactions. */
  closeWhenIdle(): void {
    this.#closesWhenIdle = true;
    if (this.#state === 'silent') this.destroy();
    else if (this.#session.isIdle()) this.#cut();
  }

  destroy(): void {
    this.#state = 'closed';
    this.#session.end();
    this.faultHits++;
    for (const socket of [this.#client, ...this.#serverSockets]) socket.destroy();
  }

  async #connect(target: ConnectionTarget, events: ConnectionEvents): Promise<void> {
    const giveUp = () => this.#serverSockets.at(-1)?.destroy(new Error('the connection timed out'));
    const timer = setTimeout(giveUp, connectTimeoutMs).unref();
    try {
      this.#server = await target.connect((socket) => {
        socket.on('error', (error) => logIgnoredError('relay to the server', error));
        this.#serverSockets.push(socket);
        if (this.#state !== 'open') socket.destroy();
      });
    } catch (error) {
      if (this.#state !== 'open') return;
      events.onConnectFailed(error);
      return this.destroy();
    } finally {
      clearTimeout(timer);
    }

    this.#server.on('data', (chunk: Buffer) => this.#receive('fromServer', chunk));
    this.#server.on('drain', () => this.#flush());
    this.#server.on('close', () => this.#cut());
    if (this.#client.readableEnded) this.#server.end();
    this.#client.resume();
  }

  async #delayRequests(delay: Promise<void>): Promise<void> {
    this.#isDelayed = true;
    await delay;
    this.#isDelayed = false;
    this.#flush();
  }

  #receive(direction: 'fromClient' | 'fromServer', chunk: Buffer): void {
    if (this.#state === 'silent') this.faultHits++;
    if (this.#state !== 'open') return;
    try {
      this.#session[direction](chunk);
    } catch (error) {
      if (!(error instanceof StackError)) throw error;
      logIgnoredError('read a relayed message', error);
      this.#cut();
    }
    this.#flush();
    if (this.#closesWhenIdle) this.closeWhenIdle();
  }

  #flush(): void {
    if (this.#state !== 'open' || this.#server === null) return;
    if (!this.#isDelayed) send(this.#server, this.#toServer);
    send(this.#client, this.#toClient);
    setPaused(this.#client, this.#isDelayed || this.#server.writableNeedDrain);
    setPaused(this.#server, this.#client.writableNeedDrain);
  }

  /** Closes both sides, but unlike `destroy`, first delivers what has been passed on. */
  #cut(): void {
    if (this.#state !== 'open') return;
    if (this.#server === null) {
      this.destroy();
      return;
    }

    this.#flush();
    this.#state = 'closed';
    this.#session.end();
    this.faultHits++;
    for (const socket of [this.#client, this.#server]) {
      socket.setTimeout(closeTimeoutMs, () => socket.destroy());
      socket.resume().destroySoon();
    }
  }
}
