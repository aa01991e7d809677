/**
 * Sends the test writes of `paws-top measure`. They use new connections, to find out when a client that reconnects could
 * write again. No write waits for another, so a connection that hangs does not lengthen an outage.
 * Each tick either opens a connection and writes on it, or reuses the newest one that worked. Asking a new connection
 * for its server's identity doubles as the test read.
 */
import { setMaxListeners } from 'node:events';
import { withTimeout } from '../../base/wait.ts';
import { createWriteAttemptLog, type WriteAttemptLog } from '../../ledger/ledger-attempts.ts';
import type { ClientRoute, ServerIdentity } from '../../systems/contract/drills/client-route.ts';
import type { WriteOutcome } from '../../systems/contract/drills/ledger-store.ts';
import { maxAttempts } from '../run/session.ts';
import { type Connected, connectToWritableServer } from './connect.ts';
import { createRequestLane } from './request-lane.ts';

/** The interval between new connections, which cost far more than writes. Writes in between reuse the newest. */
export const connectIntervalMs = 100;
/** The shorter interval that applies while no connection is known to work. */
const reconnectIntervalMs = 50;
/** A connection is reused for at most this long, unless logins are slow. */
const maxConnectionAgeMs = 250;
/** A failure is outdated if its request was sent more than this long before the last acknowledgement. */
const maxFailureAgeMs = 250;
/** Caps the login time estimate at the first login's plus this, since a login during an outage is not typical. */
const maxLoginDelayMs = 500;
/** While connections fail at once, they are retried at twice the rate, but no faster than this, to time the recovery. */
const minRetryIntervalMs = 5;
/**
 * This many connection attempts, and every write, wait for `patientTimeoutMs`, to show how long a client would have waited.
 * Further attempts only look for a way around those, and give up early. The connection budget limits them all.
 */
const maxPatientConnects = 4;
const patientTimeoutMs = 60_000;
/** The limit of unanswered writes per server. Each occupies a server process, even after its client has left. */
const maxWaitingWrites = 3;
/** How long the requests in flight may take once the measurement ends. */
const stopGraceMs = 1_000;

export const noAnswerText = 'no answer';
const readOnlyText = 'the server is read-only';

type OpenConnection = Connected & { readonly openedAt: number };
type PendingWrite = { readonly server: string; readonly sentAt: number };

type WriterOptions = {
  readonly perSecond: number;
  /** The timeout of the connection attempts that give up early. */
  readonly connectTimeoutMs: number;
  /** How long the first connection took to answer. */
  readonly firstLoginMs: number;
  readonly onAck: (connected: Connected) => void;
};

/** Identifies a server process. A restart gives it a new key, provided that the server reveals its `instance`. */
export const serverKeyOf = ({ name, instance }: ServerIdentity): string => instance ?? name;

/** Writes from its construction until `stop`. */
export class ClientWriter {
  readonly #route: ClientRoute;
  readonly #options: WriterOptions;
  readonly #periodMs: number;
  readonly #retryIntervalMs: number;

  readonly log: WriteAttemptLog;
  /** These two record when requests ended and how, for the charts. `log` also has each write's id. */
  readonly writes = createRequestLane();
  readonly reads = createRequestLane();

  readonly #running = new Set<Promise<void>>();
  readonly #abandoning = new AbortController();
  /** The unanswered writes. A write is removed early if the same server acknowledges a later one. */
  readonly #waiting = new Set<PendingWrite>();
  readonly #inUse = new Set<Connected>();
  /** The connection that the next write may reuse: the newest one on which a write was acknowledged. */
  #newest: OpenConnection | null = null;
  #lastAck = { target: '', at: Number.NEGATIVE_INFINITY };
  #lastFailureAt = Number.NEGATIVE_INFINITY;
  /** The number of connection attempts in progress. */
  #connecting = 0;
  /** How many of those attempts wait for `patientTimeoutMs`. */
  #patientConnects = 0;
  /** How long the last new connection took to answer. */
  #loginMs: number;
  #lastConnectAttemptAt = Number.NEGATIVE_INFINITY;
  /** When the next tick is due. */
  #dueAt = performance.now();
  #timer: NodeJS.Timeout;

