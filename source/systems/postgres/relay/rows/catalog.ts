/**
 * Lists a database's tables, and finds those that a statement can change: directly, or through functions, triggers,
 * rules, partitions and cascades. A large table is scanned for changed rows only if a statement can reach it.
 */
import { removeSchema, type WritingStatement } from '../../../contract/relay/rows.ts';

export type Table = {
  readonly oid: number;
  /** Quoted for SQL. */
  readonly identifier: string;
  /** A partition has the name of its root. */
  readonly name: string;
  /** TRUNCATE and other rewrites give the table a new file. */
  readonly file: number;
  /** Null while the table is locked exclusively. */
  readonly bytes: number | null;
  /** The number of rows ever written. Sessions report it up to 10 s late (PGSTAT_IDLE_INTERVAL in pgstat.c). */
  readonly writes: string;
  /** Why its rows cannot be read, if they cannot. */
  readonly obstacle: string | null;
};

const isUserSchema = "n.nspname !~ '^pg_' and n.nspname <> 'information_schema'";

/**
 * Selects the `Table`s. It skips the size of a table that is locked exclusively, because pg_relation_size would wait.
 */
export const tablesSql = `select c.oid, format('%I.%I', n.nspname, c.relname) as identifier, c.relfilenode as file,
  concat(nullif(n.nspname, 'public') || '.', case when c.relispartition
    then (select relname from pg_class where oid = pg_partition_root(c.oid)) else c.relname end) as name,
  case when c.oid not in (select relation from pg_locks where locktype = 'relation' and mode = 'AccessExclusiveLock'
    and database = (select oid from pg_database where datname = current_database()))
    then pg_relation_size(c.oid)::float8 end as bytes,
  pg_stat_get_tuples_inserted(c.oid) + pg_stat_get_tuples_updated(c.oid) + pg_stat_get_tuples_deleted(c.oid) as writes,
  case when c.relkind = 'f' then 'it is a foreign table'
    when not (has_schema_privilege(n.oid, 'usage') and has_table_privilege(c.oid, 'select')) then 'permission denied'
    when row_security_active(c.oid) then 'row security may hide rows' end as obstacle
from pg_class c join pg_namespace n on n.oid = c.relnamespace
where c.relkind in ('r', 'f') and ${isUserSchema}`;

/**
 * A use of `name` may lead to whatever `text` names. For example, a table leads to its trigger's function, and that
 * function to each table in its source. A `cascade` applies only to a deletion. The kind `trigger` also stands for a
 * rule, a view and a foreign table, because a write to any of them may run other code.
 */
export type ReachLink = {
  readonly kind: 'function' | 'trigger' | 'table' | 'cascade';
  readonly name: string;
  readonly text: string;
};

/**
 * Selects the `ReachLink`s, in this order: volatile functions, triggers, rules and views, foreign tables, child
 * tables, the roots of partitions, and foreign keys whose ON DELETE changes the referencing table.
 */
export const linksSql = `select 'function' as kind, proname::text as name,
  case when prosrc = '' then pg_get_functiondef(p.oid) else prosrc end as text
from pg_proc p join pg_namespace n on n.oid = pronamespace join pg_language l on l.oid = prolang
where ${isUserSchema} and provolatile = 'v' and lanname not in ('internal', 'c')
union all select 'trigger', relname, proname from pg_trigger
  join pg_class c on c.oid = tgrelid join pg_proc p on p.oid = tgfoid where not tgisinternal
union all select 'trigger', relname, refobjid::regclass::text from pg_rewrite r
  join pg_class c on c.oid = ev_class join pg_namespace n on n.oid = relnamespace
  join pg_depend on classid = 'pg_rewrite'::regclass and objid = r.oid and refclassid = 'pg_class'::regclass
  where ${isUserSchema}
union all select 'trigger', relname, '' from pg_class where relkind = 'f'
union all select 'table', relname, inhrelid::regclass::text from pg_inherits join pg_class c on c.oid = inhparent
union all select 'table', relname, pg_partition_root(oid)::text from pg_class where relispartition and relkind = 'r'
union all select 'cascade', relname, conrelid::regclass::text from pg_constraint
  join pg_class c on c.oid = confrelid where confdeltype in ('c', 'n', 'd')`;

const maxCachedStatements = 2_000;

function listWords(text: string): string[] {
  const lowerCase = text.toLowerCase();
  const quoted = [...lowerCase.matchAll(/"([^"]+)"/g)].map(([, name = '']) => name);
  return [...(lowerCase.match(/[\p{L}\d_$]+/gu) ?? []), ...quoted];
}

const toWord = (table: string): string => removeSchema(table).toLowerCase();

/**
 * Finds the tables that a statement can reach. It errs towards too many: a function reaches each table that its source
 * mentions.
 */
export class TableReach {
  readonly #links: ReadonlyMap<string, readonly ReachLink[]>;
  readonly #wordsByText = new Map<string, ReadonlySet<string>>();

  constructor(links: readonly ReachLink[]) {
    this.#links = Map.groupBy(links, ({ name }) => name.toLowerCase());
  }

  mentions(statement: WritingStatement, table: string): boolean {
    return this.#collectReachableNames(statement).has(toWord(table));
  }

  /** Whether it runs SQL whose text is unknown, and which can therefore change any table. */
  isDynamic(statement: WritingStatement): boolean {
    const isHidden = statement.changes.some(({ verb }) => verb === 'DO' || verb === 'EXECUTE');
    return isHidden || this.#collectReachableNames(statement).has('execute');
  }

  /** Whether it reaches no trigger, rule or function, and so changes only what its own text says. */
  hasNoTriggers(statement: WritingStatement): boolean {
    const links = [...this.#collectReachableNames(statement)].flatMap((name) => this.#links.get(name) ?? []);
    return !this.isDynamic(statement) && !links.some(({ kind }) => kind === 'trigger' || kind === 'function');
  }

  #collectReachableNames({ text, changes }: WritingStatement): ReadonlySet<string> {
    const known = this.#wordsByText.get(text);
    if (known !== undefined) return known;

    const isFunction = (word: string) => this.#links.get(word)?.some(({ kind }) => kind === 'function');
    // The keyword DELETE, here or in a function that is reached, decides below whether cascades are followed.
    const calls = listWords(text).filter((word) => word === 'delete' || isFunction(word));
    const words = new Set([...changes.map(({ target }) => toWord(target)), ...calls]);
    this.#follow(words, ['function', 'trigger', 'table']);
    if (words.has('delete')) this.#follow(words, ['function', 'trigger', 'table', 'cascade']);

    if (this.#wordsByText.size >= maxCachedStatements) this.#wordsByText.clear();
    this.#wordsByText.set(text, words);
    return words;
  }

  /**
   * Adds to `words` all that these kinds of links lead to, transitively: a loop over a Set also visits what it adds.
   */
  #follow(words: Set<string>, kinds: readonly ReachLink['kind'][]): void {
    for (const word of words) {
      const links = this.#links.get(word)?.filter(({ kind }) => kinds.includes(kind)) ?? [];
      for (const next of links.flatMap(({ text }) => listWords(text))) words.add(next);
    }
  }
}
