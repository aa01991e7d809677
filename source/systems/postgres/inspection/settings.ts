/** Reads settings for two comparisons: the primary's before and after a failover, and each member's with its peers'. */
import type { MemberAccess } from '../../../model/access.ts';
import { type LeaderSettings, probeTimeoutMs } from '../../contract/diagnosis/inspection.ts';
import { withMonitoringClient } from '../query-once.ts';

/** Selects the primary's settings, except strings: those hold each member's own paths and addresses, and may hold secrets. */
const settingsQuery = `select name, current_setting(name) as value from pg_settings
  where vartype <> 'string' and context <> 'internal' and name <> 'port' and category !~ 'Standby|Recovery'
    and source not in ('client', 'session')`;

/** Lists the enabled subscriptions, which any role may read. A failover can disable one that has disable_on_error. */
const subscriptionsQuery = `select 'the enabled subscription ' || subname || ' in ' || datname as name
  from pg_subscription join pg_database on pg_database.oid = subdbid where subenabled order by 1`;

/** @throws StackError */
export const readPostgresSettings = (primary: MemberAccess): Promise<LeaderSettings> =>
  withMonitoringClient(primary, probeTimeoutMs, async (client) => {
    const rows = await client.query<{ name: string; value: string }>(settingsQuery);
    const subscriptions = await client.query<{ name: string }>(subscriptionsQuery);
    const settings = Object.fromEntries(rows.map(({ name, value }) => [name, value]));
    return { settings, names: subscriptions.map(({ name }) => name), shared: null };
  });

const memberSettingsQuery = `select name, current_setting(name) as value from pg_settings
  where (context <> 'internal' or name in ('server_version_num', 'data_checksums', 'wal_segment_size'))
    and source not in ('client', 'session') and category <> 'File Locations'
    and name !~ '^(primary_|transaction_read_only|synchronous_standby_names|cluster_name)'`;

/** @throws StackError */
export const readMemberSettings = (member: MemberAccess): Promise<Record<string, string>> =>
  withMonitoringClient(member, probeTimeoutMs, async (client) => {
    const rows = await client.query<{ name: string; value: string }>(memberSettingsQuery);
    return Object.fromEntries(rows.map(({ name, value }) => [name, value]));
  });
