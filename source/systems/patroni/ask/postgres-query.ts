import type { PostgresClaim } from '../../../base/usage.ts';
import { failure } from '../../kit/failures.ts';
import {
  type Fields,
  fieldsOf,
  isFields,
  listOf,
  numberOf,
  numberOrNull,
  textOf,
  textOrNull,
} from '../../kit/fields.ts';
import { incompleteSetting } from '../actions/restore-names.ts';

/** The row as pg gives it: float8 and int4 are numbers, json is parsed. */
export type PostgresRow = {
  readonly in_recovery: boolean;
  readonly read_only: boolean;
  readonly version: string;
  readonly transactions: number;
  /** How long sessions had lasted when they last handed in their statistics, all together; null before PostgreSQL 14. */
  readonly session_ms: number | null;
  readonly connections: number;
  readonly max_connections: number;
  readonly waiting_for_sync: number;
  /** How long the statements have lasted that wait for a lock, or for a sync standby: the longest; null where none does. */
  readonly locked_ms: number | null;
  readonly unconfirmed_ms: number | null;
  /** Of the oldest transaction that holds vacuum back. */
  readonly oldest_ms: number | null;
  readonly reserved_connections: number;
  /** Since a standby's receiver last heard of its primary; null elsewhere. */
  readonly unheard_ms: number | null;
  readonly synchronous_standby_names: string;
  readonly synchronous_commit: string;
  readonly replication: unknown;
  readonly slots: unknown;
  readonly partly_restored?: unknown;
};

/** A transaction that has written, or keeps a snapshot. A dump and a vacuum take as long as they must. */
export const holdsVacuum = `backend_type = 'client backend' and coalesce(backend_xid, backend_xmin) is not null
  and application_name <> 'pg_dump' and lower(left(query, 6)) <> 'vacuum'`;

/** PostgreSQL 12–18. Lag is against the newest WAL of this server: its own on a primary, what it received on a standby. */
export const statusQuery = {
  name: 'paws-top-status',
  text: `
select pg_is_in_recovery() as in_recovery,
  current_setting('transaction_read_only') = 'on' as read_only,
  current_setting('server_version') as version,
  counted.transactions, counted.session_ms,
  activity.connections, activity.waiting_for_sync, activity.locked_ms, activity.unconfirmed_ms, activity.oldest_ms,
  current_setting('superuser_reserved_connections')::int
    + coalesce(nullif(current_setting('reserved_connections', true), '')::int, 0) as reserved_connections,
  (select extract(epoch from clock_timestamp() - last_msg_receipt_time)::float8 * 1000
    from pg_stat_wal_receiver) as unheard_ms,
  (select json_agg(json_build_object('name', slot_name, 'bytes', held, 'limitBytes', most)) from (
      select slot_name, to_jsonb(slot) ->> 'wal_status' = 'lost' and not pg_is_in_recovery() as lost,
        nullif(pg_size_bytes(current_setting('max_slot_wal_keep_size', true)), -1) as most,
        pg_wal_lsn_diff(case when pg_is_in_recovery() then null else pg_current_wal_lsn() end, restart_lsn) as held
      from pg_replication_slots as slot where not active) as slot
    where lost or held > coalesce(most / 2, pg_size_bytes(current_setting('max_wal_size')))) as slots,
  (select json_agg(datname order by datname) from pg_db_role_setting join pg_database as db on db.oid = setdatabase
    where setconfig::text like '%${incompleteSetting}=%' and datname !~ '^(template1$|paws_top_restore_)'
      and not pg_is_in_recovery()) as partly_restored,
  current_setting('max_connections')::int as max_connections,
  current_setting('synchronous_standby_names') as synchronous_standby_names,
  current_setting('synchronous_commit') as synchronous_commit,
  (select coalesce(json_agg(json_build_object(
      'name', application_name, 'address', host(client_addr), 'state', state, 'syncState', sync_state,
      'sentLagBytes', pg_wal_lsn_diff(newest, sent_lsn), 'replayLagBytes', pg_wal_lsn_diff(newest, replay_lsn))), '[]')
    from pg_stat_replication, (select case when pg_is_in_recovery() then pg_last_wal_receive_lsn()
      else pg_current_wal_lsn() end as newest) as wal) as replication
from (select count(*) filter (where backend_type = 'client backend')::int as connections,
    count(*) filter (where backend_type = 'client backend' and wait_event = 'SyncRep')::int as waiting_for_sync,
    extract(epoch from clock_timestamp() - min(query_start)
      filter (where backend_type = 'client backend' and wait_event_type = 'Lock'))::float8 * 1000 as locked_ms,
    extract(epoch from clock_timestamp() - min(query_start)
      filter (where backend_type = 'client backend' and wait_event = 'SyncRep'))::float8 * 1000 as unconfirmed_ms,
    extract(epoch from clock_timestamp() - min(xact_start) filter (where ${holdsVacuum}))::float8 * 1000 as oldest_ms
  from pg_stat_activity) as activity,
  (select sum(xact_commit + xact_rollback)::float8 as transactions,
    sum((to_jsonb(stat) ->> 'session_time')::float8) as session_ms
  from pg_stat_database as stat) as counted`,
};

