import { arrayOrEmpty, numberOrNull, recordOrEmpty, stringOrEmpty } from '../../../base/fields.ts';
import { sanitizeLine } from '../../../base/format.ts';
import type { MemberAccess } from '../../../model/access.ts';
import type { ReadFailureCollector } from '../../clients/read-failures.ts';
import type { MemberFact } from '../../contract/diagnosis/facts.ts';
import { describeRefusals } from '../client-problems.ts';
import { querySections, type Sections } from '../probes/sections.ts';
import { archiveSections, isArchiveFailing } from '../probes/server.ts';
import { parseSlots, slotsSql } from '../probes/status-query.ts';
import { type PostgresReader, type SharedSession, withPostgresReader } from '../reader.ts';
import type { ReplicationSlot, ServerSlots } from '../types.ts';

/** A server's settings and replication slots. */
export type PostgresFacts = Omit<ServerSlots, 'slots'> & {
  readonly inRecovery: boolean;
  readonly dataChecksums: boolean;
  readonly walLogHints: boolean;
  readonly archiveFailing: boolean;
  /** Values as SHOW prints them, with units. */
  readonly settings: Readonly<Record<string, string>>;
  /** `since` is the approximate time when the slot was last read, in epoch ms; null if unknown. */
  readonly slots: readonly (ReplicationSlot & { readonly since: number | null })[];
};

/** For PostgreSQL 12–18. */
const factsSections = {
  'its role': `select pg_is_in_recovery() as in_recovery,
    case when not pg_has_role('pg_read_all_stats', 'usage') then quote_ident(current_user) end as unprivileged_login`,
  settings: `select json_object_agg(name, current_setting(name)) as settings
    from pg_settings where name in ('data_checksums', 'wal_log_hints', 'synchronous_commit', 'synchronous_standby_names',
      'max_slot_wal_keep_size', 'max_wal_size', 'wal_keep_size', 'fsync', 'full_page_writes', 'archive_mode', 'wal_level')`,
  ...archiveSections,
  'WAL files': "select not pg_is_in_recovery() and has_function_privilege('pg_ls_waldir()', 'execute') as lists_wal",
  'replication slots': slotsSql,
} satisfies Sections;

/** Estimates when each inactive slot was last read, from the modification time of the WAL segment at its position. */
const lastReadSql = `select json_agg(json_build_object('name', slot_name, 'since', extract(epoch from modification) * 1000)) as slots
  from pg_replication_slots join pg_ls_waldir() as segment on segment.name = pg_walfile_name(restart_lsn) where not active`;

/** Older sessions are not reused, because a session keeps the role and database settings that applied at its login. */
const maxSessionAgeMs = 5_000;
const isRecent = ({ openedAt }: SharedSession): boolean => performance.now() - openedAt <= maxSessionAgeMs;

export const postgresFacts: MemberFact<PostgresFacts> = {
  name: 'postgres.settings',
  describe: (member) => `the PostgreSQL settings of ${member}`,
  read: ({ access }, { unchecked }) =>
    withPostgresReader(access, (client) => readFacts(client, access, unchecked), { accepts: isRecent }),
};

/** Adds what the login may not see to `readFailures`. */
async function readFacts(
  client: PostgresReader,
  access: MemberAccess,
  readFailures: ReadFailureCollector,
): Promise<PostgresFacts> {
  // The columns of all sections arrive as one row. A section that the server refuses is in `refusals` instead.
  const { row, refusals } = await querySections(client, 'facts', factsSections);
  const subject = `PostgreSQL on ${access.member.name}`;
  if (Object.keys(refusals).length > 0) readFailures.add(`${subject}: ${describeRefusals(refusals)}`);
  if (typeof row.unprivileged_login === 'string') {
    const grant = `GRANT pg_monitor TO ${sanitizeLine(row.unprivileged_login)}`;
    readFailures.add(`${subject}: standbys and other roles' sessions are hidden from this login; run: ${grant}`);
  }

  const hasInactiveSlot = arrayOrEmpty(row.slots).some((slot) => recordOrEmpty(slot).active === false);
  const since =
    hasInactiveSlot && row.lists_wal === true ? await querySections(client, 'since', { since: lastReadSql }) : null;
  return parsePostgresFacts(row, arrayOrEmpty(since?.row.slots), access);
}

function parsePostgresFacts(row: unknown, inactiveSlots: readonly unknown[], { member }: MemberAccess): PostgresFacts {
  const fields = recordOrEmpty(row);
  const { slots, ...limits } = parseSlots(fields);
  const since = new Map(inactiveSlots.map(recordOrEmpty).map((slot) => [slot.name, numberOrNull(slot.since)]));
  const settings = Object.fromEntries(
    Object.entries(recordOrEmpty(fields.settings)).map(([name, value]) => [name, stringOrEmpty(value)]),
  );

  return {
    inRecovery: fields.in_recovery === true,
    dataChecksums: settings.data_checksums === 'on',
    walLogHints: settings.wal_log_hints === 'on',
    archiveFailing: isArchiveFailing(fields, member),
    settings,
    slots: slots.map((slot) => ({ ...slot, since: since.get(slot.name) ?? null })),
    ...limits,
  };
}
