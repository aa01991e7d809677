/**
 * Lets inspections and the doctor read through the connection that polls a member, and reuse its recent answers.
 *
 * The connection is shared only while its last poll has succeeded, and carries one request at a time. A request that
 * cannot have it soon opens a connection of its own, so nothing waits for a request that hangs.
 */
import { timeoutMultiplier } from '../../base/timeout-multiplier.ts';
import { startCountdown } from '../../base/wait.ts';
import type { MemberAccess } from '../../model/access.ts';
import { AbandonedError } from './connection-budget.ts';

/** A connection that is reused between probes, until it fails or `isDead` reports that it is unusable. */
export type ProbeConnection = {
  /** Destroys the sockets at once, because a hung peer would block a graceful close. */
  close(): void;
  isDead?(): boolean;
};

/** A request that changes nothing, on the server or in the session, because it may be sent twice. */
export type ReadRequest<Connection, Answer> = {
  /** Requests with the same key ask the same question. */
  readonly key: string;
  readonly send: (connection: Connection) => Promise<Answer>;
  /** Whether a recent answer will do. A clock or a counter needs a new one. */
  readonly mayBeRecalled?: boolean;
};

/** An answer is forgotten after this long, or when the next poll begins. So it is never older than the snapshot. */
const maxAnswerAgeMs = 1_000;
/** The fraction of a poll's timeout for which one request waits for another. */
const maxWaitShare = 0.25;

type Answered<Answer> = { readonly answer: Answer };

/** The shared connection of one member. Its probe reports each poll to it. */
export class MemberReader<Connection extends ProbeConnection> {
  readonly #maxWaitMs: number;
  readonly #onUsableChange: (isUsable: boolean) => void;
  readonly #answers = new Map<string, Answered<unknown> & { readonly at: number }>();
  /** The keys of the requests that have held up a poll. They do not get the connection again. */
  readonly #slowKeys = new Set<string>();
  #connection: Connection | null = null;
  /** The number of polls in progress. They take precedence over all other requests. */
  #pendingPolls = 0;
  /** The key of the request that has the connection. */
  #pendingKey: string | null = null;
  /** Resolved and replaced at each change of the fields above, to wake those that wait for the connection. */
  #changed = Promise.withResolvers<void>();

  constructor(pollTimeoutMs: number, onUsableChange: (isUsable: boolean) => void) {
    this.#maxWaitMs = maxWaitShare * pollTimeoutMs;
    this.#onUsableChange = onUsableChange;
  }

  /** Null unless the last poll has succeeded, and its connection is still open. */
  get connection(): Connection | null {
    return this.#connection?.isDead?.() ? null : this.#connection;
  }

  /** Keeps further requests off the connection until `endPoll`. Returns `busy` if a request is still using it. */
  beginPoll(): 'free' | 'busy' {
    this.#pendingPolls += 1;
    this.#answers.clear();
    return this.#pendingKey === null ? 'free' : 'busy';
  }

  /** Waits for the request that has the connection. Returns false if it is too slow; the caller must then reconnect. */
  async reclaim(): Promise<boolean> {
    await this.#waitWhile(
      () => this.#pendingKey !== null,
      () => {},
    );
    if (this.#pendingKey === null) return true;

    this.#slowKeys.add(this.#pendingKey);
    this.withdraw();
    return false;
  }

  /** `connection` is null if the poll has failed. */
  endPoll(connection: Connection | null): void {
    this.#pendingPolls -= 1;
    if (connection === null) {
      this.withdraw();
      return;
    }

    this.#connection = connection;
    this.#onUsableChange(true);
    this.#notify();
  }

  /** Stops sharing the connection, and forgets its answers. */
  withdraw(): void {
    this.#connection = null;
    this.#pendingKey = null;
    this.#answers.clear();
    this.#onUsableChange(false);
    this.#notify();
  }

  /** Keeps an answer that the running poll has received. */
  remember(key: string, answer: unknown): void {
    this.#answers.set(key, { answer, at: performance.now() });
  }

