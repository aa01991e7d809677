/**
 * Test writes to PostgreSQL. Each is a marker: a PostgreSQL large object of a few bytes that identifies the write.
 *
 * A table would disturb the database: `FOR ALL TABLES` publishes its rows, change data capture streams them, and creating it fires
 * event triggers. Large objects live in system catalogs, which logical decoding skips (PostgreSQL manual, Logical Replication,
 * Restrictions), and their functions are not DDL. They are WAL-logged, so the commit waits for synchronous standbys, and they
 * can be read back after a failover. Any role may create them, and each write is one transaction, as a pooler needs.
 *
 * A managed service such as RDS may upgrade a server by logical replication, which a changed large object can break. Where such
 * an upgrade may be running, a write is "unstored": it only commits a transaction ID.
 */

import { StackError } from '../../base/errors.ts';
import { errorMessageOf, systemErrorCodeOf } from '../clients/failures.ts';
import type { WriteOutcome } from '../contract/drills/ledger-store.ts';
import type { PostgresClient } from './client.ts';
import { providerSection } from './probes/providers.ts';

export type TestWriteMarkerKind = 'heartbeat' | 'ledger';
export type TestWriteMarker = { readonly oid: string; readonly text: string };
export type MarkerWriteResult = WriteOutcome & {
  /** The role lacks a privilege that the write needs. */
  readonly isForbidden?: true;
  /** The server lacks a resource, such as disk space, or cannot use its files. */
  readonly isRejected?: true;
  readonly isUnstored?: true;
  /** The text of the marker that was overwritten; null if there was none. */
  readonly previous?: string | null;
};

/** Markers use fixed OID ranges, so that the OID index finds them quickly among the user's large objects. */
const ranges: Readonly<Record<TestWriteMarkerKind, { readonly first: number; readonly size: number }>> = {
  heartbeat: { first: 0xf0_00_00_00, size: 2 ** 16 },
  ledger: { first: 0xf1_00_00_00, size: 2 ** 24 },
};
const maxMarkerBytes = 1_000;
/** `lo_unlink` locks each object until the commit; the default `max_locks_per_transaction` is 64. */
export const maxMarkersPerDelete = 50;

/** Before PostgreSQL 16, large object functions do not check for read-only mode, so each write tests this condition. */
const isWritableSql = "(not pg_is_in_recovery() and current_setting('transaction_read_only') = 'off')";
const writableQuery = { name: 'writable', text: `select ${isWritableSql} as writable` };

/**
 * On RDS and Aurora, changing a large object breaks a blue/green deployment that replicates logically (Amazon RDS User
 * Guide, "Limitations and considerations for Amazon RDS blue/green deployments"). One can begin at any time once logical
 * replication is on (repost.aws/knowledge-center/rds-postgresql-blue-green-deployment-error).
 */
const mayBeBlueGreenSql = `(current_setting('wal_level') = 'logical'
  and coalesce((${providerSection}) in ('RDS', 'Aurora'), false))`;

/** True if a provider's logical upgrade may be running. Each write tests it, because a pooler may switch servers. */
export const avoidsLargeObjectsSql = `(current_setting('wal_level') = 'logical' and (
  select case when provider is null then false when provider in ('RDS', 'Aurora') then true
    else exists (select from pg_catalog.pg_get_replication_slots() where slot_type = 'logical') end
  from (${providerSection} offset 0) server))`;

/**
 * Takes a transaction ID in place of storing a marker. Such a commit waits neither for the disk nor for standbys
 * (RecordTransactionCommit in xact.c). A logical message would make it wait, but would reach change data capture.
 */
const unstoredColumnSql = `case when ${isWritableSql} and avoids_objects then txid_current() > 0 end as unstored`;
/** A one-row table with the column `avoids_objects`, so that each write evaluates that condition only once. */
const storagePolicySql = `(select ${avoidsLargeObjectsSql} as avoids_objects offset 0) policy`;
const mayStoreSql = `${isWritableSql} and not avoids_objects`;

/**
 * The first columns of every write. They enable warnings, because only a warning reveals a commit that no standby
 * confirmed. The local setting lasts until the commit has finished waiting (CommitTransaction in PostgreSQL's xact.c).
 */
export const writeColumnsSql = `set_config('client_min_messages', 'warning', true), ${isWritableSql} as writable`;

const formatContent = (kind: TestWriteMarkerKind, text: string): string => `paws-top:${kind}:${text}`;

/**
 * Selects `oid` and `text` of the markers whose content starts with $1. The user's own objects never match. `offset 0`
 * keeps the planner from merging the subquery, so only objects in the range are read.
 */
