/**
 * Reads the growth of pg_stat_statements. It counts for all databases, but can be read only in one that has the extension
 * (postgresql.org/docs/10/pgstatstatements.html). Without pg_read_all_stats, the statements of other roles have their
 * counters, but no ID and no text (contrib/pg_stat_statements/expected/privileges.out).
 */

import { isOwnStatement } from '../../clients/own-statements.ts';
import { AmountWindow, maxStatements, type StatementLoad } from '../../contract/statements.ts';
import type { PostgresClient } from '../client.ts';
import { toStatementText } from './text.ts';

export type Queryable = Pick<PostgresClient, 'query'>;

/** The extension's function, with its schema, and the columns of the installed version. */
export type Extension = { readonly name: string; readonly columns: readonly string[] };

/** A database's owner could otherwise shadow a function, and have it run by our role (CVE-2018-1058). */
const safePathSql = 'set local search_path to pg_catalog, pg_temp;';

export async function findExtension(client: Queryable): Promise<Extension | null> {
  const [extension] = await client.query<Extension>(`${safePathSql}
    select pronamespace::regnamespace || '.pg_stat_statements' as name, proargnames as columns
    from pg_proc join pg_extension on extnamespace = pronamespace and extname = proname
    where proname = 'pg_stat_statements' and pronargs = 1 and proargtypes[0] = 'bool'::regtype
      and has_schema_privilege(pronamespace, 'usage') and has_function_privilege(pg_proc.oid, 'execute')
      and current_setting('pg_stat_statements.track', true) <> 'none'`);
  return extension ?? null;
}

const idSql = "concat_ws('/', userid, dbid, queryid)";
const maxTextLength = 20_000;
/** The most statement texts to fetch per reading, because processing them blocks the screen. */
const maxNewTexts = 40;

type Counter = { readonly calls: number; readonly ms: number };
type Entry = readonly [id: string, total: Counter];
/** Entries with the same login and text have the same `id` here. */
type Description = Pick<StatementLoad, 'id' | 'text' | 'example'>;
type MergedEntry = { readonly description: Description; total: Counter };
type TextRow = Readonly<{ id: string; user: string; database: string | null; query: string | null; hidden: boolean }>;

export class StatementCounters {
  readonly #extension: Extension;
  readonly #window = new AmountWindow<keyof Counter>();
  /** The texts that have been fetched, by the entry's id. Null for a statement of paws-top, which is not listed. */
  readonly #described = new Map<string, Description | null>();
  #previous: { readonly at: number; readonly counters: Readonly<Record<string, Counter>> } | null = null;
  /** The size of the last reading, by which the caller paces the next one. */
  entryCount = 0;

  constructor(extension: Extension) {
    this.#extension = extension;
  }