/** An idle primary says something at least every half `wal_sender_timeout`, and a Patroni leader's writes each round. */
const unheardMs = 5_000;

export const sizeQuery = 'select sum(pg_database_size(oid))::float8 as bytes from pg_database where datallowconn';

/** Everything but what needs a second answer: the rate and the size. */
export function parsePostgres(
  row: unknown,
  subject = 'Postgres',
): { readonly counters: Counters; readonly value: PostgresClaim } {
  const given = fieldsOf(row);
  const connections = numberOrNull(given.connections) ?? 0;
  const transactions = numberOrNull(given.transactions);
  if (typeof given.in_recovery !== 'boolean' || transactions === null) {
    throw failure('garbage', subject, undefined, 'an answer without the columns asked for');
  }
  return {
    counters: { transactions, sessionMs: numberOrNull(given.session_ms), connections },
    value: {
      inRecovery: given.in_recovery,
      readOnly: given.read_only === true,
      version: textOf(given.version).split(' ', 1)[0] ?? '',
      tps: null,
      connections,
      maxConnections: numberOrNull(given.max_connections) ?? 0,
      waitingForSync: numberOrNull(given.waiting_for_sync) ?? 0,
      sizeBytes: null,
      synchronousStandbyNames: textOf(given.synchronous_standby_names),
      synchronousCommit: textOf(given.synchronous_commit),
      ...(numberOf(given.unheard_ms) > unheardMs ? { unheardMs: Math.round(numberOf(given.unheard_ms)) } : {}),
      ...(isFilled(given.slots) ? { slots: given.slots.filter(isFields).map(parseSlot) } : {}),
      ...(isFilled(given.partly_restored) ? { partlyRestored: given.partly_restored.map(textOf) } : {}),
      replication: listOf(given.replication)
        .filter(isFields)
        .map((stream) => ({
          name: textOf(stream.name),
          address: textOrNull(stream.address),
          state: textOf(stream.state),
          syncState: textOf(stream.syncState),
          sentLagBytes: atLeastZero(stream.sentLagBytes),
          replayLagBytes: atLeastZero(stream.replayLagBytes),
        })),
    },
  };
}

const isFilled = (value: unknown): value is readonly unknown[] => listOf(value).length > 0;

const parseSlot = (slot: Fields): NonNullable<PostgresClaim['slots']>[number] => ({
  name: textOf(slot.name),
  bytes: numberOrNull(slot.bytes),
  limitBytes: numberOrNull(slot.limitBytes),
});

/** A standby may have acknowledged more than the position read a moment before. */
function atLeastZero(value: unknown): number | null {
  const number = numberOrNull(value);
  return number === null ? null : Math.max(0, number);
}

/** What the statistics have so far, and how many sessions there are now. */
type Counters = {
  readonly transactions: number;
  readonly sessionMs: number | null;
  readonly connections: number;
};
type Counted = Counters & { readonly at: number | null; readonly own: number; readonly perSecond: number | null };

/** Before the first answer. */
export const notCounted: Counted = {
  at: null,
  transactions: 0,
  sessionMs: null,
  connections: 0,
  own: 0,
  perSecond: null,
};

/** Postgres adds a session's transactions to its statistics about once a second: over less than that a rate is chance. */
const countEveryMs = 900;
/** A busy session hands its statistics in so often (PGSTAT_MIN_INTERVAL of PostgreSQL's pgstat.c), ms. */
const handedInEveryMs = 1_000;

/**
 * Transactions a second, to the hundredth, since they were last counted, at least 0.9 s ago; until then the rate before. Null on the first,
 * and when the counters went back (statistics reset). `own` counts our queries that the statistics do not show yet: they
 * come late and in lumps, so each lump is first set against what we asked, and an idle database shows 0.
 *
 * A session that reads no table, as one that only asks who is primary, keeps its count to itself until it ends or has to look
 * something up, as after a promotion: then minutes are handed in at once (pgstat_report_stat in pgstat.c). Nobody knows when
 * these were, and the rate stays as it was too.
 */
export function transactionRate(before: Counted, counters: Counters, now: number): Counted {
  const { transactions } = counters;
  const own = before.own + 1;
  if (before.at === null || transactions < before.transactions) {
    return { ...counters, at: now, own: 1, perSecond: null };
  }
  if (now - before.at < countEveryMs) return { ...before, own };
  const seen = transactions - before.transactions;
  const ours = Math.min(seen, own);
  const perSecond = isBelated(before, counters, now - before.at)
    ? before.perSecond
    : Math.round(((seen - ours) * 100_000) / (now - before.at)) / 100;
  return { ...counters, at: now, own: own - ours, perSecond };
}

/** Whether sessions handed in more time than all of them can have had since the count before. */
function isBelated(before: Counters, { sessionMs, connections }: Counters, passedMs: number): boolean {
  if (sessionMs === null || before.sessionMs === null) return false;
  const sessions = Math.max(1, before.connections, connections);
  return sessionMs - before.sessionMs > sessions * (passedMs + handedInEveryMs);
}
