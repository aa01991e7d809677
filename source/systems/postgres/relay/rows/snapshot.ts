/**
 * One connection's view of the database at one moment. A version of a row keeps its position (ctid) for as long as any
 * snapshot can see it, so two snapshots differ exactly in the positions that only one of them sees (PostgreSQL manual,
 * "System Columns" and "Routine Vacuuming").
 */
import { maxChangedRows, type Row, readingTimeoutMs } from '../../../contract/relay/rows.ts';
import type { PostgresClient } from '../../client.ts';
import { linksSql, type ReachLink, type Table, tablesSql } from './catalog.ts';

/**
 * Begins the snapshot. The timeouts make the server end it by itself if this process is suspended. The modulo removes
 * the epoch from the transaction ID, and `#query` rolls back to the savepoint.
 */
const beginSql = `begin isolation level repeatable read read only;
set local idle_in_transaction_session_timeout = ${readingTimeoutMs}; set local statement_timeout = ${readingTimeoutMs};
set local lock_timeout = 500; set local jit = off; set local max_parallel_workers_per_gather = 0;
select txid_snapshot_xmin(txid_current_snapshot()) % 4294967296 as xmin; savepoint unlocked`;

/** The time to plan a union grows faster than its length, and each table takes a lock. */
const tablesPerQuery = 50;
const maxValueLength = 65_536;

/**
 * Stands for a long value. Its hash has at most eight letters and no digit, so the judge takes it neither for a number
 * nor for a random token, but for a state that a repeated write may advance again.
 */
const valueSummary = `json_build_object('length', length(value),
  'hash', translate(to_hex(hashtext(value)), '0123456789', 'ghijklmnop'))::text`;

/**
 * `json` stores the escapes of NUL and of lone surrogates, but `jsonb` rejects them (PostgreSQL manual, "JSON Types").
 * They become plain text, once the escaped backslashes cannot be mistaken for their beginning.
 */
const rowAsJsonb = String.raw`regexp_replace(replace(to_json(stored.*)::text, $$\\$$, $$\u005c$$),
  $$\\(u0000|ud[89a-f])$$, $$\\\\\1$$, 'gi')::jsonb`;

/** Some row versions of one table. `positions` is an array of their ctids, as the server writes it. */
export type Versions = { readonly table: Table; readonly positions: string };
export type RowVersion = { readonly table: Table; readonly key: string | null; readonly row: Row };

export class DatabaseSnapshot {
  readonly #client: PostgresClient;
  /** The oldest transaction that was running when the snapshot was taken. */
  xmin = '0';

  constructor(client: PostgresClient) {
    this.#client = client;
  }

  async begin(): Promise<void> {
    const [row] = await this.#client.query<{ xmin: string }>(beginSql);
    this.xmin = row?.xmin ?? '0';
  }

  async end(): Promise<void> {
    await this.#client.query('commit');
  }

  close(): void {
    this.#client.close();
  }

  listTables(): Promise<readonly Table[]> {
    return this.#query(tablesSql);
  }

  listLinks(): Promise<readonly ReachLink[]> {
    return this.#query(linksSql);
  }

  /** A table's fingerprint changes with any of its rows. That of an empty table is null. */
  async readFingerprints(tables: readonly Table[]): Promise<Map<number, string | null>> {
    const rows = await this.#queryEach<{ sum: string | null }>(
      tables.map((table) => [table, `sum(hashtid(ctid)) from only ${table.identifier}`]),
    );
    return new Map(rows.map(({ table, sum }) => [table.oid, sum]));
  }

  /** Includes every version that was created after the earlier snapshot. */
  findMaybeAdded(tables: readonly Table[], earlier: DatabaseSnapshot): Promise<Versions[]> {
    return this.#find(tables, `age(xmin) <= age('${earlier.xmin}'::xid)`);
  }

  /** Includes every version that has been replaced or deleted since. A row lock sets xmax too. */
  findMaybeRemoved(tables: readonly Table[]): Promise<Versions[]> {
    return this.#find(tables, "not xmax = '0'");
  }

  /** Returns the candidates that this snapshot does not see. */
  selectInvisible(candidates: readonly Versions[]): Promise<Versions[]> {
    return this.#queryEach(
      candidates.map(({ table, positions }) => [
        table,
        `array(select unnest('${positions}'::tid[])
          except select ctid from only ${table.identifier} where ctid = any ('${positions}'::tid[])
          limit ${maxChangedRows + 1})::text as positions`,
      ]),
    );
  }

  /**
   * Reads each row with its primary key. Of a long value, only a summary is read. In `indkey`, INCLUDE columns follow
   * the key's.
   */
  readRows(versions: readonly Versions[]): Promise<RowVersion[]> {
    const select = ({ table, positions }: Versions): string => `cells.*
      from only ${table.identifier} stored, lateral (select
        case when count(attname) > 1 then (array_agg(value order by key) filter (where attname is not null))::text
          else min(value) filter (where attname is not null) end as key,
        coalesce(json_object_agg(key,
          case when length(value) > ${maxValueLength} then ${valueSummary} else value end), '{}') as row
        from jsonb_each_text(${rowAsJsonb})
        left join unnest(array(select attname::text from pg_index join pg_attribute
          on attrelid = indrelid and attnum = any (indkey[0:indnkeyatts - 1])
          where indrelid = ${table.oid} and indisprimary)) attname on attname = key) cells
      where stored.ctid = any ('${positions}'::tid[])`;
    const found = versions.filter(({ positions }) => positions !== '{}');
    return this.#queryEach(found.map((item) => [item.table, select(item)]));
  }

  #find(tables: readonly Table[], condition: string): Promise<Versions[]> {
    const select = ({ identifier }: Table): string =>
      `array_agg(ctid)::text as positions from only ${identifier} where ${condition} having count(*) > 0`;
    return this.#queryEach(tables.map((table) => [table, select(table)]));
  }

  /**
   * Runs one query per table, in batches that are joined with UNION ALL. Each query is given without its first word,
   * SELECT.
   */
  async #queryEach<Result>(queries: readonly (readonly [Table, string])[]): Promise<(Result & { table: Table })[]> {
    const results: (Result & { table: Table })[] = [];
    for (let start = 0; start < queries.length; start += tablesPerQuery) {
      const batch = queries.slice(start, start + tablesPerQuery);
      const sql = batch.map(([, query], index) => `select ${index} as index, ${query}`).join(' union all ');
      for (const row of await this.#query<Result & { index: number }>(sql)) {
        const table = batch[row.index]?.[0];
        if (table !== undefined) results.push({ ...row, table });
      }
    }
    return results;
  }

  /** A rollback to a savepoint releases the locks, and keeps the snapshot (PostgreSQL manual, "Explicit Locking"). */
  #query<Result>(sql: string): Promise<readonly Result[]> {
    return this.#client.query(`${sql}; rollback to unlocked`);
  }
}