  constructor(route: ClientRoute, options: WriterOptions) {
    this.#route = route;
    this.#options = options;
    this.#periodMs = 1000 / options.perSecond;
    this.#retryIntervalMs = Math.max(minRetryIntervalMs, this.#periodMs / 2);
    this.#loginMs = options.firstLoginMs;
    this.log = createWriteAttemptLog(route.run, maxAttempts);

    setMaxListeners(0, this.#abandoning.signal);
    this.#timer = setTimeout(this.#tick);
    // `ownTrouble` marks a failure that paws-top caused itself, as with an expired token. The charts leave those out.
    this.log.onEnd(({ outcome, ownTrouble }) => {
      if (ownTrouble === undefined) this.writes.record(outcome ?? 'indeterminate');
    });
  }

  /** Requests in flight get a moment to finish. A write that does not is indeterminate. */
  async stop(): Promise<void> {
    clearTimeout(this.#timer);
    await withTimeout(Promise.all(this.#running), stopGraceMs, () => null);
    this.#abandoning.abort();
    for (const attempt of this.log.attempts)
      this.log.end(attempt, { outcome: 'indeterminate', why: noAnswerText, isUnanswered: true });
    for (const { connection } of this.#inUse) connection.close();
    this.#replaceNewest(null);
  }

  #hasFailedSinceLastAck(): boolean {
    return this.#lastFailureAt > this.#lastAck.at;
  }

  #areWritesSucceeding(now: number): boolean {
    const isAckRecent = now - this.#lastAck.at < 3 * Math.max(this.#periodMs, connectIntervalMs);
    return isAckRecent && this.#lastAck.at > this.#lastFailureAt;
  }

  /** Returns the newest connection, if it is idle and recent enough to stand in for a new one. */
  #findUsableConnection(now: number): OpenConnection | null {
    if (this.#newest === null || this.#inUse.has(this.#newest)) return null;
    const maxAgeMs = Math.max(maxConnectionAgeMs, 4 * this.#loginMs);
    return now - this.#newest.openedAt < maxAgeMs ? this.#newest : null;
  }

  /**
   * Returns how long after the last connection attempt the next one is due. The interval grows with the time that a login
   * takes, because overlapping slow logins could keep a busy server or pooler from ever catching up.
   */
  #chooseConnectIntervalMs(hasWorkingConnection: boolean): number {
    if (this.#hasFailedSinceLastAck() && this.#connecting === 0) return this.#retryIntervalMs;
    if (hasWorkingConnection) return Math.max(connectIntervalMs, 2 * this.#loginMs);
    return this.#connecting === 0 ? reconnectIntervalMs : Math.max(reconnectIntervalMs, this.#loginMs);
  }

  readonly #tick = (): void => {
    if (this.log.isFull()) return;

    const now = performance.now();
    const usable = this.#findUsableConnection(now);
    const hasWorkingConnection = usable !== null || now - this.#lastAck.at < reconnectIntervalMs;
    const waitMs = this.#chooseConnectIntervalMs(hasWorkingConnection);

    // Allow a quarter of a period, because ticks are closer together after a timer has fired late.
    const isConnectDue = now - this.#lastConnectAttemptAt >= waitMs - this.#periodMs / 4;
    if (isConnectDue) this.#track(this.#connectAndWrite());
    else if (usable !== null) this.#track(this.#write(usable, now));

    // After a failure, tick at the retry rate until a write succeeds.
    const intervalMs = this.#hasFailedSinceLastAck() ? Math.min(this.#periodMs, this.#retryIntervalMs) : this.#periodMs;
    this.#dueAt = Math.max(this.#dueAt + intervalMs, now);
    this.#timer = setTimeout(this.#tick, this.#dueAt - now);
  };

  #track(work: Promise<void>): void {
    this.#running.add(work);
    void work.finally(() => this.#running.delete(work));
  }

  #countWaitingWrites(server: ServerIdentity): number {
    return [...this.#waiting].filter((pending) => pending.server === serverKeyOf(server)).length;
  }

  #forgetOvertakenWrites(acked: PendingWrite): void {
    for (const other of this.#waiting) {
      if (other.server === acked.server && other.sentAt < acked.sentAt) this.#waiting.delete(other);
    }
  }

  #replaceNewest(next: OpenConnection | null): void {
    if (this.#newest !== null && !this.#inUse.has(this.#newest)) this.#newest.connection.close();
    this.#newest = next;
  }

  async #connectAndWrite(): Promise<void> {
    const sentAt = performance.now();
    const isPatient = this.#patientConnects < maxPatientConnects;
    let hasRead = false;

    this.#lastConnectAttemptAt = sentAt;
    this.#connecting += 1;
    if (isPatient) this.#patientConnects += 1;
    const areWritesSucceeding = this.#areWritesSucceeding(sentAt);
    if (!areWritesSucceeding) this.#route.refreshTargets?.();
    const result = await connectToWritableServer(this.#route, {
      targets: areWritesSucceeding ? [this.#lastAck.target] : this.#route.targets,
      timeoutMs: isPatient ? patientTimeoutMs : this.#options.connectTimeoutMs,
      signal: this.#abandoning.signal,
      accepts: (server) => this.#countWaitingWrites(server) < maxWaitingWrites,
      onRead: () => {
        hasRead = true;
        this.#loginMs = Math.min(this.#options.firstLoginMs + maxLoginDelayMs, performance.now() - sentAt);
        this.reads.record('acked');
      },
    });
    this.#connecting -= 1;
    if (isPatient) this.#patientConnects -= 1;
    const ownTrouble = result.outcome === 'failed' ? result.ownTrouble : undefined;
    if (!hasRead && ownTrouble === undefined)
      this.reads.record(result.outcome === 'failed' ? 'failed' : 'indeterminate');

    if (result.outcome === 'connected') {
      // This connection is reused only after its first write is acknowledged, because a first write is slow.
      return this.#write({ ...result, openedAt: performance.now() }, sentAt);
    }
    // `declined` means that the writable server already has `maxWaitingWrites`, so nothing was sent to it.
    if (result.outcome === 'declined' || result.outcome === 'no-answer') return this.writes.record('indeterminate');

    // No writable server was found. That counts as a failed write, although nothing was sent.
    const attempt = this.log.begin(this.#route.name, false, sentAt);
    const why = result.outcome === 'failed' ? result.why : readOnlyText;
    if (attempt !== null) this.log.end(attempt, { outcome: 'failed', why, ownTrouble });
    this.#noteFailure(sentAt);
  }

  async #write(connected: OpenConnection, sentAt: number): Promise<void> {
    const { connection, server, target } = connected;
    const attempt = this.#abandoning.signal.aborted ? null : this.log.begin(server.name, false, sentAt);
    if (attempt === null) return connection.close();

    const pending = { server: serverKeyOf(server), sentAt: performance.now() };
    this.#waiting.add(pending);
    this.#inUse.add(connected);

    const unanswered = (): WriteOutcome => ({ outcome: 'indeterminate', why: noAnswerText, isUnanswered: true });
    const result = await withTimeout(connection.write(attempt.id), patientTimeoutMs, unanswered);
    this.log.end(attempt, { ...result, heldBack: connection.heldBack?.() });
    this.#waiting.delete(pending);
    this.#inUse.delete(connected);

    if (result.outcome !== 'acked') {
      if (connected === this.#newest) this.#replaceNewest(null);
      else connection.close();
      return this.#noteFailure(sentAt);
    }

    if (connected.openedAt > (this.#newest?.openedAt ?? 0)) this.#replaceNewest(connected);
    if (connected !== this.#newest) connection.close();
    this.#forgetOvertakenWrites(pending);
    this.#lastAck = { target, at: performance.now() };
    this.#options.onAck(connected);
  }

  #noteFailure(sentAt: number): void {
    if (sentAt < this.#lastAck.at - maxFailureAgeMs) return;
    this.#lastFailureAt = performance.now();
    this.#replaceNewest(null);
  }
}
