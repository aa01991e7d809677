/**
 * Finds out which rows each request has changed. A *reading* asks a server for all changes since the previous one, by
 * any client. Each changed row is given to its *owner*, the request whose statements can have caused it. Where that is
 * unclear, the table is marked as unread for the requests concerned. Readings never overlap.
 */
import { StackError } from '../../base/errors.ts';
import { type RowReader, type RowReading, readingIntervalMs } from '../../systems/contract/relay/rows.ts';
import { isInDoubt, isStored } from '../trace/stored.ts';
import type { TracedStatement } from '../trace/types.ts';
import { hideId } from '../trace/values.ts';
import { decodeBytes } from './cells.ts';
import { allTables, type RequestRows, type StoredChange, toTableId } from './types.ts';

/** One for each relay. `open` is null if no server can be asked. */
export type RowSource = { readonly system: string; readonly open: (() => RowReader) | null };
export type RowOwner = { readonly id: string; readonly rows: RequestRows };
/** Returns the requests for which a statement writes. Background work has none. */
type FindOwners = (statement: TracedStatement) => readonly RowOwner[];

const maxFailures = 3;
const maxPendingStatements = 20_000;
const maxKeptCharacters = 128_000_000;
const sharedTableReason = 'other work changed it at the same time';

const mayHaveWritten = ({ changes }: TracedStatement): boolean =>
  changes.some((change) => isStored(change) || isInDoubt(change));

function carriesId({ before, after, exactKey }: StoredChange, id: string): boolean {
  const mentions = (texts: readonly (string | null | undefined)[]): boolean =>
    texts.map((text) => decodeBytes(text ?? '')).some((text) => hideId(text, id) !== text);
  return mentions([exactKey, ...Object.values(after ?? before ?? {})]);
}

class ServerWatch {
  /** The writes whose rows have not been read yet. */
  readonly pending = new Set<TracedStatement>();
  /** The tables that change while no request is in progress, so that a change there may be background work. */
  readonly #busyTables = new Set<string>();
  readonly #source: RowSource;
  /** The index of `#source` among the sources, as in a statement's `server`. */
  readonly #server: number;
  readonly #findOwners: FindOwners;
  #reader: RowReader | null = null;
  #failures = 0;
  #keptCharacters = 0;
  /** The reason to report if a reading yields nothing. The initial one applies if the source cannot be opened. */
  #lastFailure = 'no primary accepts the login of paws-top';

  constructor(source: RowSource, server: number, findOwners: FindOwners) {
    this.#source = source;
    this.#server = server;
    this.#findOwners = findOwners;
  }

  async read(isIdle: boolean): Promise<void> {
    // A statement that ends during the reading may show in this one or in the next, so it counts for both.
    const ended = [...this.pending].filter(({ fate }) => fate !== 'open');
    const readAt = Date.now();
    const reading = await this.#takeReading();
    const statements = this.#listWriters();
    if (reading === null) this.#markUnread(statements, allTables, this.#lastFailure);
    else this.#distribute(reading, statements, isIdle, readAt);
    for (const statement of ended) this.pending.delete(statement);
  }

  close(): void {
    this.#reader?.close();
    this.#reader = null;
  }

