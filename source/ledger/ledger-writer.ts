/**
 * Sends a drill's test writes to one member, to time an outage as exactly as possible. On each tick, the caller starts a
 * "turn", which is one write, or one check of whether the member accepts writes. If a turn hangs, it may be "unblocked":
 * it goes on waiting on its connection, while the next turn opens another. An old primary also gets writes without a
 * timeout on a spare connection, to catch late acknowledgements.
 *
 * Three cases have rules of their own. In a multi-writer system such as etcd, every member accepts writes. Behind a proxy,
 * each new connection may reach another server. Through a Kubernetes port-forward, a connection is slow to open.
 */

import { loadMultiplier } from '../base/timeout-multiplier.ts';
import { startCountdown, withTimeout } from '../base/wait.ts';
import { AbandonedError } from '../systems/clients/connection-budget.ts';
import { errorMessageOf } from '../systems/clients/failures.ts';
import type { LedgerConnection, LedgerStore, WriteOutcome } from '../systems/contract/drills/ledger-store.ts';
import { findLoginTrouble } from '../systems/find/login-backoff.ts';
import type { MutableWriteAttempt, WriteAttemptLog } from './ledger-attempts.ts';

/**
 * In a multi-writer system, the next write is sent once a write has hung for this long. A write sent while there was no
 * leader may never be answered, and waiting for its timeout would inflate the measured outage.
 */
const unblockAfterMs = 150;
/**
 * A writability check is repeated on a new connection once it has taken `factor` times as long as the previous check,
 * because its connection may be closed already: a port-forward reports that one second late (containerd,
 * sandbox_portforward_linux.go), and Sentinel closes the connections of the replica that it promotes.
 */
const overdueCheck = { factor: 3, minMs: 40 };
/** Less than `unblockAfterMs`, to make up for the time that it takes to open a port-forward. */
const forwardedProxyUnblockMs = 90;
/** Each port-forward costs the API server a TLS handshake, so a member that refuses one is not tried on every tick. */
const forwardedRetryMs = 150;

/**
 * The first port-forward may take this many write timeouts to open and log in. On a busy cluster it can be slow, and
 * attempts that are given up and repeated only slow each other down.
 */
const firstForwardTimeouts = 10;
/** A later port-forward may take this many times as long as the first one did. */
const laterForwardFactor = 3;

type SpareConnection = { readonly connection: LedgerConnection; readonly ready: Promise<boolean> };

type WriterOptions = {
  readonly store: LedgerStore;
  readonly member: string;
  readonly isPortForwarded: boolean;
  readonly timeoutMs: number;
  readonly attemptLog: WriteAttemptLog;
};

/**
 * Writes to one member over one connection, one operation at a time unless one hangs. Each turn attempts a write if the
 * member is believed to be writable, and otherwise checks whether it has become writable.
 */
export class LedgerWriter {
  readonly member: string;
  readonly #store: LedgerStore;
  readonly #isPortForwarded: boolean;
  readonly #timeoutMs: number;
  readonly #attemptLog: WriteAttemptLog;

  readonly #stopping = new AbortController();
  readonly #running = new Set<Promise<void>>();
  /** The connection for the next turn; null if that turn must open one. */
  #current: LedgerConnection | null = null;
  /** The connections that have passed the writability check. */
  readonly #verified = new WeakSet<LedgerConnection>();
  /** A connection opened while the member was healthy, which `forceWrites` uses for writes without a timeout. */
  #spare: SpareConnection | null = null;
  /** The spare connection, once `forceWrites` has put it to use. */
  #noTimeoutConnection: LedgerConnection | null = null;
  /** The connection of the last write that timed out, which stays open until the next write has ended. */
  #timedOutConnection: LedgerConnection | null = null;
  /** Identifies the turn in progress, so that an unblocked turn that ends late does not release its successor. */
  #activeTurn: object | null = null;
  #isNoTimeoutWritePending = false;
  /** Whether the member is believed to accept writes, in which case a turn begins as a write attempt. */
  #isWritable = false;
  #isOldPrimary = false;
  /** How long the last check on an already open connection took. */
  #lastCheckMs: number;
  /** No turn starts before this time, which is set after a port-forward has failed to open. */
  #retryAt = 0;
  /** How long it took to open the first port-forward; null until one has worked. */
  #firstForwardMs: number | null = null;

  constructor(options: WriterOptions) {
    this.member = options.member;
    this.#store = options.store;
    this.#isPortForwarded = options.isPortForwarded;
    this.#timeoutMs = options.timeoutMs;
    this.#attemptLog = options.attemptLog;
    this.#lastCheckMs = options.timeoutMs;
  }

