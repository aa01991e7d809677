import type { MemberAccess } from '../../../engine/types.ts';
import { type LeaderSettings, probeTimeoutMs } from '../../kit/inspection.ts';
import { fetchPatroniJson } from '../actions/rest.ts';
import { withPostgresClient } from '../probes/query-once.ts';

/** Text settings are left out, because they hold each member's own paths and addresses, and may hold secrets. */
const settingsQuery = `select name, current_setting(name) as value from pg_settings
  where vartype <> 'string' and context <> 'internal' and name <> 'port' and category !~ 'Standby|Recovery'`;

/** The shared settings are Patroni's dynamic configuration, without maintenance mode. @throws StackError */
export async function readPatroniSettings(leader: MemberAccess): Promise<LeaderSettings> {
  const [rows, { pause: _, ...shared }] = await Promise.all([
    withPostgresClient(leader, probeTimeoutMs, (client) =>
      client.query<{ name: string; value: string }>(settingsQuery),
    ),
    fetchPatroniJson(leader, '/config'),
  ]);
  return { settings: Object.fromEntries(rows.map(({ name, value }) => [name, value])), shared };
}