  /** Returns the busiest statements, or null after the first reading. */
  async read(client: Queryable): Promise<readonly StatementLoad[] | null> {
    const previous = this.#previous;
    const { at, counters } = await this.#readCounters(client);
    this.#previous = { at, counters };
    if (previous === null) return null;

    const growth = new Map<string, Counter>();
    const entries = Object.entries(counters);
    this.entryCount = entries.length;
    for (const [id, { calls, ms }] of entries) {
      const before = previous.counters[id] ?? { calls: 0, ms: 0 };
      // A counter falls when it is reset or evicted. What it counted in that period is unknown.
      if (calls > before.calls) growth.set(id, { calls: calls - before.calls, ms: Math.max(0, ms - before.ms) });
    }
    this.#window.add(Math.max(1, at - previous.at), growth);

    const { totals, spanMs } = this.#window;
    for (const [id, described] of this.#described) {
      if (described !== null && !totals.has(id)) this.#described.delete(id);
    }
    const ranked = [...totals].filter(([id]) => this.#described.get(id) !== null).sort((a, b) => b[1].ms - a[1].ms);
    const undescribed = this.#listUndescribed(ranked);
    if (undescribed.length > 0) await this.#readTexts(client, undescribed);

    // The last row sums up the statements that do not fit, and those whose text has not been fetched yet.
    const merged = this.#mergeByText(ranked);
    const statements = merged
      .slice(0, maxStatements - 1)
      .map(({ description, total }): StatementLoad => ({ ...description, ...toRates(total, spanMs) }));
    const rest = [
      ...merged.slice(maxStatements - 1).map(({ total }) => total),
      ...ranked.filter(([id]) => !this.#described.has(id)).map(([, total]) => total),
    ];
    if (rest.length > 0)
      statements.push({ id: 'rest', text: `(${rest.length} more)`, ...toRates(rest.reduce(addCounters), spanMs) });
    return statements;
  }

  /** Returns the busiest entries whose texts are still needed to fill the list. */
  #listUndescribed(ranked: readonly Entry[]): readonly string[] {
    const rows = new Set<string>();
    const undescribed: string[] = [];
    for (const [id] of ranked) {
      if (rows.size >= maxStatements || undescribed.length >= maxNewTexts) break;
      rows.add(this.#described.get(id)?.id ?? id);
      if (!this.#described.has(id)) undescribed.push(id);
    }
    return undescribed;
  }

  /**
   * Merges the entries with the same text, and sorts the busiest first. One text has many query IDs: they differ by the
   * length of VALUES, before PostgreSQL 18 by that of IN, and in 15 by a savepoint's name.
   */
  #mergeByText(entries: readonly Entry[]): readonly MergedEntry[] {
    const merged = new Map<string, MergedEntry>();
    for (const [id, total] of entries) {
      const description = this.#described.get(id);
      if (description == null) continue;

      const existing = merged.get(description.id);
      if (existing === undefined) merged.set(description.id, { description, total });
      else existing.total = addCounters(existing.total, total);
    }
    return [...merged.values()].sort((a, b) => b.total.ms - a.total.ms);
  }

  /** Reads the counters without the texts (which need a file read) or nested statements (which would count twice). */
  async #readCounters(client: Queryable): Promise<{ at: number; counters: Record<string, Counter> }> {
    const { name, columns } = this.#extension;
    const time = columns.includes('total_exec_time') ? 'total_exec_time + total_plan_time' : 'total_time';
    const [row] = await client.query<{ at: number; counters: Record<string, Counter> | null }>(`${safePathSql}
      select extract(epoch from statement_timestamp())::float8 * 1000 as at,
        json_object_agg(id, json_build_object('calls', calls, 'ms', ms)) as counters
      from (select ${idSql} as id, sum(calls) as calls, sum(${time}) as ms from ${name}(false)
        ${columns.includes('toplevel') ? 'where toplevel' : ''} group by 1) as entry`);
    return { at: row?.at ?? 0, counters: row?.counters ?? {} };
  }

  /** Fetches the texts into `#described`. The IDs consist of numbers, so they need no quoting. */
  async #readTexts(client: Queryable, ids: readonly string[]): Promise<void> {
    const rows = await client.query<TextRow>(`${safePathSql}
      select distinct on (1) ${idSql} as id, pg_get_userbyid(userid) as user, datname as database,
        left(query, ${maxTextLength}) as query, queryid is null as hidden
      from ${this.#extension.name}(true) left join pg_database on pg_database.oid = dbid
      where ${idSql} = any('{${ids.join()}}')`);
    for (const row of rows) this.#described.set(row.id, describeEntry(row));
  }
}

function describeEntry({ user, database, query, hidden }: TextRow): Description | null {
  const login = `${user}@${database ?? ''}`;
  if (hidden || query === null) return { id: login, text: `(hidden statements of ${login})` };
  if (isOwnStatement(query)) return null;

  const statement = { text: query, partial: query.length >= maxTextLength };
  const text = toStatementText(query);
  return { id: `${login} ${text}`, text, example: { id: '', user, database: database ?? '', statement } };
}

const addCounters = (a: Counter, b: Counter): Counter => ({ calls: a.calls + b.calls, ms: a.ms + b.ms });

const toRates = ({ calls, ms }: Counter, spanMs: number): Omit<StatementLoad, 'id' | 'text'> => ({
  source: 'pg_stat_statements',
  callsPerSecond: (1_000 * calls) / spanMs,
  meanMs: ms / calls,
  load: ms / spanMs,
});
