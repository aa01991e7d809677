import { formatBytes } from '../../../base/format.ts';
import { numberOrZero } from '../../kit/fields.ts';
import type { RefusalCounter } from '../../kit/sessions.ts';
import type { OpenProbe } from '../../system.ts';
import { parseInfoReply } from '../probes/client.ts';
import { createRedisProbe } from './probe.ts';

/** Counts refusals and evictions since the server started or its statistics were reset. Error counts need Redis 6.2. */
export const openRejectionCountersProbe: OpenProbe<readonly RefusalCounter[]> = (access, deadlineMs) => {
  let first: readonly RefusalCounter[] | null = null;
  return createRedisProbe(access, deadlineMs, async (send) => {
    const all = refusalsIn(parseInfoReply(String((await send([['info']]))[0])));
    first ??= all;
    return all.map((one) => {
      const before = first?.find(({ id }) => id === one.id)?.count ?? 0;
      return { ...one, added: Math.max(0, one.count - before) };
    });
  });
};

function refusalsIn(info: ReadonlyMap<string, string>): readonly RefusalCounter[] {
  const of = (name: string): string => info.get(name) ?? 'unknown';
  const maxMemory = numberOrZero(of('maxmemory'));
  const limit = maxMemory === 0 ? 'no limit' : `limit ${formatBytes(maxMemory)}`;
  const memory = `${formatBytes(numberOrZero(of('used_memory')))} used, ${limit}, policy ${of('maxmemory_policy')}`;
  const disk = `last snapshot: ${of('rdb_last_bgsave_status')}, append-only file: ${of('aof_last_write_status')}`;
  const replicas = `${of('connected_slaves')} connected now`;
  const kinds = [
    ['evicted keys', 'evicted_keys', `maxmemory was reached, so keys were evicted (${memory})`],
    ['evicted clients', 'evicted_clients', 'client buffers exceeded maxmemory-clients'],
    ['connections', 'rejected_connections', `the connection limit was reached (maxclients ${of('maxclients')})`],
    ['OOM', 'errorstat_OOM', `maxmemory was reached, and no key could be evicted (${memory})`],
    ['MISCONF', 'errorstat_MISCONF', `Redis could not write to disk (${disk})`],
    ['NOREPLICAS', 'errorstat_NOREPLICAS', `fewer replicas than min-replicas-to-write were in sync (${replicas})`],
    ['READONLY', 'errorstat_READONLY', 'a drill, or a client that missed a failover, wrote to this replica'],
  ] as const;
  return kinds
    .map(([id, field, why]) => ({ id, count: numberOrZero(of(field).replace('count=', '')), added: 0, why }))
    .filter(({ count }) => count > 0);
}
