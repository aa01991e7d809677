/** The query of every poll, the parser of its row, and the transaction rate that is derived from consecutive rows. */
import {
  arrayOrEmpty,
  isUnknownRecord,
  numberOrNull,
  numberOrZero,
  recordOrEmpty,
  stringOrEmpty,
  stringOrNull,
  type UnknownRecord,
} from '../../../base/fields.ts';
import { createProbeError } from '../../clients/failures.ts';
import { incompleteRestoreSetting } from '../backup/restore-names.ts';
import type { PostgresProbeResult, ReplicationSlot, ServerSlots } from '../types.ts';
import type { Sections } from './sections.ts';
import { blocksVacuumSql, isClientSql, isWaitingSql, sessionFieldsSql } from './session-sql.ts';

/** A row of the status query as pg returns it: float8 and int4 become numbers, and json is parsed. Refused columns are absent. */
export type PostgresStatusRow = {
  readonly in_recovery: boolean;
  readonly read_only: boolean;
  readonly version: string;
  readonly transactions: number;
  /** Total session time, as of each session's last statistics flush; null before PostgreSQL 14. */
  readonly session_ms: number | null;
  readonly connections: number;
  readonly max_connections: number;
  readonly waiting_for_sync: number;
  /** Upper bounds for the longest wait for another session, and for a sync standby; null if there is none. */
  readonly locked_ms: number | null;
  readonly unconfirmed_ms: number | null;
  /** Age of the oldest transaction that holds back vacuum. */
  readonly oldest_ms: number | null;
  /** The clients that have been in one statement, or idle in a transaction, for several seconds. */
  readonly stalled?: unknown;
  readonly reserved_connections: number;
  /** Time since the standby's WAL receiver last got a message from the primary; null without a receiver. */
  readonly unheard_ms: number | null;
  readonly synchronous_standby_names: string;
  readonly synchronous_commit: string;
  readonly replication: unknown;
  readonly newest_wal?: number | null;
  readonly slots: unknown;
  readonly physical_slots?: unknown;
  readonly partly_restored?: unknown;
  readonly logical_slots?: unknown;
  readonly apply_delay?: string | null;
  readonly lacks_wal_receiver?: boolean;
};

/** Shorter than the time after which a PgBouncer pool counts as exhausted, so that the stalled sessions are known by then. */
const stalledAfterMs = 5_000;

/** This server's newest WAL: written on a primary, received on a standby. */
const newestWalSql = 'case when pg_is_in_recovery() then pg_last_wal_receive_lsn() else pg_current_wal_lsn() end';

/** Reads the input of `judgeSlot`. Version 12 has neither `wal_status` nor the limit. */
export const slotsSql = `select json_agg(json_build_object('name', slot_name, 'active', active, 'database', database, 'plugin', plugin,
      'walStatus', to_jsonb(slot) ->> 'wal_status', 'heldBytes', pg_wal_lsn_diff(${newestWalSql}, restart_lsn))) as slots,
    nullif(pg_size_bytes(current_setting('max_slot_wal_keep_size', true)), -1)::float8 as slot_limit,
    pg_size_bytes(current_setting('max_wal_size'))::float8 as max_wal
  from pg_replication_slots as slot`;

/**
 * The parts of the status query, for PostgreSQL 12–18. Their columns are joined into one row, without the sections that
 * the server refuses. Those that need the WAL position are separate, because Aurora may refuse it. `to_jsonb(row) ->>`
 * reads a column that older versions lack, and subtracting '0/0' turns a WAL position into a number of bytes.
 */
