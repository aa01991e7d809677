import type { MemberAccess } from '../../../model/access.ts';
import {
  arrayOrEmpty,
  isUnknownRecord,
  numberOrNull,
  recordOrEmpty,
  stringOrEmpty,
  stringOrNull,
} from '../../kit/fields.ts';
import { doctorQueryTimeoutMs } from '../../kit/read-failures.ts';
import { withPostgresClient } from '../query-once.ts';

/** The details of a server that only the doctor collects. */
export type PostgresFacts = {
  readonly inRecovery: boolean;
  readonly dataChecksums: boolean;
  readonly walLogHints: boolean;
  readonly archiveFailing: boolean;
  /** Values as SHOW prints them, with units. */
  readonly settings: Readonly<Record<string, string>>;
  readonly slots: readonly {
    readonly name: string;
    readonly active: boolean;
    readonly walStatus: string | null;
    readonly heldBytes: number | null;
    /** Approximate time when the slot was last read, in epoch ms; null if unknown. */
    readonly since: number | null;
  }[];
  /** The maximum WAL that a slot may retain; null if unlimited. */
  readonly slotLimitBytes: number | null;
};

/**
 * For PostgreSQL 12–18. Slots are read as JSON, because version 12 has no `wal_status`. Retained WAL is measured
 * from this server's newest WAL: written on a primary, received on a standby.
 */
const factsQuery = `
select pg_is_in_recovery() as in_recovery,
  (select json_object_agg(name, current_setting(name)) from pg_settings where name in ('data_checksums',
    'wal_log_hints', 'synchronous_commit', 'synchronous_standby_names', 'max_slot_wal_keep_size', 'max_wal_size',
    'wal_keep_size', 'fsync', 'full_page_writes', 'archive_mode', 'wal_level')) as settings,
  (select last_failed_time > coalesce(last_archived_time, '-infinity') from pg_stat_archiver) as archive_failing,
  nullif(pg_size_bytes(current_setting('max_slot_wal_keep_size', true)), -1)::float8 as slot_limit,
  not pg_is_in_recovery() and has_function_privilege('pg_ls_waldir()', 'execute') as lists_wal,
  (select coalesce(json_agg(json_build_object('name', slot_name, 'active', active,
      'walStatus', to_jsonb(slot) ->> 'wal_status', 'heldBytes', pg_wal_lsn_diff(newest, restart_lsn))), '[]')
    from pg_replication_slots as slot, (select case when pg_is_in_recovery() then pg_last_wal_receive_lsn()
      else pg_current_wal_lsn() end as newest) as wal) as slots`;

/** Estimates when each inactive slot was last read, from the modification time of the WAL segment at its position. */
const sinceQuery = `
select slot_name as name, extract(epoch from modification)::float8 * 1000 as since
from pg_replication_slots join pg_ls_waldir() as segment on segment.name = pg_walfile_name(restart_lsn)
where not active`;

/** @throws StackError */
export const readPostgresFacts = (access: MemberAccess): Promise<PostgresFacts> =>
  withPostgresClient(access, doctorQueryTimeoutMs, async (client) => {
    const [row] = await client.query(factsQuery);
    const hasInactiveSlot = arrayOrEmpty(recordOrEmpty(row).slots).some((slot) => recordOrEmpty(slot).active === false);
    const since = hasInactiveSlot && recordOrEmpty(row).lists_wal === true ? await client.query(sinceQuery) : [];
    return parsePostgresFacts(row, since);
  });

function parsePostgresFacts(row: unknown, inactiveSlots: readonly unknown[]): PostgresFacts {
  const fields = recordOrEmpty(row);
  const since = new Map(inactiveSlots.map(recordOrEmpty).map((slot) => [slot.name, numberOrNull(slot.since)]));
  const settings = Object.fromEntries(
    Object.entries(recordOrEmpty(fields.settings)).map(([name, value]) => [name, stringOrEmpty(value)]),
  );
  return {
    inRecovery: fields.in_recovery === true,
    dataChecksums: settings.data_checksums === 'on',
    walLogHints: settings.wal_log_hints === 'on',
    archiveFailing: (settings.archive_mode ?? 'off') !== 'off' && fields.archive_failing === true,
    settings,
    slots: arrayOrEmpty(fields.slots)
      .filter(isUnknownRecord)
      .map((slot) => ({
        name: stringOrEmpty(slot.name),
        active: slot.active === true,
        walStatus: stringOrNull(slot.walStatus),
        heldBytes: numberOrNull(slot.heldBytes),
        since: since.get(slot.name) ?? null,
      })),
    slotLimitBytes: numberOrNull(fields.slot_limit),
  };
}
