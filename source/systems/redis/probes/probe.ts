import { arrayOrEmpty, numberOrNull, numberOrZero, stringOrEmpty } from '../../../base/fields.ts';
import type { MemberAccess } from '../../../model/access.ts';
import { createPersistentProbe, formatMemberWithAddress, type Probe } from '../../clients/connection.ts';
import { createProbeError } from '../../clients/failures.ts';
import type { RedisClusterView, RedisProbeResult } from '../types.ts';
import {
  openRedisClient,
  parseInfoReply,
  parseKeyValuePairs,
  type RedisClient,
  type RedisCommand,
  translateRedisError,
} from './client.ts';
import { parseErrorCounts } from './error-counts.ts';
import { redisReaders, toRequestKey } from './reader.ts';

/** Inspections and the doctor get this reply when they ask for INFO, so it has the sections that they need too. */
const sections = [
  'server',
  'clients',
  'memory',
  'persistence',
  'replication',
  'stats',
  'keyspace',
  'errorstats',
] as const;
/** Valkey 8 reports `server_mode` unless extended-redis-compatibility is on (src/server.c, genValkeyInfoString). */
const clusterMode = /^(redis|server)_mode:cluster/m;

/** How long a renamed or denied command is not sent again. Each attempt counts in the error statistics and in ACL LOG. */
const refusalMemoryMs = 30_000;

/** Whether an error says that a command is renamed, or denied by an ACL (src/server.c, processCommand). */
export const isCommandRefusal = (text: string): boolean => /\bNOPERM\b|\bERR unknown (sub)?command/i.test(text);

/** Creates a sender that answers a recently refused command with its previous error. */
function createRefusalFilter(): (
  client: RedisClient,
  commands: readonly RedisCommand[],
) => Promise<readonly unknown[]> {
  const refusals = new Map<string, { readonly error: Error; readonly until: number }>();
  return async (client, commands) => {
    for (const [key, { until }] of refusals) if (until < performance.now()) refusals.delete(key);
    const allowed = commands.filter((command) => !refusals.has(command.join(' ')));
    const replies = allowed.length === 0 ? [] : await client.send(allowed);

    return commands.map((command) => {
      const key = command.join(' ');
      if (!allowed.includes(command)) return refusals.get(key)?.error;
      const reply = replies[allowed.indexOf(command)];
      if (reply instanceof Error && isCommandRefusal(reply.message))
        refusals.set(key, { error: reply, until: performance.now() + refusalMemoryMs });
      return reply;
    });
  };
}

/**
 * Builds a master's status from HELLO, which no ACL denies (redis.io/docs/latest/commands/hello). Returns null for any other
 * node, because its health depends on what only INFO tells.
 */
async function readMasterFromHello(client: RedisClient): Promise<RedisProbeResult | null> {
  const [reply] = await client.send([['hello', '2']]);
  // The reply is a flat list in which each name is followed by its value.
  const items = arrayOrEmpty(reply).map(stringOrEmpty);
  const field = (name: string) => items.find((_, index) => index % 2 === 1 && items[index - 1] === name);
  if (field('role') !== 'master' || field('mode') !== 'standalone') return null;
  // Parsing a minimal INFO reply gives all other fields their empty values.
  return { ...parseRedisInfo('role:master'), version: field('version') ?? '' };
}

/** Returns a master's status from HELLO if INFO is renamed or denied. Throws in any other case. */
async function recoverFromInfoError(client: RedisClient, reply: Error, subject: string): Promise<RedisProbeResult> {
  if (isCommandRefusal(reply.message)) {
    const master = await readMasterFromHello(client);
    if (master !== null) return { ...master, infoRefusal: reply.message };
  }

  // A busy server still answers HELLO (tested with Redis 6.2 to 8), which tells whether clients depend on it.
  if (reply.message.startsWith('BUSY ')) {
    const master = await readMasterFromHello(client);
    if (master !== null) throw createProbeError('rejected.busy-master', subject, reply, reply.message);
  }
  throw reply;
}

/** Tells from the server's version whether its INFO accepts several sections. */
const detectMultipleSections = (info: string): 'supported' | 'unsupported' =>
  /^redis_version:[1-6]\./m.test(info) ? 'unsupported' : 'supported';

