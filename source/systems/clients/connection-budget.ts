/**
 * Limits the connections that paws-top leaves waiting at one endpoint, so that it cannot use up the connections of a
 * server that hangs. Every connection to PostgreSQL, PgBouncer, Redis or Sentinel has a `ConnectionSlot`, which waits
 * in a `Share` of the endpoint's budget until there is room.
 *
 * Closing a socket frees nothing on a server that is frozen, paused or waiting for a lock, because that server does not
 * read it. So an abandoned connection is only half closed, and counts until the server closes its side.
 *
 * The limit must not hide a recovery from a drill. So a connection stops counting once it is known to wait for a server
 * that the endpoint no longer leads to, and a wait that may have hidden a recovery is reported as `heldBack`.
 */
import { AsyncLocalStorage } from 'node:async_hooks';
import dns from 'node:dns/promises';
import { isIP, type Socket } from 'node:net';
import { ignoreError } from '../../base/debug.ts';
import { isSocketDirectory } from '../../base/members.ts';
import { inEveryThread } from '../../base/threads.ts';
import { isTunnel } from '../../base/topology.ts';
import type { HeldBack } from '../../model/drills/outage.ts';
import type { Endpoint } from '../../platform/platform.ts';

export type ConnectionPurpose = 'probe' | 'heartbeat' | 'ledger' | 'recovery';

/**
 * An endpoint's budget is split into shares, so that hanging test writes delay neither a probe nor an undo. As a proxy
 * may hold connections to a lost server for ever, a full share still admits one more connection after a "pause". The
 * pause begins at `firstPauseMs`, and doubles with each connection beyond `limit`.
 */
const shares = {
  writes: { limit: 6, firstPauseMs: 1_000, checkIntervalMs: 20 },
  probes: { limit: 4, firstPauseMs: 5_000, checkIntervalMs: 200 },
  reserve: { limit: 4, firstPauseMs: 5_000, checkIntervalMs: 100 },
} as const;
type ShareName = keyof typeof shares;

/**
 * In a drill, the undo of the fault ends the pause. Nothing does that for a probe, so its pause has a maximum. Once
 * `crowdedConnections` are waiting, the longer maximum applies, because more might use up the server's connections.
 */
const maxProbePauseMs = { usual: 30_000, crowded: 300_000 };
const crowdedConnections = 32;

/** Returns the pause of a full share in which `waiting` connections wait for the server. */
function computePauseMs(name: ShareName, waiting: number): number {
  const { limit, firstPauseMs } = shares[name];
  const doubledMs = firstPauseMs * 2 ** (waiting - limit);
  if (name !== 'probes') return doubledMs;
  return Math.min(doubledMs, waiting < crowdedConnections ? maxProbePauseMs.usual : maxProbePauseMs.crowded);
}

const shareByPurpose: Readonly<Record<ConnectionPurpose, ShareName>> = {
  probe: 'probes',
  heartbeat: 'writes',
  ledger: 'writes',
  recovery: 'reserve',
};

/** A TCP handshake that takes longer is not counted: it has probably met a black hole, and costs no server anything. */
const handshakeMs = 100;
/** How long a connection for test writes may go without a single byte while others need its slot. */
const silenceMs = { oldest: 1_000, others: 75 };
/** A shorter wait for a slot is within the accuracy of a measurement. */
const negligibleWaitMs = 150;
/** If another server takes the address over, it resets the connection when the first keepalive arrives. */
const keepAliveMs = 1_000;

/** The `kind` under which a connection's login is tracked. */
export const loginRequest = 'login';

/** paws-top stopped waiting for a request. */
export class AbandonedError extends Error {
  readonly code = 'ECONNABORTED';

  constructor(message = 'no answer') {
    super(message);
  }
}

const reserveScope = new AsyncLocalStorage<true>();

/** The connections that `work` opens come from the reserve, which is for undoing, reading back and cleaning up. */
export const withReservedConnections = <T>(work: () => Promise<T>): Promise<T> => reserveScope.run(true, work);

type Request = { readonly kind: string; readonly sentAt: number; readonly reject: (error: Error) => void };
/** A slot in the queue. `addresses` are those that the endpoint's host name resolves to now; empty if unknown. */
type Waiter = { readonly admit: () => void; addresses: readonly string[] };