  /** Returns a recent answer, without sending anything. */
  recall<Answer>(key: string): Answered<Answer> | null {
    const remembered = this.#answers.get(key);
    if (remembered === undefined || this.#pendingPolls > 0 || this.connection === null) return null;
    return performance.now() - remembered.at <= maxAnswerAgeMs ? (remembered as Answered<Answer>) : null;
  }

  /** Returns null if the caller must send the request itself, because the connection is busy or was lost. */
  async read<Answer>(request: ReadRequest<Connection, Answer>): Promise<Answered<Answer> | null> {
    if (this.#slowKeys.has(request.key)) return null;

    const isBusy = (): boolean => this.#pendingPolls > 0 || this.#pendingKey !== null;
    return this.#waitWhile(
      () => isBusy() && this.connection !== null,
      () => (isBusy() ? null : this.#recallOrSend(request)),
    );
  }

  async #recallOrSend<Answer>(request: ReadRequest<Connection, Answer>): Promise<Answered<Answer> | null> {
    const { key, send, mayBeRecalled } = request;
    const { connection } = this;
    const recalled = mayBeRecalled ? this.recall<Answer>(key) : null;
    if (recalled !== null || connection === null) return recalled;

    this.#pendingKey = key;
    try {
      const answer = await send(connection);
      if (mayBeRecalled && this.#pendingPolls === 0 && this.connection === connection) this.remember(key, answer);
      return { answer };
    } catch (error) {
      // If the shared connection was lost meanwhile, the error is not the request's, and the caller sends it again.
      if (this.connection === connection) throw error;
      return null;
    } finally {
      if (this.#connection === connection) this.#pendingKey = null;
      this.#notify();
    }
  }

  /** Calls `next` when the condition ends or the wait is too long, before any other waiter can take the connection. */
  async #waitWhile<T>(condition: () => boolean, next: () => T): Promise<Awaited<T>> {
    if (!condition()) return await next();

    let isLate = false;
    const stopCountdown = startCountdown(this.#maxWaitMs * timeoutMultiplier(), () => {
      isLate = true;
      this.#notify();
    });
    while (condition() && !isLate) await this.#changed.promise;
    stopCountdown();
    return await next();
  }

  #notify(): void {
    this.#changed.resolve();
    this.#changed = Promise.withResolvers();
  }
}

/** The readers of one protocol. Other settings, such as another login or database, never lead to the same reader. */
export class MemberReaders<Connection extends ProbeConnection> {
  /** Maps each reader to its connection settings as JSON. Two can be equal: a drill and the screen may poll one member. */
  readonly #usable = new Map<MemberReader<Connection>, string>();

  /** Creates the reader of a probe, which passes it to `createPersistentProbe`. */
  create(access: MemberAccess, pollTimeoutMs: number): MemberReader<Connection> {
    const settings = JSON.stringify(access);
    const reader = new MemberReader<Connection>(pollTimeoutMs, (isUsable) => {
      if (isUsable) this.#usable.set(reader, settings);
      else this.#usable.delete(reader);
    });
    return reader;
  }

  find(access: MemberAccess): MemberReader<Connection> | null {
    const wanted = JSON.stringify(access);
    for (const [reader, settings] of this.#usable) {
      if (settings === wanted && reader.connection !== null) return reader;
    }
    return null;
  }
}

/** A series of reads from one member. The caller sets their timeout. */
export type MemberReads<Connection> = {
  read<Answer>(request: ReadRequest<Connection, Answer>): Promise<Answer>;
  /** Closes the connection that was opened for these reads, if any. The shared one stays open. */
  close(): void;
};

/** Reads through `reader` where it can. Otherwise, it calls `connect` for a connection of its own. */
export function openMemberReads<Connection extends ProbeConnection>(
  reader: MemberReader<Connection> | null,
  connect: () => Connection,
): MemberReads<Connection> {
  let own: Connection | null = null;
  let isClosed = false;

  return {
    async read(request) {
      const shared = await reader?.read(request);
      if (shared != null) return shared.answer;
      if (isClosed) throw new AbandonedError();

      if (own?.isDead?.()) {
        own.close();
        own = null;
      }
      own ??= connect();
      return request.send(own);
    },
    close() {
      isClosed = true;
      own?.close();
    },
  };
}
