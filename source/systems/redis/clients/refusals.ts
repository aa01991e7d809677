import { formatBytes } from '../../../base/format.ts';
import { numberOrZero } from '../../kit/fields.ts';
import type { RefusalCounter } from '../../kit/sessions.ts';
import type { OpenProbe } from '../../system.ts';
import { createRedisCommandProbe, parseInfoReply } from '../probes/client.ts';

/** Counts refusals and evictions since the server started or its statistics were reset. Error counts need Redis 6.2. */
export const openRejectionCountersProbe: OpenProbe<readonly RefusalCounter[]> = (access, timeoutMs) => {
  let first: readonly RefusalCounter[] | null = null;
  return createRedisCommandProbe(access, timeoutMs, async (send) => {
    const all = refusalsIn(parseInfoReply(String((await send([['info']]))[0])));
    first ??= all;
    return all.map((counter) => {
      const before = first?.find(({ id }) => id === counter.id)?.count ?? 0;
      return { ...counter, added: Math.max(0, counter.count - before) };
    });
  });
};

function refusalsIn(info: ReadonlyMap<string, string>): readonly RefusalCounter[] {
  const field = (name: string): string => info.get(name) ?? 'unknown';
  const maxMemory = numberOrZero(field('maxmemory'));
  const limit = maxMemory === 0 ? 'no limit' : `limit ${formatBytes(maxMemory)}`;
  const memory = `${formatBytes(numberOrZero(field('used_memory')))} used, ${limit}, policy ${field('maxmemory_policy')}`;
  const disk = `last snapshot: ${field('rdb_last_bgsave_status')}, append-only file: ${field('aof_last_write_status')}`;
  const replicas = `${field('connected_slaves')} connected now`;
  const kinds = [
    ['evicted keys', 'evicted_keys', `maxmemory was reached, so keys were evicted (${memory})`],
    ['evicted clients', 'evicted_clients', 'client buffers exceeded maxmemory-clients'],
    ['connections', 'rejected_connections', `the connection limit was reached (maxclients ${field('maxclients')})`],
    ['OOM', 'errorstat_OOM', `maxmemory was reached, and no key could be evicted (${memory})`],
    ['MISCONF', 'errorstat_MISCONF', `Redis could not write to disk (${disk})`],
    ['NOREPLICAS', 'errorstat_NOREPLICAS', `fewer replicas than min-replicas-to-write were in sync (${replicas})`],
    ['READONLY', 'errorstat_READONLY', 'a drill, or a client that missed a failover, wrote to this replica'],
  ] as const;
  return kinds
    .map(([id, name, why]) => ({ id, count: numberOrZero(field(name).replace('count=', '')), added: 0, why }))
    .filter(({ count }) => count > 0);
}