/** In place of a list of addresses: the waiting connections count wherever they lead. */
const anyAddress: readonly string[] = [];

const activeShares = new Map<string, Share>();

/** Ends the present pause of each share. Call it after an undo, which a proxy's old connections may not notice for long. */
export const allowExtraConnection = inEveryThread('allowExtraConnection', () => {
  for (const share of activeShares.values()) share.skipsPause = true;
});

/** One share of one endpoint's budget. It exists while it has connections. */
class Share {
  readonly #key: string;
  readonly #name: ShareName;
  readonly #endpoint: Endpoint;
  /** The slots that have been admitted. `#queue` has those that wait for room. */
  readonly #slots = new Set<ConnectionSlot>();
  readonly #queue = new Map<ConnectionSlot, Waiter>();
  #timer: NodeJS.Timeout | undefined;
  #lastAdmittedAt = 0;
  #lastAnswerAt = 0;
  /** A silent connection is given at least this long, and is never abandoned before some login has succeeded. */
  #fastestLoginMs = Number.POSITIVE_INFINITY;
  /** The last period in which a slot had to wait, so that a recovery of the server could have gone unnoticed. */
  heldBack: HeldBack | undefined;
  /** Admits the next slot at once, even beyond the limit. */
  skipsPause = false;

  constructor(key: string, name: ShareName, endpoint: Endpoint) {
    this.#key = key;
    this.#name = name;
    this.#endpoint = endpoint;
  }

  enter(slot: ConnectionSlot, admit: () => void): void {
    const waiter: Waiter = { admit, addresses: anyAddress };
    this.#admitWaiters();
    if (this.#hasRoom(slot, anyAddress)) {
      this.#admit(slot, waiter);
      return;
    }

    this.#queue.set(slot, waiter);
    this.#checkAfter(shares[this.#name].checkIntervalMs);
    void this.#resolveHost(waiter);
  }

  leave(slot: ConnectionSlot): void {
    const wasPresent = this.#slots.delete(slot) || this.#queue.delete(slot);
    if (wasPresent && this.#slots.size + this.#queue.size === 0) activeShares.delete(this.#key);
    this.#checkAfter(0);
  }

  /** Clears `heldBack` if a connection that was waiting all along gets an answer: the wait then hid no recovery. */
  noteAnswer(slot: ConnectionSlot): void {
    this.#lastAnswerAt = performance.now();
    if (this.heldBack !== undefined && slot.admittedAt <= this.heldBack.start) this.heldBack = undefined;
    this.#checkAfter(0);
  }

  /** Clears `heldBack` if a later connection fails: the service was still down, so the wait hid no recovery. */
  noteFailure(slot: ConnectionSlot): void {
    if (this.heldBack !== undefined && slot.admittedAt >= this.heldBack.end) this.heldBack = undefined;
    // A refused attempt occupies nothing, so the next takes its place. HAProxy 3.0 refuses new clients while it still
    // holds those that were connecting when it marked their server down.
    if (!slot.isClosed()) this.skipsPause = true;
  }

  /** Stops counting earlier requests of the same kind. They wait on a server that the endpoint no longer leads to. */
  noteSuccess(slot: ConnectionSlot, request: Request): void {
    if (request.kind === loginRequest)
      this.#fastestLoginMs = Math.min(this.#fastestLoginMs, performance.now() - slot.admittedAt);
    const sentAt = Math.max(request.sentAt, slot.admittedAt);
    for (const other of this.#slots) {
      if (other !== slot && other.login === slot.login) other.overtake(request.kind, sentAt);
    }
    this.noteAnswer(slot);
  }

  /** Resolves the host name again. If it now leads to another server, the old connections do not count against it. */
  async #resolveHost(waiter: Waiter): Promise<void> {
    const { host } = this.#endpoint;
    if (isIP(host) !== 0 || isSocketDirectory(host)) return;
    const answer = await dns.lookup(host, { all: true }).catch(ignoreError('resolve a host name', []));
    waiter.addresses = answer.map(({ address }) => address);
    this.#checkAfter(0);
  }