/** Polls one Redis server with INFO, which Redis answers even while it is loading its data. */
export function openRedisProbe(access: MemberAccess, timeoutMs: number): Probe<RedisProbeResult> {
  const subject = formatMemberWithAddress(access.member.name, access.endpoint);
  // INFO accepts several sections since Redis 7.0. Older versions reject them and count that in their error statistics,
  // so the first poll asks for the default sections, which include the version.
  let multipleSections: 'unknown' | 'supported' | 'unsupported' = 'unknown';
  const sendUnlessRefused = createRefusalFilter();
  const reader = redisReaders.create(access, timeoutMs);

  return createPersistentProbe({
    subject,
    endpoint: access.endpoint,
    timeoutMs,
    open: (endpoint) => openRedisClient(endpoint, access, timeoutMs),
    reader,
    async query(client) {
      const infoCommand: RedisCommand = multipleSections === 'supported' ? ['info', ...sections] : ['info'];
      let [reply] = await sendUnlessRefused(client, [infoCommand]);
      if (reply instanceof Error && /syntax error/.test(reply.message)) {
        multipleSections = 'unsupported';
        [reply] = await client.send([['info']]);
      }
      if (reply instanceof Error) return recoverFromInfoError(client, reply, subject);

      const info = String(reply);
      reader.remember(toRequestKey([['info']]), [info]);
      const status = { ...parseRedisInfo(info, subject), ...parseErrorCounts(info, access.endpoint) };
      if (multipleSections === 'unknown') multipleSections = detectMultipleSections(info);

      const isCluster = clusterMode.test(info);
      const needsWriteCheck = mayHideWriteRefusal(status, info);
      if (!isCluster && !needsWriteCheck) return status;

      const clusterCommands: readonly RedisCommand[] = isCluster ? [['cluster', 'nodes']] : [];
      const replies = await sendUnlessRefused(client, [...writeCheckCommands, ...clusterCommands]);
      const [_ping, _minReplicas, clusterInfo, clusterNodes] = replies;
      const cluster = isCluster ? parseRedisCluster(clusterInfo, clusterNodes) : null;
      return {
        ...status,
        ...(needsWriteCheck ? diagnoseRejectedWrites(info, replies) : {}),
        ...(cluster === null ? {} : { cluster }),
      };
    },
    classifyError: (error) => translateRedisError(error, subject),
  });
}

/** Parses an INFO reply. Throws if the reply contains no role. */
export function parseRedisInfo(text: string, subject = 'redis'): RedisProbeResult {
  const info = parseInfoReply(text);
  // KeyDB's active replica accepts writes and also replicates from another master.
  const isActiveReplica = info.get('role') === 'active-replica';
  const role = isActiveReplica ? 'master' : info.get('role');
  if (role !== 'master' && role !== 'slave')
    throw createProbeError('garbage', subject, undefined, 'the INFO reply has no role');

  const isReplica = role === 'slave';
  const hasMaster = isReplica || isActiveReplica;
  const forkOffset = numberOrZero(info.get('second_repl_offset'));
  const replicaOffset = isReplica ? info.get('slave_repl_offset') : undefined;

  return {
    version: parseVersion(info),
    runId: info.get('run_id') ?? '',
    role,
    ...(isActiveReplica && { active: true }),
    masterAddress: hasMaster ? `${info.get('master_host') ?? ''}:${info.get('master_port') ?? ''}` : null,
    link: hasMaster ? (info.get('master_link_status') ?? null) : null,
    ...(info.get('master_link_down_since_seconds') === '-1' && { hasNeverLinked: true }),
    // The pattern skips an ID of all zeros, which means that it is not set.
    replicationIds: ['master_replid', 'master_replid2']
      .map((name) => info.get(name)?.match(/^(?!0+$).+/)?.[0])
      .filter((id) => id != null),
    ...(forkOffset > 0 && { forkOffset }),
    offset: numberOrZero(replicaOffset ?? info.get('master_repl_offset')),
    replicas: parseReplicas(info),
    opsPerSecond: numberOrZero(info.get('instantaneous_ops_per_sec')),
    memoryBytes: numberOrZero(info.get('used_memory')),
    maxMemoryBytes: numberOrNull(info.get('maxmemory')) || null,
    clients: numberOrZero(info.get('connected_clients')),
    keys: countKeys(info),
    loading: info.get('loading') === '1',
    ...(isReplica && info.get('slave_priority') === '0' ? { neverMaster: true } : {}),
    ...(info.get('replica_announced') === '0' && { isUnannounced: true }),
    // ElastiCache names itself as the operating system (github.com/oliver006/redis_exporter/issues/597).
    ...(info.get('os') === 'Amazon ElastiCache' && { provider: 'ElastiCache' }),
    ...findExhaustedResource(info),
  };
}

/** Valkey also reports the Redis version it is compatible with, so its own version is checked first. */
function parseVersion(info: ReadonlyMap<string, string>): string {
  const valkeyVersion = info.get('valkey_version');
  if (valkeyVersion !== undefined) return `Valkey ${valkeyVersion}`;
  return info.get('redis_version') ?? '';
}

/** Detects a full memory or disk. Replica and AOF buffers do not count toward maxmemory (src/evict.c, getMaxmemoryState). */
function findExhaustedResource(info: ReadonlyMap<string, string>): Pick<RedisProbeResult, 'full'> {
  const maxMemory = numberOrZero(info.get('maxmemory'));
  const used = numberOrZero(info.get('used_memory')) - numberOrZero(info.get('mem_not_counted_for_evict'));
  if (maxMemory > 0 && used > maxMemory && info.get('maxmemory_policy') === 'noeviction') return { full: 'memory' };
  return info.get('aof_last_write_status') === 'err' ? { full: 'disk' } : {};
}

