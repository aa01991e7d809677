import { bytes, duration, list } from '../../base/format.ts';
import { describeUnacknowledgedWrites, unwrittenMsField } from '../../base/heartbeat.ts';
import { worstLevelOf } from '../../base/levels.ts';
import { createReason, memberReasons, nameWithRole } from '../../base/member-reasons.ts';
import { memberAt, mostFrequent } from '../../base/members.ts';
import { isKnownDown, isStartingOrPending, type MemberWithPresence, withPresence } from '../../base/presence.ts';
import { filterContemporaneous } from '../../base/reading.ts';
import type { RedisProbeResult } from '../../base/usage.ts';
import type { Reason, RedisReport } from '../../stack/report.ts';
import type { ProbedMember, Snapshot } from '../../stack/snapshot.ts';
import { redisLagOf, redisRow } from './rows.ts';
import type { SentinelConsensus } from './sentinel/rules.ts';
import { redisReplicationSets } from './sets.ts';
import { assessShards } from './shards.ts';

type RedisNode = MemberWithPresence<ProbedMember<RedisProbeResult>>;

/** Replication lag above this many bytes is reported. */
const maxLagBytes = 16 * 2 ** 20;

/** Builds the Redis report and the reasons for its verdict; null without Redis. `sentinels` is null without Sentinels. */
export function assessRedis(
  snapshot: Snapshot,
  sentinels: SentinelConsensus | null,
): { report: RedisReport; reasons: readonly Reason[] } | null {
  if (snapshot.redis === null || snapshot.redis.length === 0) return null;
  const shards = assessShards(snapshot);
  if (shards !== null) return shards;
  const all = withPresence(snapshot.redis, snapshot);
  const sets = redisReplicationSets(snapshot);
  const set = sets.find((names) => names.some((name) => name === sentinels?.master)) ?? sets[0] ?? [];
  // A node that has not answered yet may belong to the replication set.
  const others = all.filter((node) => node.reading.value !== null && !set.includes(node.name));
  const standalone = set.length > 0 || others.length > 1 ? others : [];
  const nodes = all.filter((node) => !standalone.includes(node));
  const masters = filterContemporaneous(
    nodes.filter((node) => node.presence === 'current' && node.claim?.role === 'master'),
    (node) => node.reading,
    snapshot.intervalMs,
  );
  const expected = expectedMaster(nodes, sentinels);
  const master = pickMaster(nodes, masters, expected);
  const hasLiveMaster = master !== null && !isKnownDown(master);
  const inSync = master === null ? [] : nodes.filter((node) => isInSync(node, master, nodes));
  const failoverCandidates = inSync.filter(({ claim }) => claim?.neverMaster !== true);
  const isMultiMaster = isActiveActive(masters);
  const canLose = isMultiMaster
    ? masters.length - 1
    : hasLiveMaster && sentinels?.canElect && masters.length < 2
      ? failoverCandidates.length
      : 0;
  const unknown = nodes.every((node) => node.presence !== 'current') && !nodes.every(isKnownDown);
  const reasons = [
    ...masterReasons(nodes, masters, master, expected, sentinels),
    ...(unknown && nodes.length > 1 && !nodes.every(isStartingOrPending)
      ? [createReason('redis', 'unknown', null, 'no Redis node answers, so what they do is unknown')]
      : []),
    ...memberReasons(nodes, {
      system: 'redis',
      role: (node) => roleOf(node, master, expected),
      unknown,
      canLose: hasLiveMaster && (sentinels !== null || isMultiMaster) && !unknown ? canLose : null,
      special: (node) =>
        masterDownReason(
          node,
          set.length > 0 ? expected : all.length === 1 ? node.name : null,
          masters,
          sentinels,
          nodes,
        ),
    }),
    ...memberReasons(standalone, { system: 'redis', role: () => null, unknown: false, canLose: null }),
    ...(hasLiveMaster ? replicaReasons(nodes, master, sentinels !== null) : []),
    ...loadingReasons(all, master),
    ...(hasLiveMaster ? writeRefusalReasons(master) : []),
    ...(hasLiveMaster && master.claim?.full === undefined ? unacknowledgedWriteReasons(master, snapshot) : []),
  ];
  const report: RedisReport = {
    verdict: worstLevelOf(reasons),
    masterName: sentinels?.masterName ?? null,
    master: hasLiveMaster ? master.name : null,
    ...unwrittenMsField(snapshot.heartbeat?.redis, snapshot.at),
    canLose,
    members: all.map((node) => ({
      ...redisRow(node, hasLiveMaster && !standalone.includes(node) ? master : null, nodes, snapshot.at),
      replicated: set.length > 1 && set.includes(node.name),
    })),
  };
  return { report, reasons };
}