  isBusy(): boolean {
    return this.#activeTurn !== null;
  }

  /** Starts a turn (a write or a writability check) unless one is in progress. Returns true if it began with a write attempt. */
  turn(): boolean {
    if (this.#stopping.signal.aborted) return false;
    if (this.#noTimeoutConnection !== null && !this.#isNoTimeoutWritePending)
      this.#track(this.#turnWithoutTimeout(this.#noTimeoutConnection));
    if (this.#activeTurn !== null || performance.now() < this.#retryAt) return false;

    if (this.#current?.isDead()) this.#drop(this.#current);
    // Once another member accepts writes, an unreachable member is no longer assumed to be the primary.
    if (this.#current === null && this.#attemptLog.isSuperseded(this.member)) this.#isWritable = false;
    const shouldWrite = this.#isWritable || this.#isOldPrimary;
    const attempt = shouldWrite ? this.#attemptLog.begin(this.member, this.#isOldPrimary) : null;
    if (attempt === null && this.#attemptLog.isFull()) return false;

    const token = {};
    this.#activeTurn = token;

    const releaseTurn = () => {
      if (this.#activeTurn === token) this.#activeTurn = null;
    };

    this.#track(this.#turnWithTimeout(attempt, releaseTurn).finally(releaseTurn));
    return attempt !== null;
  }

  /** Treats the member as an old primary: it keeps receiving writes, whatever role it reports. */
  forceWrites(): void {
    if (this.#isOldPrimary || this.#store.isMultiWriter) return;
    this.#isOldPrimary = true;

    const spare = this.#spare === null || this.#spare.connection.isDead() ? this.#openSpare() : this.#spare;
    spare.ready.then((ready) => {
      if (ready && !this.#stopping.signal.aborted) this.#noTimeoutConnection = spare.connection;
    });
  }

  /** Resolves when no operation is in progress, which takes at most the timeouts of a login and a write. */
  async stop(): Promise<void> {
    this.#stopping.abort();
    while (this.#running.size > 0) await Promise.all(this.#running);
    this.#closeTimedOutConnection();
  }

  close(): void {
    this.#stopping.abort();
    this.#closeTimedOutConnection();
    for (const connection of [this.#current, this.#spare?.connection, this.#noTimeoutConnection]) connection?.close();
  }

  /**
   * Checks the connection if necessary, and then writes. `initialAttempt` is null if the member is not believed to be
   * writable; a write may then still follow if the check shows that it has become so.
   */
  async #turnWithTimeout(initialAttempt: MutableWriteAttempt | null, releaseTurn: () => void): Promise<void> {
    let attempt = initialAttempt;
    let deadline = performance.now() + this.#timeoutMs;
    const isNewConnection = this.#current === null;
    const connection = this.#current ?? this.#store.connect(this.member);
    this.#current = connection;

    if (isNewConnection || attempt === null) {
      const unblockTimer = this.#scheduleUnblock(connection, releaseTurn, this.#checkUnblockMs(isNewConnection));
      const checkedAt = performance.now();
      if (isNewConnection) deadline = checkedAt + this.#loginTimeoutMs();
      try {
        this.#isWritable = await withDeadline(connection.check(), deadline);
        this.#recordCheckDuration(performance.now() - checkedAt, isNewConnection);
      } catch (error) {
        this.#dropAfterFailedCheck(connection, isNewConnection);
        this.#endUnsent(attempt, error);
        return;
      } finally {
        clearTimeout(unblockTimer);
      }

      // Restart the timeout, because the login may have used it up, and a write that times out loses its connection.
      if (attempt === null || this.#isWritable) deadline = performance.now() + this.#timeoutMs;
      attempt = this.#applyCheckResult(connection, attempt);
      if (attempt === null) return isNewConnection ? this.#warmUp(connection) : undefined;
    }

    const unblockTimer = this.#scheduleUnblock(connection, releaseTurn, this.#writeUnblockMs());
    const write = connection.write(attempt.id);
    const result = await withDeadline(write, deadline).catch(() => null);
    clearTimeout(unblockTimer);
    this.#closeTimedOutConnection();
    if (result === null) this.#recordTimeout(attempt, write, connection);
    else this.#recordAnswer(attempt, result, connection);
  }

  /** Warms up a replica's connection, so that the first write after its promotion is no slower than others. */
  async #warmUp(connection: LedgerConnection): Promise<void> {
    if (this.#store.isMultiWriter || connection !== this.#current || connection.warmUp === undefined) return;
    await withTimeout(connection.warmUp(), this.#loginTimeoutMs(), () => this.#drop(connection));
  }

  /**
   * Records a timeout, and keeps listening for a late acknowledgement unless another write is waiting too. A new
   * leader's commits wait for its standby, and a new connection would notice the end of that wait too late.
   */
  #recordTimeout(attempt: MutableWriteAttempt, write: Promise<WriteOutcome>, connection: LedgerConnection): void {
    const why = `no answer within ${this.#timeoutMs} ms`;
    this.#attemptLog.end(attempt, {
      outcome: 'indeterminate',
      why,
      isUnanswered: true,
      heldBack: connection.heldBack?.(),
    });
    const isAnotherWriteWaiting = this.#writeUnblockMs() !== null || this.#noTimeoutConnection !== null;
    if (isAnotherWriteWaiting) {
      this.#drop(connection);
      return;
    }

    if (connection === this.#current) this.#current = null;
    this.#timedOutConnection = connection;
    void write.then(({ outcome }) => {
      if (this.#timedOutConnection !== connection) return;
      if (outcome === 'acked') this.#resumeAfterLateAck(attempt, connection);
      else this.#closeTimedOutConnection();
    });
  }

  /** Makes `connection` current again. A turn that is in progress closes its own connection when it ends. */
  #resumeAfterLateAck(attempt: MutableWriteAttempt, connection: LedgerConnection): void {
    this.#attemptLog.acknowledgeLate(attempt);
    if (this.#activeTurn === null) this.#current?.close();
    this.#activeTurn = null;
    this.#current = connection;
    this.#timedOutConnection = null;
  }

  #closeTimedOutConnection(): void {
    this.#timedOutConnection?.close();
    this.#timedOutConnection = null;
  }

  /** Grows with the machine's load. If a busy machine never finished a login, the outage would seem endless. */
  #loginTimeoutMs(): number {
    const timeoutMs = this.#timeoutMs * loadMultiplier();
    if (!this.#isPortForwarded) return timeoutMs;
    if (this.#firstForwardMs === null) return firstForwardTimeouts * this.#timeoutMs;
    return Math.max(timeoutMs, laterForwardFactor * this.#firstForwardMs);
  }

  #recordCheckDuration(durationMs: number, isNewConnection: boolean): void {
    if (this.#isPortForwarded) this.#firstForwardMs ??= durationMs;
    if (!isNewConnection) this.#lastCheckMs = durationMs;
  }

  #dropAfterFailedCheck(connection: LedgerConnection, isNewConnection: boolean): void {
    this.#drop(connection);
    if (isNewConnection && this.#isPortForwarded && !this.#store.isProxy)
      this.#retryAt = performance.now() + forwardedRetryMs;
  }

  #endUnsent(attempt: MutableWriteAttempt | null, error: unknown): void {
    if (attempt === null) return;
    this.#attemptLog.end(attempt, {
      outcome: 'failed',
      why: `not sent: ${errorMessageOf(error)}`,
      isUnanswered: error instanceof AbandonedError,
      ownTrouble: findLoginTrouble(error),
    });
  }

  /** Keeps or closes a connection that has answered its check. Returns the attempt to send, or null to end the turn. */
  #applyCheckResult(connection: LedgerConnection, attempt: MutableWriteAttempt | null): MutableWriteAttempt | null {
    if (this.#isWritable) {
      // Keep the first connection that succeeds. Otherwise a slow link would reconnect for every write.
      const hasVerifiedConnection = this.#current !== null && this.#verified.has(this.#current);
      if (this.#store.isProxy && !hasVerifiedConnection) this.#current = connection;
      this.#verified.add(connection);
    } else if (!this.#isOldPrimary) {
      if (this.#store.isProxy) this.#dropReadOnlyConnection(connection);
      else this.#closeUnlessCurrent(connection);
      this.#endUnsent(attempt, 'read-only member');
      return null;
    }

    if (attempt !== null) return attempt;

    // A turn that began as a mere check writes at once, unless all members accept writes and share them in rotation.
    if (this.#store.isMultiWriter || this.#stopping.signal.aborted) {
      this.#closeUnlessCurrent(connection);
      return null;
    }
    return this.#attemptLog.begin(this.member, this.#isOldPrimary);
  }

  /** After `afterMs`, lets the next turn start without waiting for this one. */
  #scheduleUnblock(
    connection: LedgerConnection,
    releaseTurn: () => void,
    afterMs: number | null,
  ): NodeJS.Timeout | undefined {
    if (afterMs === null) return undefined;
    return setTimeout(() => {
      if (this.#current === connection) this.#current = null;
      releaseTurn();
    }, afterMs);
  }

  /**
   * Returns how long a check may take before the next turn starts without it; null to wait for the check. A new
   * connection may do better only through a proxy, or in place of a port-forward that may have been closed.
   */
  #checkUnblockMs(isNewConnection: boolean): number | null {
    if (!this.#isPortForwarded) return this.#store.isProxy ? unblockAfterMs : null;
    if (this.#firstForwardMs === null) return null;
    // If port-forwards are slow to open, wait longer, so that only about three are opening at a time.
    if (this.#store.isProxy) return Math.max(forwardedProxyUnblockMs, this.#firstForwardMs / 3);
    if (isNewConnection) return null;
    return Math.max(overdueCheck.minMs, overdueCheck.factor * this.#lastCheckMs);
  }

  /** Null if the next turn waits for a slow write. Through a proxy, another write would hang on the same server. */
  #writeUnblockMs(): number | null {
    return this.#store.isMultiWriter && !this.#store.isProxy ? unblockAfterMs : null;
  }

  #recordAnswer(attempt: MutableWriteAttempt, result: WriteOutcome, connection: LedgerConnection): void {
    this.#attemptLog.end(attempt, { ...result, heldBack: connection.heldBack?.() });
    this.#closeUnlessCurrent(connection);

    if (result.outcome === 'acked') {
      if (this.#spare === null && !this.#store.isMultiWriter) this.#openSpare();
      return;
    }
    if (result.outcome === 'indeterminate') {
      this.#drop(connection);
    } else if (result.readOnly) {
      this.#isWritable = false;
      if (this.#store.isProxy) this.#dropReadOnlyConnection(connection);
    }
  }

  /**
   * The proxy routed to a read-only server. Drops the connection, but goes on treating the proxy as writable, since the
   * next connection may reach another server.
   */
  #dropReadOnlyConnection(connection: LedgerConnection): void {
    this.#drop(connection);
    this.#isWritable = true;
  }

  #openSpare(): SpareConnection {
    const opened = this.#store.connect(this.member);
    const ready = withDeadline(opened.check(), performance.now() + this.#timeoutMs).then(
      () => true,
      () => {
        opened.close();
        return false;
      },
    );
    this.#spare = { connection: opened, ready };
    return this.#spare;
  }

  async #turnWithoutTimeout(connection: LedgerConnection): Promise<void> {
    const attempt = connection.isDead() ? null : this.#attemptLog.begin(this.member, this.#isOldPrimary);
    if (attempt === null) return this.#dropNoTimeoutConnection(connection);

    this.#isNoTimeoutWritePending = true;
    const result = await this.#awaitWriteUntilStopped(connection.write(attempt.id), attempt.sentAt);
    this.#attemptLog.end(attempt, result);
    if (result.outcome !== 'acked') this.#dropNoTimeoutConnection(connection);
    this.#isNoTimeoutWritePending = false;
  }

  #dropNoTimeoutConnection(connection: LedgerConnection): void {
    connection.close();
    this.#noTimeoutConnection = null;
  }

  /** Waits for the write without a timeout while the ledger runs. Once the ledger stops, the normal timeout applies. */
  #awaitWriteUntilStopped(write: Promise<WriteOutcome>, sentAt: number): Promise<WriteOutcome> {
    return new Promise((resolve) => {
      let cancelCountdown = () => {};

      const onStop = () => {
        const remainingMs = Math.max(0, sentAt + this.#timeoutMs - performance.now());
        cancelCountdown = startCountdown(remainingMs, () =>
          resolve({ outcome: 'indeterminate', why: 'no answer before the drill ended', isUnanswered: true }),
        );
      };

      if (this.#stopping.signal.aborted) onStop();
      else this.#stopping.signal.addEventListener('abort', onStop, { once: true });
      write.then((result) => {
        cancelCountdown();
        this.#stopping.signal.removeEventListener('abort', onStop);
        resolve(result);
      });
    });
  }

  #drop(connection: LedgerConnection): void {
    connection.close();
    if (connection === this.#current) this.#current = null;
  }

  #closeUnlessCurrent(connection: LedgerConnection): void {
    if (connection !== this.#current) connection.close();
  }

  #track(work: Promise<void>): void {
    this.#running.add(work);
    work.finally(() => this.#running.delete(work));
  }
}

/** The minimum timeout, so that an operation has a chance to finish even if earlier steps used up the time. */
const minTimeoutMs = 50;

/** Settles like `work`, or rejects at the deadline. The work itself continues until its connection is closed. */
const withDeadline = <T>(work: Promise<T>, deadline: number): Promise<T> =>
  withTimeout(work, Math.max(minTimeoutMs, deadline - performance.now()), () => {
    throw new AbandonedError('no answer before the timeout');
  });
