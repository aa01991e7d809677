import { bytes } from '../../../base/format.ts';
import { numberOf } from '../../kit/fields.ts';
import type { RefusalCounter } from '../../kit/sessions.ts';
import type { OpenProbe } from '../../system.ts';
import { parseInfo } from '../ask/client.ts';
import { createRedisProbe } from './probe.ts';

/** Counts refusals and evictions since the server started or its statistics were reset. Error counts need Redis 6.2. */
export const openRefusalsProbe: OpenProbe<readonly RefusalCounter[]> = (access, deadlineMs) => {
  let first: readonly RefusalCounter[] | null = null;
  return createRedisProbe(access, deadlineMs, async (send) => {
    const all = refusalsIn(parseInfo(String((await send([['info']]))[0])));
    first ??= all;
    return all.map((one) => {
      const before = first?.find(({ id }) => id === one.id)?.count ?? 0;
      return { ...one, added: Math.max(0, one.count - before) };
    });
  });
};

function refusalsIn(info: ReadonlyMap<string, string>): readonly RefusalCounter[] {
  const of = (name: string): string => info.get(name) ?? 'unknown';
  const maxMemory = numberOf(of('maxmemory'));
  const memory = `now ${bytes(numberOf(of('used_memory')))} of ${maxMemory === 0 ? 'any amount' : bytes(maxMemory)}, policy ${of('maxmemory_policy')}`;
  const kinds = [
    ['evicted keys', 'evicted_keys', `maxmemory was reached, and keys made room (${memory})`],
    ['evicted clients', 'evicted_clients', 'the buffers of all clients took more than maxmemory-clients'],
    ['connections', 'rejected_connections', `it had as many clients as it takes (maxclients ${of('maxclients')})`],
    ['OOM', 'errorstat_OOM', `maxmemory was reached, and no key could be evicted (${memory})`],
    [
      'MISCONF',
      'errorstat_MISCONF',
      `it could not write to its disk (last snapshot: ${of('rdb_last_bgsave_status')}, append-only file: ${of('aof_last_write_status')})`,
    ],
    [
      'NOREPLICAS',
      'errorstat_NOREPLICAS',
      `fewer replicas kept up than min-replicas-to-write (${of('connected_slaves')} connected now)`,
    ],
    [
      'READONLY',
      'errorstat_READONLY',
      'it was written to as a replica: by a client that missed a failover, or by a drill',
    ],
  ] as const;
  return kinds
    .map(([id, field, why]) => ({ id, count: numberOf(of(field).replace('count=', '')), added: 0, why }))
    .filter(({ count }) => count > 0);
}
