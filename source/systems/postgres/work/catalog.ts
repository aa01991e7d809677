/**
 * The queries that examine a statement which keeps failing in an application: its table's definition, and counters that
 * show whether its work gets done. They work with any role, and neither read nor lock an application's table.
 */
import type { StatementTarget } from '../../contract/diagnosis/work.ts';
import { toJsonLiteral } from '../probes/sections.ts';

/** Each `sql` is the object's name as a statement needs it: quoted, and with its schema. */
export type TableFacts = {
  readonly sql: string;
  readonly name: string;
  readonly schema: string;
  /** `r` for range, `l` for list, `h` for hash; null if it is not partitioned. */
  readonly partitioning: string | null;
  readonly columns: readonly Readonly<{ name: string; sql: string; type: string; sequence: string | null }>[];
  readonly uniqueIndexes: readonly Readonly<{
    name: string;
    sql: string;
    isValid: boolean;
    columns: readonly string[];
  }>[];
  readonly triggers: readonly Readonly<{ sql: string; function: string }>[];
  readonly policies: readonly string[];
};

export type Catalog = {
  /** The tables with the statement's name, in any schema and any case. */
  readonly tables: readonly TableFacts[];
  /** After a duplicate key, the last values of the table's sequences; null if one cannot be read. */
  readonly sequenceValues?: readonly (string | null)[];
  /** Whether any schema has a table or a view with exactly that name. */
  readonly hasRelation?: boolean;
  /** `scope` follows ALTER: `ROLE shop`, `DATABASE shop` or `SYSTEM`. The most specific setting is first. */
  readonly timeouts: readonly Readonly<{ setting: string; role: string | null; scope: string }>[];
};

/** The owner of a database could otherwise shadow a function, and have a superuser run it (CVE-2018-1058). */
const preamble = `/* paws-top */ set local statement_timeout = 2000; set local search_path to pg_catalog, pg_temp; set local jit = off;`;

/**
 * Selects the session with the logged pid. In case it has ended, also lists the databases with the most rollbacks. A
 * connection limit of -2 marks a database whose DROP was interrupted.
 */
export const buildSessionSql = (pid: number): string => `${preamble}
select (select json_build_object('role', usename, 'application', application_name, 'address', host(client_addr), 'database', datname)
    from pg_stat_activity where pid = ${pid} and usename is not null and datname is not null) as session,
  array(select datname::text from pg_database where datallowconn and not datistemplate and datconnlimit <> -2
      and has_database_privilege(oid, 'connect')
    order by pg_stat_get_db_xact_rollback(oid) desc, oid desc limit 3) as databases`;

const tableFactsSql = `json_build_object('sql', t.oid::regclass::text, 'name', t.relname, 'schema', t.nspname,
  'partitioning', (select partstrat from pg_partitioned_table where partrelid = t.oid),
  'columns', array(select json_build_object('name', attname, 'sql', quote_ident(attname), 'type', format_type(atttypid, atttypmod),
      'sequence', (select seqrelid::regclass::text from pg_sequence where seqincrement > 0 and seqrelid in (
        select objid from pg_depend where refclassid = 'pg_class'::regclass and refobjid = t.oid and refobjsubid = attnum and deptype = 'i'
        union all select refobjid from pg_attrdef d join pg_depend on classid = 'pg_attrdef'::regclass and objid = d.oid
          where adrelid = t.oid and adnum = attnum) limit 1))
    from pg_attribute where attrelid = t.oid and attnum > 0 and not attisdropped order by attnum),
  'uniqueIndexes', array(select json_build_object('name', i.relname, 'sql', i.oid::regclass::text, 'isValid', indisvalid,
      'columns', case when indexprs is null then array(select attname from pg_attribute where attrelid = t.oid and attnum = any (indkey)) else '{}' end)
    from pg_index join pg_class i on i.oid = indexrelid where indrelid = t.oid and indisunique),
  'triggers', array(select json_build_object('sql', quote_ident(tgname), 'function', proname)
    from pg_trigger join pg_proc p on p.oid = tgfoid where tgrelid = t.oid and not tgisinternal),
  'policies', array(select polname from pg_policy where polrelid = t.oid))`;

/** 16384 is FirstNormalObjectId. Our test writes are not the application's work. */
const isUsersTableSql = `relkind = 'r' and oid >= 16384 and oid::regclass::text !~ 'paws_top'`;

/**
 * Sums the table's statistics. Inserts are derived from live tuples, because n_tup_ins also counts rows that were
 * rolled back (src/backend/utils/activity/pgstat_relation.c, AtEOXact_PgStat_Relations). Scans use the maximum over
 * partitions. `storage` changes when the table is recreated or truncated. There is no row if `track_counts` is off, or
 * if more than 2,000 tables would be counted.
 */
