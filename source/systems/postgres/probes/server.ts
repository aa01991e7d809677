/**
 * Polls a server without Patroni. It adds to the common probe what Patroni would otherwise tell: the server's place in
 * its cluster, and the state of its failover manager.
 */
import { posix } from 'node:path';
import { StackError } from '../../../base/errors.ts';
import { numberOrNull, stringOrEmpty, type UnknownRecord } from '../../../base/fields.ts';
import type { MemberAccess } from '../../../model/access.ts';
import type { Probe } from '../../clients/connection.ts';
import { parseConnectionString } from '../connection-string.ts';
import type { ManagerStatus, PostgresManager, PostgresProbeResult, PostgresServerStatus } from '../types.ts';
import { openPostgresProbe } from './probe.ts';
import { providerSection } from './providers.ts';
import type { Sections } from './sections.ts';
import { findUnreadManager } from './unread-managers.ts';

const isMonitorSql = "(pg_has_role('pg_read_all_settings', 'usage') and pg_has_role('pg_read_all_stats', 'usage'))";

export const archiveSections = {
  archiving: `select last_failed_time > coalesce(last_archived_time, '-infinity') as is_archive_failing from pg_stat_archiver
    where current_setting('archive_mode') = 'always' or current_setting('archive_mode') = 'on' and not pg_is_in_recovery()`,
  'the provider': providerSection,
} satisfies Sections;

/**
 * Whether archiving fails and the user can fix it. Failures of a managed service are ignored. A container is never a
 * managed service, even if it has a provider's roles, as supabase/postgres does.
 */
export const isArchiveFailing = (row: UnknownRecord, { container }: MemberAccess['member']): boolean =>
  row.is_archive_failing === true && (container !== '' || typeof row.provider !== 'string');

/**
 * For PostgreSQL 12–18. Without pg_monitor the two settings may not be read, and the receiver shows only its pid. A
 * primary's timeline is taken from its WAL file, because pg_control follows only at the next checkpoint.
 */
const topologySections = {
  'its login': `select ${isMonitorSql} as is_monitor, quote_ident(current_user) as login,
    current_setting('cluster_name') as cluster_name, current_setting('primary_slot_name') as slot_name`,
  'its settings': `select current_setting('primary_conninfo') as conninfo,
    current_setting('shared_preload_libraries') as libraries where ${isMonitorSql}`,
  'the system identifier': 'select system_identifier::text as system_id from pg_control_system()',
  'the timeline': `select ('x' || left(pg_walfile_name(pg_current_wal_lsn()), 8))::bit(32)::int as timeline
    where not pg_is_in_recovery()`,
  'the last checkpoint': `select (select timeline_id from pg_control_checkpoint()) as checkpoint_timeline
    where pg_is_in_recovery()`,
  replay: `select (pg_last_wal_replay_lsn() - '0/0')::float8 as replayed_wal, pg_is_wal_replay_paused() as is_replay_paused
    where pg_is_in_recovery()`,
  // The WAL receiver says `streaming` even before it has connected, so also require a position. An idle primary sends
  // none, so a receiver that has been connected for 500 ms counts too (tested with PostgreSQL 15).
  streaming: `select not ${isMonitorSql} or status = 'streaming' and (latest_end_lsn is not null
      or sender_port is not null and last_msg_receipt_time < now() - interval '500 ms') as is_streaming,
    nullif(received_tli, 0) as received_timeline, sender_host, sender_port from pg_stat_wal_receiver`,
  ...archiveSections,
} satisfies Sections;

/** How long a failover manager's state is cached. It changes rarely, and reading it takes a separate connection. */
const managerIntervalMs = 2_000;

