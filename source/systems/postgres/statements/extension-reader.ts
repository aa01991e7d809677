/** Finds a database that has the extension pg_stat_statements, and paces the readings there. */
import { fallbackOnStackError } from '../../../base/errors.ts';
import type { MemberAccess } from '../../../model/access.ts';
import type { StatementLoad } from '../../contract/statements.ts';
import { withPostgresClient } from '../query-once.ts';
import { findExtension, type Queryable, StatementCounters } from './counters.ts';

const searchIntervalMs = 60_000;
/**
 * The pause between readings is longer if each needs a new login (`elsewhere`), and grows with the number of entries.
 */
const readIntervalMs = { connected: 2_000, elsewhere: 5_000, perEntry: 1 };
const timeoutMs = 2_000;

export class ExtensionReader {
  readonly #access: MemberAccess;
  readonly #client: Queryable;
  /** When to look for the extension again, by database. '' stands for the database that `client` is connected to. */
  readonly #nextSearchAt = new Map<string, number>();
  #found: { readonly database: string; readonly counters: StatementCounters } | null = null;
  #nextReadAt = 0;
  #statements: readonly StatementLoad[] | null = null;

  constructor(access: MemberAccess, client: Queryable) {
    this.#access = access;
    this.#client = client;
  }

  /** Returns null while there are no figures. `otherDatabases` are those in use that may have the extension. */
  async read(otherDatabases: readonly string[]): Promise<readonly StatementLoad[] | null> {
    if (this.#found === null) await this.#search(otherDatabases);
    if (this.#found === null || performance.now() < this.#nextReadAt) return this.#statements;

    const { database, counters } = this.#found;
    this.#statements = await this.#withDatabase(database, (client) => counters.read(client));
    const pauseMs = readIntervalMs[database === '' ? 'connected' : 'elsewhere'];
    if (this.#statements !== null)
      this.#nextReadAt = performance.now() + pauseMs + counters.entryCount * readIntervalMs.perEntry;
    return this.#statements;
  }

  async #search(otherDatabases: readonly string[]): Promise<void> {
    const database = ['', ...otherDatabases].find((name) => performance.now() >= (this.#nextSearchAt.get(name) ?? 0));
    if (database === undefined) return;

    this.#nextSearchAt.set(database, performance.now() + searchIntervalMs);
    const extension = await this.#withDatabase(database, findExtension);
    if (extension !== null) this.#found = { database, counters: new StatementCounters(extension) };
  }

  /** Runs `use` in a database. A connection to another database is closed at once, so that it does not block DROP DATABASE. */
  async #withDatabase<T>(database: string, use: (client: Queryable) => Promise<T>): Promise<T | null> {
    const { postgres } = this.#access;
    if (database === '' || postgres === null) return use(this.#client);

    const access = { ...this.#access, postgres: { ...postgres, database } };
    const result = await withPostgresClient(access, timeoutMs, use).catch(fallbackOnStackError(undefined));
    if (result !== undefined) return result;

    // A database that has never let us in is not tried again, because each attempt is logged.
    if (this.#found === null) this.#nextSearchAt.set(database, Number.POSITIVE_INFINITY);
    this.#found = null;
    return null;
  }
}