export const statusSections = {
  'its role': `select pg_is_in_recovery() as in_recovery, current_setting('transaction_read_only') = 'on' as read_only,
    current_setting('server_version') as version,
    current_setting('max_connections')::int as max_connections,
    current_setting('superuser_reserved_connections')::int
      + coalesce(nullif(current_setting('reserved_connections', true), '')::int, 0) as reserved_connections,
    case when pg_is_in_recovery() then nullif(current_setting('recovery_min_apply_delay'), '0') end as apply_delay,
    current_setting('synchronous_standby_names') as synchronous_standby_names,
    current_setting('synchronous_commit') as synchronous_commit`,
  sessions: `select count(*) filter (where is_client)::int as connections,
    count(*) filter (where is_client and application_name !~* '^(paws-top|psql$|pg_|pgadmin|dbeaver|datagrip|repmgr|pgautofailover)|exporter')::int as applications,
    bool_or(application_name ~ '^Patroni( heartbeat| restapi)?$') as has_patroni,
    count(*) filter (where is_client and wait_event = 'SyncRep')::int as waiting_for_sync,
    extract(epoch from clock_timestamp() - min(coalesce(query_start, backend_start)) filter (where ${isWaitingSql}))::float8 * 1000 as locked_ms,
    extract(epoch from clock_timestamp() - min(query_start) filter (where is_client and wait_event = 'SyncRep'))::float8 * 1000 as unconfirmed_ms,
    extract(epoch from clock_timestamp() - min(xact_start) filter (where ${blocksVacuumSql}))::float8 * 1000 as oldest_ms,
    json_agg(json_build_object(${sessionFieldsSql}))
      filter (where is_client and state <> 'idle' and state_change < now() - interval '${stalledAfterMs} ms') as stalled
    from (select *, ${isClientSql} as is_client from pg_stat_activity) as session`,
  transactions: `select sum(xact_commit + xact_rollback)::float8 as transactions,
    sum((to_jsonb(stat) ->> 'session_time')::float8) as session_ms from pg_stat_database as stat`,
  'the WAL receiver': `select extract(epoch from clock_timestamp() - max(last_msg_receipt_time))::float8 * 1000 as unheard_ms,
    pg_is_in_recovery() and count(*) = 0 as lacks_wal_receiver from pg_stat_wal_receiver`,
  'replication slots': `select
    json_agg(slot_name order by slot_name) filter (where slot_type = 'logical') as logical_slots,
    json_agg(json_build_object('name', slot_name, 'isActive', active,
      'wasUsed', restart_lsn is not null or to_jsonb(slot) ->> 'wal_status' = 'lost') order by slot_name)
      filter (where slot_type = 'physical') as physical_slots
    from pg_replication_slots as slot where not temporary`,
  'retained WAL': `${slotsSql} where not active and not pg_is_in_recovery()`,
  'unfinished restores': `select json_agg(datname order by datname) as partly_restored
    from pg_db_role_setting join pg_database as db on db.oid = setdatabase
    where setconfig::text like '%${incompleteRestoreSetting}=%' and datname !~ '^(template1$|paws_top_restore_)'
      and not pg_is_in_recovery()`,
  standbys: `select coalesce(json_agg(json_build_object('name', application_name, 'address', host(client_addr),
      'state', state, 'syncState', sync_state, 'sent', sent_lsn - '0/0', 'replayed', replay_lsn - '0/0')), '[]') as replication
    from pg_stat_replication`,
  'the WAL position': `select ((${newestWalSql}) - '0/0')::float8 as newest_wal`,
} satisfies Sections;

/** An idle primary sends a message at least every half `wal_sender_timeout`, and a Patroni leader writes in each HA cycle. */
const primarySilenceThresholdMs = 5_000;

/** Counts the databases that the role may measure, which excludes a provider's own. */
export const databaseSizeQuery = `select sum(pg_database_size(oid))::float8 as bytes from pg_database
  where datallowconn and (has_database_privilege(oid, 'connect') or pg_has_role('pg_read_all_stats', 'usage'))`;

/** Parses the status row. The transaction rate and the size need further queries and are left null. */
export function parsePostgresStatus(
  row: unknown,
  subject = 'Postgres',
): { readonly counters: Counters | null; readonly value: PostgresProbeResult } {
  const fields = recordOrEmpty(row);
  const connections = numberOrNull(fields.connections);
  const transactions = numberOrNull(fields.transactions);
  const silenceMs = numberOrZero(fields.unheard_ms);
  const newestWal = numberOrNull(fields.newest_wal);
  if (typeof fields.in_recovery !== 'boolean')
    throw createProbeError('garbage', subject, undefined, 'the result lacks the requested columns');

  return {
    counters:
      transactions === null
        ? null
        : { transactions, sessionMs: numberOrNull(fields.session_ms), connections: connections ?? 0 },
    value: {
      inRecovery: fields.in_recovery,
      readOnly: fields.read_only === true,
      version: stringOrEmpty(fields.version).split(' ', 1)[0] ?? '',
      tps: null,
      connections,
      maxConnections: numberOrNull(fields.max_connections) ?? 0,
      waitingForSync: numberOrNull(fields.waiting_for_sync) ?? 0,
      sizeBytes: null,
      synchronousStandbyNames: stringOrEmpty(fields.synchronous_standby_names),
      synchronousCommit: stringOrEmpty(fields.synchronous_commit),
      ...(silenceMs > primarySilenceThresholdMs ? { unheardMs: Math.round(silenceMs) } : {}),
      ...pickProblemSlots(parseSlots(fields)),
      ...(isNonEmptyList(fields.physical_slots) && { physicalSlots: fields.physical_slots.map(parsePhysicalSlot) }),
      ...(isNonEmptyList(fields.partly_restored) ? { partlyRestored: fields.partly_restored.map(stringOrEmpty) } : {}),
      ...(isNonEmptyList(fields.logical_slots) ? { logicalSlots: fields.logical_slots.map(stringOrEmpty) } : {}),
      ...(typeof fields.apply_delay === 'string' ? { applyDelay: fields.apply_delay } : {}),
      ...(fields.lacks_wal_receiver === true ? { lacksWalReceiver: true } : {}),
      replication: arrayOrEmpty(fields.replication)
        .filter(isUnknownRecord)
        .map((stream) => ({
          name: stringOrEmpty(stream.name),
          address: stringOrNull(stream.address),
          state: stringOrEmpty(stream.state),
          syncState: stringOrEmpty(stream.syncState),
          sentLagBytes: lagBehind(newestWal, stream.sent),
          replayLagBytes: lagBehind(newestWal, stream.replayed),
        })),
    },
  };
}