function selectSql(kind: TestWriteMarkerKind): string {
  const { first, size } = ranges[kind];
  return `select oid, substr(content, ${formatContent(kind, '').length + 1}) as text from (
      select oid, case when pg_has_role(lomowner, 'usage')
        then encode(pg_catalog.lo_get(oid, 0::bigint, ${maxMarkerBytes}), 'escape') end as content
      from pg_catalog.pg_largeobject_metadata where oid between '${first}' and '${first + size - 1}' offset 0
    ) objects where left(content, length($1::text)) = $1::text`;
}

/**
 * Creates a marker under the first unused one of 32 random OIDs. The OID is passed to `shareSql` in the setting
 * paws_top.marker, which is empty if nothing was written. Both statements are sent as one message, which makes them one
 * transaction but rules out parameters.
 */
function createSql(kind: TestWriteMarkerKind, text: string, conditionSql = mayStoreSql): string {
  const { first, size } = ranges[kind];
  const hex = Buffer.from(formatContent(kind, text)).toString('hex');
  const content = `decode('${hex}', 'hex')`;
  return `select ${writeColumnsSql}, ${unstoredColumnSql}, set_config('paws_top.marker', coalesce((
      select pg_catalog.lo_from_bytea(id, ${content})::text from (
        select id from (select (${first} + floor(random() * ${size})::bigint)::oid as id from generate_series(1, 32)) candidates
        where not exists (select from pg_catalog.pg_largeobject_metadata where oid = id offset 0) limit 1
      ) unused where ${conditionSql}
    ), ''), true) <> '' as written from ${storagePolicySql}; ${shareSql}`;
}

/**
 * Keeps the new marker from breaking backups. pg_dump fails on a large object that it cannot read, so everyone may read it. A
 * dump restores only for a role that can become each object's owner, so a superuser gives it to the database's owner.
 *
 * GRANT and ALTER fire event triggers. Where there are any, a superuser changes the marker's catalog row instead, and another
 * role runs GRANT only if some role's dump would fail without it. The text is constant, or it would flood pg_stat_statements.
 */
const shareSql = `do $$
declare
  marker oid := nullif(current_setting('paws_top.marker'), '')::oid;
  is_superuser boolean := current_setting('is_superuser') = 'on';
  database_owner oid := (select datdba from pg_catalog.pg_database where datname = current_database());
  new_owner oid := coalesce(to_regrole('pg_database_owner')::oid, database_owner);
  has_triggers boolean := exists (select from pg_catalog.pg_event_trigger
    where evtenabled <> 'D' and evtevent like 'ddl%' and coalesce(evttags && '{GRANT,ALTER LARGE OBJECT}', true));
begin
  if marker is null then return; end if;
  if has_triggers and is_superuser then
    update pg_catalog.pg_largeobject_metadata
      set lomowner = new_owner, lomacl = acldefault('L', new_owner) || makeaclitem(0, new_owner, 'SELECT', false)
      where oid = marker;
    return;
  end if;
  if has_triggers and not exists (select from pg_catalog.pg_roles
    where (oid = database_owner or rolcanlogin and pg_has_role(oid, to_regrole('pg_read_all_data')::oid, 'member'))
      and not pg_has_role(oid, current_user, 'usage')) then
    return;
  end if;
  execute format('grant select on large object %s to public', marker);
  if is_superuser then execute format('alter large object %s owner to %s', marker, new_owner::regrole); end if;
end $$`;

/**
 * Overwrites the marker that starts with $1 with $2. The left join yields a row even if there is no such marker. lo_put
 * returns void, whose text is empty, so `written` is true if it ran and null otherwise.
 */
const replaceSql = (kind: TestWriteMarkerKind): string =>
  `select ${writeColumnsSql}, ${unstoredColumnSql}, marker.text as previous,
      case when ${mayStoreSql} then pg_catalog.lo_put(marker.oid, 0::bigint, convert_to($2::text, 'UTF8'))::text = '' end as written
    from ${storagePolicySql} left join (${selectSql(kind)} limit 1) marker on true`;

const probeSql = `select ${writeColumnsSql}, ${unstoredColumnSql},
  case when ${mayStoreSql} then pg_catalog.lo_unlink(pg_catalog.lo_create(0::oid)) = 1 end as written
  from ${storagePolicySql}`;

/** Returns a statement with which the user can remove a run's markers from a server that paws-top cannot reach. */
export function formatMarkerRemoval(prefix: string): string {
  const content = formatContent('ledger', prefix);
  const isCandidate = `oid >= ${ranges.ledger.first} and pg_has_role(lomowner, 'usage')`;
  const isMarker = `case when ${isCandidate} then lo_get(oid, 0, ${content.length}) = '${content}' end`;
  return `select count(lo_unlink(oid)) from pg_largeobject_metadata where ${isMarker}`;
}