/** With multi-master replication (KeyDB active-replica), several masters are not a split brain. */
const isActiveActive = (masters: readonly RedisNode[]): boolean =>
  masters.length > 0 && masters.every(({ claim }) => claim?.active === true);

/** Reports a master that does not acknowledge our heartbeat writes. */
function unacknowledgedWriteReasons(master: RedisNode, { heartbeat, at }: Snapshot): readonly Reason[] {
  const none = describeUnacknowledgedWrites(heartbeat?.redis, at);
  return none === null
    ? []
    : [createReason('redis', none.level, master.name, `${nameWithRole(master.name, 'master')} ${none.text}`)];
}

/** The expected master: the one the Sentinels name, else the one most replicas follow, else the last known master. */
function expectedMaster(nodes: readonly RedisNode[], sentinels: SentinelConsensus | null): string | null {
  if (sentinels?.master != null) return sentinels.master;
  const followed = nodes.map((node) => memberAt(nodes, node.claim?.masterAddress ?? null)?.name ?? null);
  return mostFrequent(followed)?.value ?? nodes.find((node) => node.reading.value?.role === 'master')?.name ?? null;
}

/** Picks the node that accepts writes: one that reports being master, preferring the expected master if several do. */
function pickMaster(
  nodes: readonly RedisNode[],
  masters: readonly RedisNode[],
  expected: string | null,
): RedisNode | null {
  const wanted = nodes.find((node) => node.name === expected);
  if (wanted !== undefined && (masters.includes(wanted) || (masters.length === 0 && mayStillLead(wanted, nodes))))
    return wanted;
  return masters[0] ?? null;
}

/** Whether an unresponsive node may still be master: it is not known to be down, and was last master or has a linked replica. */
function mayStillLead(node: RedisNode, nodes: readonly RedisNode[]): boolean {
  if (node.presence === 'current' || isKnownDown(node)) return false;
  const { value } = node.reading;
  const isFollowed = ({ presence, claim }: RedisNode) =>
    presence === 'current' && claim?.link === 'up' && memberAt(nodes, claim.masterAddress) === node;
  return value === null ? nodes.some(isFollowed) : value.role === 'master';
}

function masterReasons(
  nodes: readonly RedisNode[],
  masters: readonly RedisNode[],
  master: RedisNode | null,
  expected: string | null,
  sentinels: SentinelConsensus | null,
): readonly Reason[] {
  if (isActiveActive(masters)) {
    return masters
      .filter(({ claim }) => claim?.link === 'down')
      .map(({ name, claim }) => {
        const other = memberAt(nodes, claim?.masterAddress ?? null)?.name ?? claim?.masterAddress ?? 'the others';
        return createReason(
          'redis',
          'degraded',
          name,
          `${name} has lost its link to ${other}: it lacks what that takes`,
        );
      });
  }
  const accepting = masters.filter(({ claim }) => claim?.full === undefined);
  if (masters.length > 1 && accepting.length < 2) {
    return masters
      .filter((node) => node !== master)
      .map(({ name }) =>
        createReason('redis', 'degraded', name, `${name} says that it is master too; it refuses writes`),
      );
  }
  if (masters.length > 1) {
    const names = accepting.map((node) => node.name);
    const all = `${list(names)} ${names.length > 2 ? 'all' : 'both'} accept writes, and all but one side's will be lost`;
    const sentinelHint = sentinels?.master != null ? `; the Sentinels name ${sentinels.master}` : '';
    return [createReason('redis', 'down', names.find((name) => name !== expected) ?? null, `${all}${sentinelHint}`)];
  }
  const answering = nodes.filter((node) => node.presence === 'current');
  const lost = nodes.find((node) => node.name === expected);
  if (master === null) {
    if (answering.length === 0 || (lost !== undefined && isKnownDown(lost))) return []; // see memberReasons
    const followed = answering.flatMap(({ claim }) => (claim?.link === 'up' ? (claim.masterAddress ?? []) : []));
    const elsewhere = followed.find((address) => memberAt(nodes, address) === null);
    if (elsewhere !== undefined)
      return [createReason('redis', 'degraded', null, `the master is ${elsewhere}, which is no container here`)];
    return [
      createReason(
        'redis',
        'down',
        null,
        `no Redis node is master: ${list(answering.map((node) => node.name))} only follow${answering.length > 1 ? '' : 's'}`,
      ),
    ];
  }
  if (sentinels?.master != null && sentinels.master !== master.name) {
    const text = `${master.name} says that it is master, the Sentinels name ${sentinels.master}`;
    return [createReason('redis', 'degraded', master.name, text)];
  }
  return [];
}

/** After this long, the Sentinels have agreed that a dead master is down and, if able, have begun a failover. */
const electionMs = 15_000;

