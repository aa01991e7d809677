/** Reads settings for two comparisons: the primary's before and after a failover, and each member's with its peers'. */
import type { MemberAccess } from '../../../model/access.ts';
import { type LeaderSettings, probeTimeoutMs } from '../../contract/diagnosis/inspection.ts';
import { withMonitoringClient } from '../query-once.ts';

/**
 * Selects the primary's settings for a drill's report, which shows them as they are. Strings are therefore left out:
 * they may hold secrets, and each member's own paths and addresses.
 */
const primarySettingsQuery = `select name, current_setting(name) as value from pg_settings
  where vartype <> 'string' and context <> 'internal' and name <> 'port' and category !~ 'Standby|Recovery'
    and source not in ('client', 'session')`;

/** Lists the enabled subscriptions, which any role may read. A failover can disable one that has disable_on_error. */
const subscriptionsQuery = `select 'the enabled subscription ' || subname || ' in ' || datname as name
  from pg_subscription join pg_database on pg_database.oid = subdbid where subenabled order by 1`;

/**
 * `names` has the subscriptions, which the next primary must have too. `shared` is for the settings of a whole cluster,
 * which PostgreSQL does not have; Patroni adds its own. @throws StackError
 */
export const readPostgresSettings = (primary: MemberAccess): Promise<LeaderSettings> =>
  withMonitoringClient(primary, probeTimeoutMs, async (client) => {
    const rows = await client.query<{ name: string; value: string }>(primarySettingsQuery);
    const subscriptions = await client.query<{ name: string }>(subscriptionsQuery);
    const settings = Object.fromEntries(rows.map(({ name, value }) => [name, value]));
    return { settings, names: subscriptions.map(({ name }) => name), shared: null };
  });

/**
 * Selects the settings to compare between members, including strings such as `archive_command`. It omits those that
 * differ by design: our session's, a member's paths and name, and those that follow its role (`primary_conninfo`). Of
 * the read-only (`internal`) ones, it keeps three that show a different version or different options of initdb.
 */
const memberSettingsQuery = `select name, current_setting(name) as value from pg_settings
  where (context <> 'internal' or name in ('server_version_num', 'data_checksums', 'wal_segment_size'))
    and source not in ('client', 'session') and category <> 'File Locations'
    and name !~ '^(primary_|transaction_read_only|synchronous_standby_names|cluster_name)'`;

/** The values may hold secrets, which `showValue` in evidence/explain/differences.ts hides. @throws StackError */
export const readMemberSettings = (member: MemberAccess): Promise<Record<string, string>> =>
  withMonitoringClient(member, probeTimeoutMs, async (client) => {
    const rows = await client.query<{ name: string; value: string }>(memberSettingsQuery);
    return Object.fromEntries(rows.map(({ name, value }) => [name, value]));
  });