export async function isPostgresWritable(client: PostgresClient): Promise<boolean> {
  await client.ready();
  const [row] = await client.query<{ writable: boolean }>(writableQuery);
  return row?.writable === true;
}

/** Marker operations on one connection, to be run one at a time. Marker texts are printable ASCII without backslashes. */
export function createTestWriteMarkerStore(client: PostgresClient) {
  let warning: string | null = null;
  client.onWarning((text) => {
    warning = text;
  });

  /** Never rejects. */
  async function write(...statement: Parameters<PostgresClient['query']>): Promise<MarkerWriteResult> {
    type Row = { writable: boolean; written: boolean | null; unstored?: boolean | null; previous?: string | null };
    warning = null;
    try {
      const [row] = await client.query<Row>(...statement);
      // After "canceling wait for synchronous replication", the commit succeeds although no standby has it.
      if (warning !== null) return { outcome: 'indeterminate', why: warning };
      if (row?.written === true) return { outcome: 'acked', previous: row.previous ?? null };
      if (row?.unstored === true) return { outcome: 'acked', isUnstored: true };
      if (row?.writable === false) return { outcome: 'failed', why: 'the server is read-only', readOnly: true };

      const why = 'could not find or create a large object for the test write';
      return { outcome: 'failed', why, readOnly: false, previous: null };
    } catch (error) {
      return classifyWriteError(error);
    }
  }

  return {
    /** Runs a statement that returns `writeColumnsSql` and `written`. */
    write,
    create: (kind: TestWriteMarkerKind, text: string): Promise<MarkerWriteResult> => write(createSql(kind, text)),
    /** Runs the statements of `create` without storing anything, which makes the session load PL/pgSQL and its catalogs. */
    async warmUp(): Promise<void> {
      // With a plain `false`, the planner would skip the subquery.
      await write(createSql('ledger', '', 'random() < 0'));
    },
    /** Overwrites the marker that starts with `prefix` with a text of the same length. `previous` is null if no marker matches. */
    replace: (kind: TestWriteMarkerKind, prefix: string, text: string): Promise<MarkerWriteResult> =>
      write({ name: `replace-${kind}`, text: replaceSql(kind) }, [
        formatContent(kind, prefix),
        formatContent(kind, text),
      ]),
    /** Commits a write that leaves nothing behind. */
    probe: (): Promise<MarkerWriteResult> => write({ name: 'probe', text: probeSql }),
    list: (kind: TestWriteMarkerKind, prefix: string): Promise<readonly TestWriteMarker[]> =>
      client.query<TestWriteMarker>(`select oid::text, text from (${selectSql(kind)}) markers`, [
        formatContent(kind, prefix),
      ]),
    /** Deletes at most `maxMarkersPerDelete` markers; those that are already gone are skipped. */
    async delete(markers: readonly TestWriteMarker[], { waitsForStandbys = true } = {}): Promise<void> {
      if (markers.length === 0) return;
      if (!(await isPostgresWritable(client))) throw new StackError('rejected.read-only', 'the server is read-only');
      const [server] = await client.query<{ upgrading: boolean }>(`select ${mayBeBlueGreenSql} as upgrading`);
      if (server?.upgrading === true) {
        const why = 'removing large objects would break a blue/green deployment; retry when logical replication is off';
        throw new StackError('rejected.cleanup', why);
      }

      const setting = waitsForStandbys ? '' : ", set_config('synchronous_commit', 'local', true)";
      await client.query(
        `select pg_catalog.lo_unlink(oid)${setting} from pg_catalog.pg_largeobject_metadata where oid = any($1::oid[])`,
        [`{${markers.map(({ oid }) => oid).join(',')}}`],
      );
    },
  };
}

/** SQLSTATEs: PostgreSQL manual, appendix A. */
const readOnlyTransaction = '25006';
const insufficientPrivilege = '42501';
/** A full disk, no memory, the stop before a wraparound of transaction IDs, a system error, or corrupt data. */
const serverFault = /^(53[012]00|54000|58\w{3}|XX00[12])$/;

/** A write counts as failed only if the error proves that it had no effect. */
function classifyWriteError(error: unknown): MarkerWriteResult {
  const code = systemErrorCodeOf(error);
  const text = errorMessageOf(error);
  const why = code === '' ? text : `${text} (${code})`;
  if (code === readOnlyTransaction) return { outcome: 'failed', why, readOnly: true };
  if (code === insufficientPrivilege) return { outcome: 'failed', why, readOnly: false, isForbidden: true };
  // node-postgres reports this for a statement that it did not send because the connection is gone.
  if (/is not queryable$/.test(text)) return { outcome: 'failed', why: `not sent: ${text}`, readOnly: false };
  return { outcome: 'indeterminate', why, ...(serverFault.test(code) && { isRejected: true }) };
}