const countersSql = `select json_build_object(
    'inserted', coalesce(sum(pg_stat_get_live_tuples(oid) + pg_stat_get_tuples_deleted(oid)), 0),
    'changed', coalesce(sum(pg_stat_get_mod_since_analyze(oid)), 0),
    'changedInDatabase', (select coalesce(sum(pg_stat_get_mod_since_analyze(oid)), 0) from pg_class where ${isUsersTableSql}),
    'storage', (select min(relfilenode::bigint) from counted join pg_class using (oid)),
    'updates', coalesce(sum(pg_stat_get_tuples_updated(oid)), 0),
    'deletes', coalesce(sum(pg_stat_get_tuples_deleted(oid)), 0),
    'scans', coalesce(case when exists (select from counted) then max(scans) else sum(scans) end, 0))
  from (select oid, pg_stat_get_numscans(oid)
      + (select coalesce(sum(pg_stat_get_numscans(indexrelid)), 0) from pg_index where indrelid = oid) as scans
    from (select oid from counted union all select oid from pg_class where not exists (select from counted)
      and ${isUsersTableSql} limit 2001) as tables) as scanned
  having current_setting('track_counts')::boolean and count(*) <= 2000`;

const timeoutsSql = `select json_build_object('setting', setting, 'role', rolname, 'scope', scope) from (
    select setting, rolname, setrole, setdatabase, case
        when setdatabase = 0 then 'ROLE ' || coalesce(quote_ident(rolname), 'ALL')
        else coalesce('ROLE ' || quote_ident(rolname) || ' IN ', '') || 'DATABASE ' || quote_ident(current_database()) end as scope
      from pg_db_role_setting left join pg_roles r on r.oid = setrole, unnest(setconfig) as setting
      where setdatabase in (0, (select oid from pg_database where datname = current_database()))
    union all select name || '=' || reset_val, null, null, null, 'SYSTEM' from pg_settings) as settings
  where setting ~ '^(statement|lock|transaction|idle_session|idle_in_transaction_session)_timeout=[^0]'
  order by setrole desc nulls last, setdatabase desc limit 50`;

/** Selects the clients that lack the privilege. A grant on some columns, or to a role that SET ROLE can reach, suffices. */
const deniedAddressesSql = `select host(client_addr) from pg_stat_activity, target, named t
  where datname = current_database() and client_addr is not null and is_exact
  group by client_addr having not bool_or(exists (select from pg_roles r where pg_has_role(usesysid, r.oid, 'member')
    and case operation when 'other' then true when 'delete' then has_table_privilege(r.oid, t.oid, operation)
      else has_any_column_privilege(r.oid, t.oid, operation) end))`;

/** Reading a sequence takes the same lock as nextval(), so one that is being altered or restarted is skipped. */
const sequenceValuesSql = `select case when has_sequence_privilege(seqrelid, 'select, usage')
      and not exists (select from pg_locks where relation = seqrelid and mode not in ('AccessShareLock', 'RowExclusiveLock'))
    then pg_sequence_last_value(seqrelid)::text end
  from target, named t join pg_depend on refclassid = 'pg_class'::regclass and refobjid = t.oid and classid = refclassid
    join pg_sequence on seqrelid = objid
  where "hasDuplicateKey" and is_exact and not pg_is_in_recovery() limit 10`;

/**
 * Reads the statistics and catalog of a statement's table. The SQL fragments above use its WITH queries: `target` is
 * the statement, `named` has the tables with its table's name in any case (`is_exact` if the case matches), and
 * `counted` has the exact matches with their partitions. If there are none, as for a view or a function, all tables are
 * counted.
 */
export const buildWorkSql = (target: StatementTarget): string => `${preamble}
with recursive target as (select * from json_to_record(${toJsonLiteral(target)}) as target(operation text, schema text, "table" text, "hasDuplicateKey" boolean)),
  named as (select c.oid, relname, nspname, relname = "table" as is_exact from target, pg_class c join pg_namespace n on n.oid = relnamespace
    where relkind in ('r', 'p', 'm') and relpersistence <> 't' and lower(relname) = lower("table") and nspname = coalesce(schema, nspname)),
  counted as (select oid from named where is_exact union select inhrelid from pg_inherits join counted on inhparent = oid)
select (select min(relname::text) from named where is_exact) as "table", (${countersSql}) as counters,
  array(${deniedAddressesSql}) as "deniedAddresses",
  json_build_object('tables', array(select ${tableFactsSql} from named t limit 2), 'timeouts', array(${timeoutsSql}),
    'sequenceValues', array(${sequenceValuesSql}), 'hasRelation', exists (select from target join pg_class on relname = "table"::name)) as catalog`;