  #listWriters(): TracedStatement[] {
    const isUnderWay = (statement: TracedStatement) =>
      statement.fate === 'open' && this.#findOwners(statement).length > 0;
    return [...this.pending].filter((statement) => mayHaveWritten(statement) || isUnderWay(statement));
  }

  /** Returns null if it is unknown what has changed since the last call. */
  async #takeReading(): Promise<RowReading | null> {
    if (this.#source.open === null || this.#failures >= maxFailures) return null;
    try {
      if (this.#keptCharacters > maxKeptCharacters || this.pending.size >= maxPendingStatements)
        throw new StackError('precondition', 'the requests have changed too much data');
      // A new reader's first reading only marks the start, and so has no changes.
      const isFirst = this.#reader === null;
      this.#reader ??= this.#source.open();
      const reading = await this.#reader.read(async () => this.#listWriters());
      if (isFirst) {
        if (this.#failures === 0) this.#lastFailure = 'the application was starting';
        return null;
      }
      this.#failures = 0;
      return reading;
    } catch (error) {
      if (!(error instanceof StackError)) throw error;
      this.close();
      this.#failures++;
      this.#lastFailure = error.message;
      return null;
    }
  }

  #distribute(
    { changes, unread }: RowReading,
    statements: readonly TracedStatement[],
    isIdle: boolean,
    readAt: number,
  ): void {
    const place = { server: this.#server, system: this.#source.system, readAt };
    for (const { table, why } of unread) this.#markUnread(this.#linkWriters(statements, table), table, why);

    for (const [table, rows] of Map.groupBy(changes, (change) => change.table)) {
      const writers = this.#linkWriters(statements, table);
      const suspects = writers.length > 0 ? writers : statements;
      const owners = this.#listOwners(suspects);
      if (isIdle && this.#listOwners(writers).length === 0) this.#busyTables.add(table);
      // Background work counts as a writer only if its answer has a row count (`isCounted`). A poller's function or
      // script has none and may reach any table, but `#busyTables` has those that it changed during the idle time.
      const hasOtherWriter = writers.some(
        (writer) => this.#findOwners(writer).length === 0 && writer.changes.some(({ isCounted }) => isCounted),
      );
      const isShared = owners.length > 1 || hasOtherWriter || this.#busyTables.has(table);
      const unowned = rows.filter((row) => !this.#giveToOwner({ ...row, ...place }, owners, isShared));
      if (unowned.length > 0) this.#markUnread(suspects, table, sharedTableReason);
    }
  }

  /** Gives the row to its request, and returns whether that is known. In a shared table, only an id in the row can tell. */
  #giveToOwner(change: StoredChange, owners: readonly RowOwner[], isShared: boolean): boolean {
    // An updated row must have had the id before the update too.
    const isOwnRow = ({ id }: RowOwner): boolean =>
      carriesId(change, id) && (change.before === null || carriesId({ ...change, after: null }, id));
    const [owner, ...others] = isShared ? owners.filter(isOwnRow) : owners;
    if (owner === undefined || others.length > 0) return false;
    owner.rows.changes.push(change);
    this.#keptCharacters += JSON.stringify(change).length;
    return true;
  }

  /** Returns the statements that can reach the table, and records in each what the catalog says about it. */
  #linkWriters(statements: readonly TracedStatement[], table: string): TracedStatement[] {
    const tableId = toTableId({ server: this.#server, table });
    const writers = statements.filter((statement) => this.#reader?.mayChange(statement, table));
    for (const writer of writers) {
      writer.tables = [...new Set(writer.tables).add(tableId)];
      if (this.#reader?.hasNoTriggers?.(writer)) writer.hasNoTriggers = true;
    }
    return writers;
  }

  #listOwners(statements: readonly TracedStatement[]): RowOwner[] {
    return [...new Set(statements.flatMap(this.#findOwners))];
  }

  #markUnread(statements: readonly TracedStatement[], table: string, why: string): void {
    for (const { rows } of this.#listOwners(statements))
      rows.unread.push({ server: this.#server, system: this.#source.system, table, why });
  }
}

export class RowWatch {
  readonly #servers: readonly ServerWatch[];
  /** The latest reading. The next one waits for it. */
  #lastReading: Promise<unknown> = Promise.resolve();
  #timer: NodeJS.Timeout | undefined;
  #state: 'paused' | 'watching' | 'closed' = 'paused';
  /** True during `learnIdle`, when no request is in progress. */
  #isIdle = false;

  constructor(sources: readonly RowSource[], findOwners: FindOwners) {
    this.#servers = sources.map((source, server) => new ServerWatch(source, server, findOwners));
  }

  add(statement: TracedStatement): void {
    const pending = this.#servers[statement.server]?.pending;
    if (statement.role === 'write' && pending && pending.size < maxPendingStatements) pending.add(statement);
  }

  /** Whether one of these statements has written since the last reading. */
  isBehind(statements: readonly TracedStatement[]): boolean {
    return statements.some(
      (statement) => this.#servers[statement.server]?.pending.has(statement) && mayHaveWritten(statement),
    );
  }

  /** Brings the rows of all requests up to date. It asks no server if nothing was written. */
  async readPending(): Promise<void> {
    await this.#lastReading;
    if (this.#servers.some(({ pending }) => [...pending].some(mayHaveWritten))) await this.#read();
  }

  /** Learns which tables change without a request: whatever changes during `wait` is background work. */
  async learnIdle(wait: () => Promise<void>): Promise<void> {
    await this.#read();
    this.#isIdle = true;
    await wait();
    await this.#read();
    this.#isIdle = false;
  }

  async resume(): Promise<void> {
    if (this.#state === 'paused') this.#state = 'watching';
    await this.#read();
  }

  /** Releases the snapshots until `resume`, because CREATE INDEX CONCURRENTLY in a migration would wait for them. */
  async pause(): Promise<void> {
    await this.readPending();
    if (this.#state === 'watching') this.#state = 'paused';
    await this.#lastReading;
    this.#release();
  }

  close(): void {
    this.#state = 'closed';
    this.#release();
  }

  #release(): void {
    clearTimeout(this.#timer);
    for (const server of this.#servers) server.close();
  }

  #read(): Promise<unknown> {
    this.#lastReading = this.#lastReading.then(async () => {
      clearTimeout(this.#timer);
      if (this.#state !== 'watching') return;
      await Promise.all(this.#servers.map((server) => server.read(this.#isIdle)));
      // Regular readings renew the snapshots, so that none is held for long.
      this.#timer = setTimeout(() => void this.#read(), readingIntervalMs).unref();
    });
    return this.#lastReading;
  }
}