const isNonEmptyList = (value: unknown): value is readonly unknown[] => arrayOrEmpty(value).length > 0;

/** Parses the columns of `slotsSql`. */
export const parseSlots = (row: UnknownRecord): ServerSlots => ({
  slots: arrayOrEmpty(row.slots).filter(isUnknownRecord).map(parseSlot),
  slotLimitBytes: numberOrNull(row.slot_limit),
  maxWalBytes: numberOrNull(row.max_wal),
});

const parseSlot = (slot: UnknownRecord): ReplicationSlot => ({
  name: stringOrEmpty(slot.name),
  active: slot.active === true,
  walStatus: stringOrNull(slot.walStatus),
  heldBytes: numberOrNull(slot.heldBytes),
  database: stringOrNull(slot.database),
  plugin: stringOrNull(slot.plugin),
});

/** Finds a slot's problem. An inactive slot may retain half of max_slot_wal_keep_size, or max_wal_size if that is not set. */
export function judgeSlot(
  { active, walStatus, heldBytes }: ReplicationSlot,
  { slotLimitBytes, maxWalBytes }: ServerSlots,
): 'lost' | 'unused' | null {
  if (walStatus === 'lost') return 'lost';
  const allowedBytes = slotLimitBytes === null ? maxWalBytes : slotLimitBytes / 2;
  if (active || heldBytes === null || allowedBytes === null) return null;
  return heldBytes > allowedBytes ? 'unused' : null;
}

function pickProblemSlots(server: ServerSlots): Pick<PostgresProbeResult, 'slots'> {
  const slots = server.slots.flatMap((slot) => {
    const problem = judgeSlot(slot, server);
    if (problem === null) return [];
    return { name: slot.name, bytes: problem === 'lost' ? null : slot.heldBytes, limitBytes: server.slotLimitBytes };
  });
  return slots.length === 0 ? {} : { slots };
}

function parsePhysicalSlot(slot: unknown): NonNullable<PostgresProbeResult['physicalSlots']>[number] {
  const { name, isActive, wasUsed } = recordOrEmpty(slot);
  return { name: stringOrEmpty(name), isActive: isActive === true, wasUsed: wasUsed === true };
}

/** Clamps negative lag, which occurs when a standby acknowledges WAL beyond the position that was just read. */
function lagBehind(newest: number | null, position: unknown): number | null {
  const reached = numberOrNull(position);
  return newest === null || reached === null ? null : Math.max(0, newest - reached);
}

type Counters = { readonly transactions: number; readonly sessionMs: number | null; readonly connections: number };
type TransactionRateState = Counters & {
  readonly at: number | null;
  readonly ownQueries: number;
  readonly perSecond: number | null;
};

export const initialTransactionRateState: TransactionRateState = {
  at: null,
  transactions: 0,
  sessionMs: null,
  connections: 0,
  ownQueries: 0,
  perSecond: null,
};

/** Postgres flushes a session's statistics about once a second, so a rate over a shorter interval is noise. */
const minSampleIntervalMs = 900;
/** How often a busy session flushes its statistics (PGSTAT_MIN_INTERVAL in PostgreSQL's pgstat.c). */
const statsFlushIntervalMs = 1_000;

/**
 * Updates the transactions per second, rounded to two decimals, at most once every 0.9 s. The rate is
 * null for the first sample and after a statistics reset. `ownQueries` counts paws-top's queries that are not yet in
 * the statistics. They are subtracted when they appear there, so that an idle database shows 0.
 *
 * A session that reads no table, such as one that only checks for the primary, flushes its count only when it ends or
 * does a catalog lookup, as after a promotion (pgstat_report_stat in pgstat.c). Minutes of transactions then arrive at
 * once with unknown timing, so the previous rate is kept.
 */
export function updateTransactionRate(
  before: TransactionRateState,
  counters: Counters,
  now: number,
): TransactionRateState {
  const { transactions } = counters;
  const ownQueries = before.ownQueries + 1; // this poll's own query
  if (before.at === null || transactions < before.transactions)
    return { ...counters, at: now, ownQueries: 1, perSecond: null };

  const elapsedMs = now - before.at;
  if (elapsedMs < minSampleIntervalMs) return { ...before, ownQueries };

  const increase = transactions - before.transactions;
  const ours = Math.min(increase, ownQueries);
  const hundredthsPerSecond = Math.round(((increase - ours) * 100_000) / elapsedMs);
  const perSecond = isDelayedFlush(before, counters, elapsedMs) ? before.perSecond : hundredthsPerSecond / 100;
  return { ...counters, at: now, ownQueries: ownQueries - ours, perSecond };
}

/** Detects a delayed flush: the session time grew by more than all sessions could have accumulated since the last sample. */
function isDelayedFlush(before: Counters, { sessionMs, connections }: Counters, elapsedMs: number): boolean {
  if (sessionMs === null || before.sessionMs === null) return false;
  const sessions = Math.max(1, before.connections, connections);
  return sessionMs - before.sessionMs > sessions * (elapsedMs + statsFlushIntervalMs);
}
