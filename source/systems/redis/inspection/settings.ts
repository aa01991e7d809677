import { findMemberByAddress } from '../../../base/members.ts';
import type { MemberAccess } from '../../../model/access.ts';
import type { Snapshot } from '../../../model/snapshot.ts';
import type { LeaderSettings } from '../../contract/diagnosis/inspection.ts';
import { nullIfRefused, readSettings } from '../diagnosis/facts.ts';
import { withRedisReader } from '../probes/reader.ts';

/** The settings that clients depend on. CONFIG SET is not replicated, so a failover can lose them. */
const settingNames = [
  'appendfsync',
  'appendonly',
  'save',
  'maxclients',
  'maxmemory',
  'maxmemory-policy',
  'min-replicas-max-lag',
  'min-replicas-to-write',
  'notify-keyspace-events',
  'timeout',
];

/** Reads the master's settings. `shared` holds the Sentinels' quorum and timeouts for this master. @throws StackError */
export async function readRedisSettings(master: MemberAccess, snapshot: Snapshot): Promise<LeaderSettings> {
  const all = (await withRedisReader(master, readSettings).catch(nullIfRefused)) ?? {};
  const shared = (snapshot.sentinel ?? [])
    .flatMap(({ reading }) => reading.value?.masters ?? [])
    .filter(({ address }) => findMemberByAddress([master.member], address) !== null)
    .map(({ quorum, downAfterMs, failoverTimeoutMs }) => `${quorum} ${downAfterMs} ${failoverTimeoutMs}`);
  const settings = settingNames.filter((name) => name in all).map((name) => [name, all[name]]);
  return { settings: Object.fromEntries(settings), shared: [...new Set(shared)].sort() };
}

/** @throws StackError */
export async function readMemberSettings(member: MemberAccess): Promise<Record<string, string>> {
  const settings = Object.entries(await withRedisReader(member, readSettings));
  // Skip the former names (`slave…`, `…ziplist…`) under which Redis lists settings a second time, and `replicaof`.
  return Object.fromEntries(settings.filter(([name]) => !/slave|ziplist|^replicaof$/.test(name)));
}