  #hasRoom({ login }: ConnectionSlot, addresses: readonly string[]): boolean {
    const { limit } = shares[this.#name];
    if (this.#slots.size < limit || this.skipsPause) return true;

    const waiting = [...this.#slots].filter((slot) => slot.isWaitingAt(addresses));
    if (waiting.length < limit) return true;
    // Each login gets one connection, so that a blocked database hides neither the others nor a paused pooler's console.
    if (waiting.every((slot) => slot.login !== login)) return true;
    return performance.now() - this.#lastAdmittedAt >= computePauseMs(this.#name, waiting.length);
  }

  #admit(slot: ConnectionSlot, waiter: Waiter): void {
    this.#queue.delete(slot);
    this.#slots.add(slot);
    this.skipsPause = false;
    this.#lastAdmittedAt = performance.now();
    slot.admittedAt = this.#lastAdmittedAt;
    waiter.admit();
  }

  #admitWaiters(): void {
    for (const [slot, waiter] of this.#queue) {
      if (!this.#hasRoom(slot, waiter.addresses)) continue;

      const now = performance.now();
      // If there is room only because the name now leads to another server, the budget has delayed nothing.
      const hasNameMoved = !this.#hasRoom(slot, anyAddress);
      const start = Math.max(this.#lastAdmittedAt, this.#lastAnswerAt);
      if (!hasNameMoved && now - start > negligibleWaitMs) this.heldBack = { start, end: now };
      this.#admit(slot, waiter);
    }
  }

  /** Closes test connections that get no byte. A proxy then releases them, and a new one may reach the new server. */
  #abandonSilentConnections(): void {
    if (this.#name !== 'writes' || isTunnel(this.#endpoint.via) || this.#queue.size === 0) return;
    const silent = [...this.#slots].filter((slot) => slot.isSilent());
    for (const [index, slot] of silent.entries()) {
      const patienceMs = Math.max(index === 0 ? silenceMs.oldest : silenceMs.others, this.#fastestLoginMs);
      if (performance.now() - slot.admittedAt > patienceMs) slot.close();
    }
  }

  /** Never checks at once, because a connection that has just got an answer may be about to send its next request. */
  #checkAfter(delayMs: number): void {
    if (this.#timer !== undefined && delayMs > 0) return;
    clearTimeout(this.#timer);
    this.#timer = this.#queue.size === 0 ? undefined : setTimeout(this.#check, delayMs);
  }

  readonly #check = (): void => {
    this.#timer = undefined;
    this.#admitWaiters();
    this.#abandonSilentConnections();
    this.#checkAfter(shares[this.#name].checkIntervalMs);
  };
}

type SlotOptions = {
  readonly endpoint: Endpoint;
  /** Identifies the role and the database. */
  readonly login: string;
  readonly purpose: ConnectionPurpose;
  /** Sends the protocol's last message. */
  readonly terminate?: () => void;
};

/** Owns the sockets of one connection. Call `acquire` before opening one, and pass every request through `track`. */
export class ConnectionSlot {
  readonly login: string;
  readonly purpose: ConnectionPurpose;
  /** When the share let it connect, in monotonic ms; infinite until then. */
  admittedAt = Number.POSITIVE_INFINITY;

  readonly #options: SlotOptions;
  readonly #sockets: Socket[] = [];
  readonly #requests = new Set<Request>();
  #share: Share | null = null;
  /**
   * After `close`, the server may still hold the connection. It is `half-closed` if we have sent our end of the stream,
   * and `awaiting-answer` if we keep it open until the server answers.
   */
  #state: 'open' | 'half-closed' | 'awaiting-answer' | 'closed' = 'open';
  /** A later request of the same kind has succeeded elsewhere, so this one waits for a lost server and does not count. */
  #isOvertaken = false;

  constructor(options: SlotOptions) {
    this.#options = options;
    this.login = options.login;
    this.purpose = reserveScope.getStore() ? 'recovery' : options.purpose;
  }

  /** Resolves when the budget has room. Call it within the tracked login, which rejects if the slot is closed first. */
  acquire(): Promise<void> {
    const { endpoint } = this.#options;
    const name = shareByPurpose[this.purpose];
    const key = `${endpoint.host} ${endpoint.port} ${name}`;
    const share = activeShares.get(key) ?? new Share(key, name, endpoint);
    activeShares.set(key, share);
    this.#share = share;
    return new Promise((resolve) => share.enter(this, resolve));
  }

  readonly addSocket = (socket: Socket): void => {
    // Ignore errors between requests. The next one detects that the connection is closed.
    socket.on('error', () => undefined);
    socket.once('close', () => this.#leaveIfDisconnected());
    this.#sockets.push(socket);
    if (this.isClosed()) socket.destroy();
  };

  /** Settles like `send`, or rejects when the slot is closed. Requests of one `kind` wait for the same things. */
  async track<T>(kind: string, send: () => Promise<T>): Promise<T> {
    if (this.isClosed()) throw new AbandonedError();

    const { promise: abandoned, reject } = Promise.withResolvers<never>();
    const request = { kind, sentAt: performance.now(), reject };
    this.#requests.add(request);
    this.#isOvertaken = false;
    return Promise.race([this.#awaitAnswer(request, send), abandoned]);
  }

  async #awaitAnswer<T>(request: Request, send: () => Promise<T>): Promise<T> {
    try {
      const answer = await send();
      this.#share?.noteSuccess(this, request);
      return answer;
    } catch (error) {
      this.#share?.noteFailure(this);
      throw error;
    } finally {
      if (this.#state !== 'half-closed') this.#requests.delete(request);
      if (this.#state === 'awaiting-answer') this.#destroy();
      this.#leaveIfDisconnected();
    }
  }

  /**
   * Rejects the pending requests. The slot stays taken for as long as the server may still work on one. With
   * `awaitsAnswer`, the peer is not told: a pooler would close its side at once, and leave the server's process
   * waiting. A tunnel does the same.
   */
  close({ awaitsAnswer = false } = {}): void {
    if (this.isClosed()) return;
    for (const { reject } of this.#requests) reject(new AbandonedError());

    const socket = this.#sockets.at(-1);
    const isConnected = socket !== undefined && !socket.connecting && !socket.destroyed;
    if (!isConnected || this.#requests.size === 0 || this.#isOvertaken) {
      this.#destroy();
      return;
    }

    // Bytes that arrive from now on show that the server has answered the abandoned request after all.
    const { bytesRead } = socket;
    socket.unref().setKeepAlive(true, keepAliveMs);
    socket.once('close', () => {
      if (socket.bytesRead > bytesRead) this.#share?.noteAnswer(this);
      this.#destroy();
    });
    const isTunnelOpen = isTunnel(this.#options.endpoint.via) && !this.isSilent();
    this.#state = awaitsAnswer || isTunnelOpen ? 'awaiting-answer' : 'half-closed';
    if (this.#state === 'awaiting-answer') return;

    this.#options.terminate?.();
    socket.end().resume();
  }

  isClosed(): boolean {
    return this.#state !== 'open';
  }

  /** Returns the last period in which the budget may have hidden a recovery. */
  heldBack(): HeldBack | undefined {
    return this.#share?.heldBack;
  }

  /** Whether the connection was accepted, but has received nothing. */
  isSilent(): boolean {
    const [socket] = this.#sockets;
    return !this.isClosed() && socket?.connecting === false && this.#sockets.every(({ bytesRead }) => !bytesRead);
  }

  /** Whether it counts against the budget of a server with one of these addresses. An empty list means any. */
  isWaitingAt(addresses: readonly string[]): boolean {
    if (this.#requests.size === 0 || this.#isOvertaken) return false;
    const socket = this.#sockets.at(-1);
    if (socket === undefined) return true;
    if (socket.connecting) return performance.now() - this.admittedAt < handshakeMs;
    return addresses.length === 0 || addresses.includes(socket.remoteAddress ?? '');
  }

  /** Stops counting this connection if its request has that kind, and was sent well before one that has succeeded. */
  overtake(kind: string, sentAt: number): void {
    const [request] = this.#requests;
    if (request?.kind !== kind) return;
    const waitingSince = Math.max(request.sentAt, this.admittedAt);
    if (waitingSince > sentAt - negligibleWaitMs) return;
    this.#isOvertaken = true;
    if (this.isClosed()) this.#destroy();
  }

  #leaveIfDisconnected(): void {
    if (this.#requests.size === 0 && this.#sockets.every(({ destroyed }) => destroyed)) this.#share?.leave(this);
  }

  #destroy(): void {
    this.#state = 'closed';
    this.#options.terminate?.();
    for (const socket of this.#sockets) socket.destroy();
    this.#share?.leave(this);
  }
}