/** Polls a server without Patroni. If one of `managers` (such as repmgr) manages the server, polls that manager too. */
export function openServerProbe(
  access: MemberAccess,
  timeoutMs: number,
  managers: readonly PostgresManager[],
): Probe<PostgresServerStatus> {
  // The raw row of the latest poll. `probe.query` sets it through `onRow` before it resolves.
  let row: UnknownRecord = {};
  let managerProbe: ReturnType<PostgresManager['openProbe']> | null = null;
  let cached: { readonly status: ManagerStatus; readonly at: number } | null = null;
  const probe = openPostgresProbe(access, timeoutMs, {
    sections: topologySections,
    onRow(latest) {
      row = latest;
    },
  });

  async function readManager({ name, openProbe }: PostgresManager): Promise<ManagerStatus> {
    if (cached !== null && performance.now() - cached.at < managerIntervalMs) return cached.status;

    managerProbe ??= openProbe(access, timeoutMs);
    const managerStatus = await managerProbe.query().catch((error: unknown) => {
      if (!(error instanceof StackError)) throw error;
      return { failover: null, unchecked: error.message };
    });
    cached = { status: { name, ...managerStatus }, at: performance.now() };
    return cached.status;
  }

  return {
    async query(hints) {
      if (hints?.isThorough) cached = null;
      const status = await probe.query(hints);
      const libraries = stringOrEmpty(row.libraries)
        .split(/[\s,"]+/)
        .map((path) => posix.basename(path, '.so'));
      const slots = [stringOrEmpty(row.slot_name), ...(status.physicalSlots ?? []).map(({ name }) => name)];
      const known = managers.find(({ manages }) => manages({ libraries, slots, operator: access.manager }));
      const manager = known ? await readManager(known) : findUnreadManager(slots, row.has_patroni === true);
      return { ...status, ...parseTopology(row, access), ...(manager && { manager }) };
    },
    close() {
      probe.close();
      managerProbe?.close();
    },
  };
}

function parseTopology(
  row: UnknownRecord,
  { member }: MemberAccess,
): Omit<PostgresServerStatus, keyof PostgresProbeResult> {
  // A standby's checkpoint may be several timelines behind the WAL that it receives.
  const isReceiverHidden = row.is_streaming === true && row.is_monitor !== true;
  const checkpointTimeline = isReceiverHidden ? null : row.checkpoint_timeline;

  return {
    systemId: stringOrEmpty(row.system_id),
    // A primary reports the first of these, a streaming standby the second, and any other standby only the third.
    timeline: numberOrNull(row.timeline ?? row.received_timeline ?? checkpointTimeline),
    lsn: numberOrNull(row.in_recovery === true ? row.replayed_wal : row.newest_wal),
    ...parseUpstream(row),
    ...(typeof row.applications === 'number' && { applicationConnections: row.applications }),
    isStreaming: row.is_streaming === true,
    ...(row.is_replay_paused === true && { isReplayPaused: true }),
    ...(isArchiveFailing(row, member) && { isArchiveFailing: true }),
    ...(row.is_monitor !== true && { lacksMonitorRole: true, login: stringOrEmpty(row.login) }),
    ...(stringOrEmpty(row.slot_name) !== '' && { slotName: stringOrEmpty(row.slot_name) }),
    ...(typeof row.provider === 'string' && { provider: row.provider }),
  };
}

/** `upstream` is absent if primary_conninfo may not be read, and null if it is empty. */
function parseUpstream(row: UnknownRecord): Pick<PostgresServerStatus, 'upstream' | 'formerUpstream'> {
  if (typeof row.conninfo !== 'string') return {};
  const upstream = row.conninfo === '' ? null : parseUpstreamAddress(row.conninfo, row);
  if (row.in_recovery === true) return { upstream };
  // A primary on timeline 1 was never promoted. If it names an upstream, it is a standby that has lost standby.signal.
  return upstream !== null && numberOrNull(row.timeline) === 1 ? { formerUpstream: upstream } : {};
}

/** Takes only the address and the name, because primary_conninfo may hold a password. */
function parseUpstreamAddress(conninfo: string, row: UnknownRecord): NonNullable<PostgresServerStatus['upstream']> {
  const { host, port, applicationName } = parseConnectionString(conninfo);
  const senderHost = stringOrEmpty(row.sender_host);
  const isConnectedByTcp = senderHost !== '' && !senderHost.startsWith('/');
  return {
    host: isConnectedByTcp ? senderHost : host,
    port: isConnectedByTcp ? (numberOrNull(row.sender_port) ?? port) : port,
    // The defaults are from the manual, "Synchronous Replication".
    applicationName: applicationName ?? (stringOrEmpty(row.cluster_name) || 'walreceiver'),
  };
}
