/** The rules about replicas that cannot replicate, or keep starting over. */
import { numberOrZero, stringOrEmpty } from '../../../base/fields.ts';
import type { Finding } from '../../../model/finding.ts';
import { judgeAttempts, judgeBacklog, minRepeatedAttempts } from '../../advice/backlogs.ts';
import type { CrashCause } from '../../advice/restart-causes.ts';
import { hasCode } from '../../contract/diagnosis/check.ts';
import type { Rule, RuleInput, Subject } from '../../contract/diagnosis/rule.ts';
import { findRedisReplicationSets } from '../replication-sets.ts';
import { defineRedisFact, type Fields, redisInfo } from './facts.ts';

type Input = RuleInput<'redis'>;
type Node = Subject<'redis'> & { readonly value: Fields };

export const replicationDocs = 'https://redis.io/docs/latest/operate/oss_and_stack/management/replication/';
const replication = 'redis src/replication.c';

/** Causes of a broken replication link, recognized by the message that the replica logs on each attempt. */
export const linkCauses: readonly CrashCause[] = [
  {
    pattern: /Opening the temp file needed for MASTER <-> REPLICA synchronization: (.+)/,
    cause: 'the data from the master cannot be written to disk: $1',
    fix: 'Make the data directory writable for the Redis user, and check its free space: df /data',
    source: `${replication}, syncWithMaster: Redis retries for 5 s and does not respond in that time`,
  },
  {
    pattern: /WRONGPASS|invalid password|NOAUTH|NOPERM|Unable to AUTH to MASTER/,
    cause: 'the master rejects the password of this replica (masterauth)',
    fix: 'Run this in redis-cli on the replica (`E` in the UI):\nCONFIG SET masterauth PASSWORD',
    source: `${replication}, syncWithMaster`,
  },
  {
    pattern: /overcoming of output buffer limits/,
    cause: 'the master drops it, because it falls too far behind during a synchronisation',
    fix: 'On every node, raise the limit above what is written during a full synchronisation, for example:\nCONFIG SET client-output-buffer-limit "replica 1gb 256mb 60"',
    source: 'redis src/networking.c, closeClientOnOutputBufferLimitReached',
  },
  {
    pattern: /Error condition on socket for SYNC: (.+)|Unable to connect to MASTER: (.+)/,
    cause: 'the connection failed: $1',
    fix: 'Check that the master is running and reachable at the address that the replica uses (master_host in INFO replication).',
    source: `${replication}, connectWithMaster`,
  },
  {
    pattern: /Timeout (?:connecting to|receiving bulk data from) (?:the )?MASTER/i,
    cause: 'the connection timed out',
    fix: 'Check for a slow network, or a master that is busy writing a snapshot. As a long-term fix, raise repl-timeout on both nodes.',
    source: `${replication}, replicationCron`,
  },
];

export const repeatedResyncs = {
  name: 'full resynchronisations',
  fix: `Read the master's log for why it drops the replica. Usually repl-backlog-size, repl-timeout or the output buffer limit is too low. Raise that limit with: CONFIG SET client-output-buffer-limit "replica 1gb 256mb 60"`,
};

export const replicationRules: readonly Rule<'redis'>[] = [
  {
    when: 'doctor',
    id: 'redis.link',
    what: 'every replica can replicate from its master',
    why: 'A disconnected replica receives no new data, so that data has fewer copies and is lost if the other nodes fail.',
    source: replicationDocs,
    lists: hasCode('redis.link-down', 'redis.starting-over'),
    severity: 'bad',
  },
  { when: 'always', find: ({ members, readEach }) => readEach(redisInfo, members).flatMap(findStuckTransfer) },
  {
    when: 'always',
    // For a member with a container, repeated resynchronisations are found in its log instead.
    find(input) {
      const nodes = input.readEach(redisInfo, input.members);
      return nodes.filter(({ details }) => details === null).flatMap((node) => findRepeatedResyncs(node, nodes, input));
    },
  },
];

export const hasSentinels = ({ snapshot }: Input): boolean => Boolean(snapshot.sentinel?.length);

/** Groups the nodes that hold the same data and can replace each other. A server that stands alone is left out. */
export const listReplicationSets = ({ snapshot, members }: Input): readonly (readonly Subject<'redis'>[])[] =>
  findRedisReplicationSets(snapshot)
    .filter((set) => set.length > 1)
    .map((set) => members.filter(({ name }) => set.includes(name)));

/** Judges a replica's transfer of the whole data set (redis.io, "INFO"). */
function findStuckTransfer({ name, value: info }: Node): readonly Finding[] {
  if (info.master_sync_in_progress !== '1') return [];

  // The idle time also serves as the age, because the link's downtime may include an outage before the transfer.
  const idleMs = 1_000 * numberOrZero(info.master_sync_last_io_seconds_ago);
  const fix = "Check the network between the nodes, and whether the master's snapshot is stuck: INFO persistence";
  return judgeBacklog('redis', { member: name, text: 'is in a full resynchronisation', ageMs: idleMs, idleMs, fix });
}

/** A replica that started this much later than its master may have restarted, which explains a resynchronisation. */
const startSpreadSeconds = 30;

/** The ages of a master's connections to its replicas, in seconds. */
const replicaLinkAges = defineRedisFact(
  { name: 'redis.link-ages', describe: (member) => `the resynchronisations of ${member}` },
  async (reader) => {
    const [clients] = await reader.send(['client', 'list', 'type', 'replica']);
    return [...stringOrEmpty(clients).matchAll(/ age=(\d+)/g)].map(([, age]) => Number(age));
  },
);

/** The counters cover the master's whole uptime, so they are ignored if a failover or a replica's restart may explain them. */
function findRepeatedResyncs(master: Node, nodes: readonly Node[], { clustersOf, read }: Input): readonly Finding[] {
  const info = master.value;
  const rows = clustersOf('redis').find((cluster) => cluster.master === master.name)?.members ?? [];
  const replicas = nodes.filter((node) => rows.some(({ name, role }) => name === node.name && role === 'slave'));
  // Each replica needs one full synchronisation at its start, so only the further ones count.
  const count = numberOrZero(info.sync_full) - Math.max(replicas.length, numberOrZero(info.connected_slaves));
  const wasPromoted = info.second_repl_offset !== '-1';
  if (replicas.length === 0 || count < minRepeatedAttempts || wasPromoted) return [];

  const uptime = numberOrZero(info.uptime_in_seconds);
  if (replicas.some(({ value }) => numberOrZero(value.uptime_in_seconds) < uptime - startSpreadSeconds)) return [];

  // A resynchronisation begins with a new connection, so the youngest one dates the last attempt.
  const ages = read(replicaLinkAges, master) ?? [];
  const times = { spanMs: 1_000 * uptime, sinceLastMs: 1_000 * Math.min(...ages) };
  return ages.length === 0 ? [] : judgeAttempts('redis', master.name, { ...repeatedResyncs, count, ...times });
}