/** A master that is down makes Redis "down" until another node has taken over. */
function masterDownReason(
  node: RedisNode,
  expected: string | null,
  masters: readonly RedisNode[],
  sentinels: SentinelConsensus | null,
  nodes: readonly RedisNode[],
) {
  if (node.name !== expected || masters.length > 0) return null;
  if (!isKnownDown(node)) {
    return sentinels?.odown ? { level: 'down' as const, ending: '; Sentinels agree that it is down' } : null;
  }
  const replicas = nodes.filter((one) => one !== node && one.presence === 'current');
  const barred = replicas.length > 0 && replicas.every(({ claim }) => claim?.neverMaster === true);
  const gaveUp = sentinels?.againMs != null && (node.silentMs ?? 0) > electionMs;
  const electing = barred
    ? '; no replica may take over (replica-priority 0)'
    : gaveUp
      ? `; Sentinels have promoted nobody, and try again within ${duration(sentinels.againMs)}`
      : '; Sentinels have not agreed on a new one yet';
  const canElect = sentinels?.canElect ? electing : '; too few Sentinels to elect another';
  return { level: 'down' as const, ending: sentinels === null ? '; without Sentinels nothing replaces it' : canElect };
}

function roleOf(node: RedisNode, master: RedisNode | null, expected: string | null): string | null {
  if (node === master || (master === null && node.name === expected)) return 'master';
  const last = node.reading.value?.role;
  return last === undefined || (last === 'master' && master === null) ? null : 'replica';
}

function isInSync(node: RedisNode, master: RedisNode, nodes: readonly RedisNode[]): boolean {
  const status = node.presence === 'current' ? node.claim : null;
  if (status === null || status.role !== 'slave' || status.link !== 'up' || status.loading) return false;
  return memberAt(nodes, status.masterAddress) === master && (redisLagOf(node, master, nodes) ?? 0) <= maxLagBytes;
}

function replicaReasons(nodes: readonly RedisNode[], master: RedisNode, withSentinels: boolean): readonly Reason[] {
  return nodes.flatMap((node) => {
    const status = node.presence === 'current' ? node.claim : null;
    if (status === null || status.role !== 'slave' || node === master) return [];
    const subject = nameWithRole(node.name, 'replica');
    const followed = memberAt(nodes, status.masterAddress);
    const reason = (text: string) => [createReason('redis', 'degraded', node.name, `${subject} ${text}`)];
    // Without Sentinels, chained replication is assumed to be intentional.
    const chained = !withSentinels && followed?.claim?.role === 'slave';
    if (followed !== master && !chained) {
      return reason(`follows ${followed?.name ?? status.masterAddress ?? 'nobody'}, not the master ${master.name}`);
    }
    if (status.link === 'down') return reason(`has lost its link to ${followed?.name ?? master.name}`);
    const lag = redisLagOf(node, master, nodes) ?? 0;
    return lag > maxLagBytes ? reason(`is ${bytes(lag)} behind`) : [];
  });
}

function loadingReasons(nodes: readonly RedisNode[], master: RedisNode | null): readonly Reason[] {
  return nodes.flatMap((node) => {
    if (node.presence !== 'current' || node.claim?.loading !== true) return [];
    const leads = node === master;
    const role = leads ? 'master' : node.claim.role === 'slave' ? 'replica' : null;
    const text = `${nameWithRole(node.name, role)} is loading its data${leads ? ' and refuses commands' : ''}`;
    return [createReason('redis', leads ? 'down' : 'degraded', node.name, text)];
  });
}

/** Reports a master that refuses writes. Replicas are not checked: they apply writes regardless of their memory limit. */
function writeRefusalReasons(master: RedisNode): readonly Reason[] {
  const status = master.presence === 'current' ? master.claim : null;
  if (status?.full === undefined) return [];
  const messages: Readonly<Record<typeof status.full, readonly [why: string, mend: string]>> = {
    memory: [`its ${bytes(status.maxMemoryBytes)} of memory are full`, 'Remove keys, or raise maxmemory'],
    disk: ['its disk takes nothing', 'Make room on its disk; it goes on by itself'],
    snapshot: [
      'its last snapshot could not be written (stop-writes-on-bgsave-error)',
      'Make room in its folder, and the folder writable, then: redis-cli bgsave',
    ],
    replicas: [
      'fewer replicas keep up than it wants (min-replicas-to-write)',
      'Bring its replicas back, or lower min-replicas-to-write',
    ],
    cluster: [
      'its cluster lacks nodes that hold a part of the keys (CLUSTERDOWN)',
      'Start the nodes that are missing: redis-cli --cluster check HOST:PORT',
    ],
  };
  const [why, mend] = messages[status.full];
  return [
    {
      ...createReason('redis', 'down', master.name, `${nameWithRole(master.name, 'master')} refuses writes: ${why}`),
      mend,
    },
  ];
}