/** Whether INFO shows a condition that blocks a master's writes under some configurations, which further commands tell. */
function mayHideWriteRefusal({ role, full }: RedisProbeResult, info: string): boolean {
  // `full` is the reason why a server rejects writes, and is set if INFO alone shows one.
  if (role !== 'master' || full !== undefined) return false;
  return /^(rdb_last_bgsave_status:err|min_slaves_good_slaves:)/m.test(info) || clusterMode.test(info);
}

const writeCheckCommands: readonly RedisCommand[] = [
  ['ping'],
  ['config', 'get', 'min-replicas-to-write'],
  ['cluster', 'info'],
];

/**
 * Determines why a master rejects writes. After a failed snapshot, PING fails too unless stop-writes-on-bgsave-error is
 * off. With too few good replicas, only writes fail (src/server.c, processCommand; src/replication.c,
 * checkGoodReplicasStatus). In a failed cluster, every key command fails (src/cluster.c, CLUSTERDOWN).
 */
function diagnoseRejectedWrites(
  text: string,
  replies: readonly unknown[],
): Pick<RedisProbeResult, 'full' | 'replicasInSync' | 'minReplicas'> {
  const [ping, config, cluster] = replies;
  if (ping instanceof Error && /^MISCONF/.test(ping.message)) return { full: 'snapshot' };
  if (/^cluster_state:fail/m.test(String(cluster))) return { full: 'cluster' };
  const wanted = Array.isArray(config) ? numberOrZero(config[1]) : 0;
  const good = numberOrNull(parseInfoReply(text).get('min_slaves_good_slaves'));
  if (good === null || wanted === 0) return {};
  return good < wanted ? { full: 'replicas', replicasInSync: { good, wanted } } : { minReplicas: wanted };
}

/** Parses INFO lines such as `slave0:ip=172.28.3.2,port=6379,state=online,offset=1400,lag=0`. */
function parseReplicas(info: ReadonlyMap<string, string>): RedisProbeResult['replicas'] {
  const replicas = parseMatchingFields(info, /^slave\d+$/);
  return replicas.map((pairs) => ({
    address: `${pairs.get('ip') ?? ''}:${pairs.get('port') ?? ''}`,
    state: pairs.get('state') ?? '',
    offset: numberOrZero(pairs.get('offset')),
    lagSeconds: numberOrZero(pairs.get('lag')),
  }));
}

/** Sums the key counts from INFO lines such as `db0:keys=12,expires=3,avg_ttl=0`. */
const countKeys = (info: ReadonlyMap<string, string>): number =>
  parseMatchingFields(info, /^db\d+$/).reduce((sum, pairs) => sum + numberOrZero(pairs.get('keys')), 0);

/** Parses the values of the fields whose name matches. Each is a list of `name=value` pairs. */
const parseMatchingFields = (info: ReadonlyMap<string, string>, name: RegExp) =>
  [...info.keys()]
    .filter((key) => name.test(key))
    .map((key) => parseKeyValuePairs(info.get(key)?.split(',') ?? [], '='));

/**
 * Parses CLUSTER INFO and CLUSTER NODES (redis.io/docs/latest/commands/cluster-nodes). Returns null if there is no
 * cluster data. Node lines are `ID IP:PORT@BUSPORT,HOSTNAME FLAGS MASTER PING PONG EPOCH LINK SLOT …`.
 */
function parseRedisCluster(info: unknown, nodes: unknown): RedisClusterView | null {
  const state = parseInfoReply(String(info)).get('cluster_state');
  if (state === undefined || nodes instanceof Error) return null;

  const lines = String(nodes).split('\n').filter(Boolean);
  return {
    ok: state === 'ok',
    nodes: lines.map((line) => {
      const [id = '', address = '', flags = '', master = '', _ping, _pong, _epoch, _link, ...slots] = line.split(' ');
      const flagList = flags.split(',');
      return {
        id,
        address: address.replace(/@.*$/, ''),
        masterId: master === '-' || master === '' ? null : master,
        failed: flagList.includes('fail'),
        // An entry in brackets is a slot that is being moved, and is not counted.
        slots: slots.filter((range) => /^\d/.test(range)).reduce((sum, range) => sum + countSlots(range), 0),
        ...(flagList.includes('myself') ? { self: true as const } : {}),
      };
    }),
  };
}

/** Counts the slots in a range such as `5461-10922`, or in a single slot number. */
function countSlots(range: string): number {
  const [from = 0, to = from] = range.split('-').map(Number);
  return to - from + 1;
}
