import { arrayOrEmpty, numberOrZero } from '../../../base/fields.ts';
import { formatBytes } from '../../../base/format.ts';
import type { OpenProbe } from '../../clients/connection.ts';
import type { ClientQueries, RefusalCounter } from '../../contract/sessions.ts';
import { createRedisCommandProbe, parseInfoReply } from '../probes/client.ts';
import { openRedisSession } from '../probes/session.ts';
import { openRedisActivityProbe } from './activity.ts';
import { openLargestKeysProbe } from './keys.ts';
import { redisLibraries } from './libraries.ts';
import { openRedisSessionsProbe, openSlowLogProbe } from './sessions.ts';

/** Counts refusals and evictions since the server started or its statistics were reset. Error counts need Redis 6.2. */
const openRefusalCountersProbe: OpenProbe<readonly RefusalCounter[]> = (access, timeoutMs) => {
  // The first poll's counts are kept, so that `added` is the increase since watching began.
  let initialCounters: readonly RefusalCounter[] | null = null;
  return createRedisCommandProbe(access, timeoutMs, async (send) => {
    const [info] = await send([['info']]);
    const counters = listRefusalCounters(parseInfoReply(String(info)));
    initialCounters ??= counters;
    return counters.map((counter) => {
      const before = initialCounters?.find(({ id }) => id === counter.id)?.count ?? 0;
      return { ...counter, added: Math.max(0, counter.count - before) };
    });
  });
};

function listRefusalCounters(info: ReadonlyMap<string, string>): readonly RefusalCounter[] {
  const field = (name: string): string => info.get(name) ?? 'unknown';
  const maxMemory = numberOrZero(field('maxmemory'));
  const limit = maxMemory === 0 ? 'no limit' : `limit ${formatBytes(maxMemory)}`;
  const used = formatBytes(numberOrZero(field('used_memory')));
  const memory = `${used} used, ${limit}, policy ${field('maxmemory_policy')}`;
  const disk = `last snapshot: ${field('rdb_last_bgsave_status')}, append-only file: ${field('aof_last_write_status')}`;
  const replicas = `${field('connected_slaves')} connected now`;

  const kinds: readonly (readonly [id: string, infoField: string, why: string])[] = [
    ['evicted keys', 'evicted_keys', `maxmemory was reached, so keys were evicted (${memory})`],
    ['evicted clients', 'evicted_clients', 'client buffers exceeded maxmemory-clients'],
    ['connections', 'rejected_connections', `the connection limit was reached (maxclients ${field('maxclients')})`],
    ['OOM', 'errorstat_OOM', `maxmemory was reached, and no key could be evicted (${memory})`],
    ['MISCONF', 'errorstat_MISCONF', `Redis could not write to disk (${disk})`],
    ['NOREPLICAS', 'errorstat_NOREPLICAS', `fewer replicas than min-replicas-to-write were in sync (${replicas})`],
    ['READONLY', 'errorstat_READONLY', 'a drill, or a client that missed a failover, tried to write to a replica'],
  ];

  // An `errorstat_` field has a value such as `count=3`.
  const readCount = (name: string): number => numberOrZero(field(name).replace('count=', ''));
  return kinds
    .map(([id, infoField, why]) => ({ id, count: readCount(infoField), added: 0, why }))
    .filter(({ count }) => count > 0);
}

const source = 'redis.io/docs/latest/develop/reference/sentinel-clients';

export const redisClientQueries: ClientQueries = {
  sessions: openRedisSessionsProbe,
  activity: openRedisActivityProbe,
  slow: openSlowLogProbe,
  keys: openLargestKeysProbe,
  refusals: openRefusalCountersProbe,

  // Returns the sessions whose last command was a write. CLIENT LIST shows a client's last command even if it was
  // refused. COMMAND INFO identifies the write commands.
  async writing(sessions, access) {
    const names = [...new Set(sessions.map(({ query }) => query))];
    if (names.length === 0) return [];

    const redis = openRedisSession(access, 500);
    const [commandInfos] = await redis.send(['command', 'info', ...names]).finally(redis.close);
    // Each entry begins with the command's name, arity and flags.
    const flags = arrayOrEmpty(commandInfos).map((info) => arrayOrEmpty(arrayOrEmpty(info)[2]));
    const writeCommands = names.filter((_, index) => flags[index]?.includes('write'));
    return sessions.filter(({ query }) => writeCommands.includes(query));
  },

  libraries: redisLibraries,
  // Advice for a client that stays on the former master (`stranded`), recovers `late`, or `hangs` after a failover.
  remedies: [
    {
      of: 'stranded',
      source,
      text: 'Configure the Redis client with the Sentinel addresses and master name, not a node address.',
    },
    { of: 'late', source, text: 'Make the Redis client query the Sentinels and check ROLE on every reconnect.' },
    { of: 'hangs', source, text: 'Set a timeout in the Redis client, so that it reconnects through the Sentinels.' },
  ],
};
