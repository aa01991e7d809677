/**
 * Judges a Redis Cluster, in which each *shard*, a master with its replicas, holds a share of the keys. It also finds
 * the nodes that look for their peers at old addresses.
 */
import { isIP } from 'node:net';
import { formatList, plural, sanitizeLine } from '../../base/format.ts';
import { findWorstLevel } from '../../base/levels.ts';
import { findMemberByAddress, hostOfAddress } from '../../base/members.ts';
import { majorityOf } from '../../base/tolerance.ts';
import { compareByName } from '../../base/topology.ts';
import type { Finding } from '../../model/finding.ts';
import { createReason, memberProblemReasons } from '../../model/member-reasons.ts';
import { addMemberAvailability, isKnownDown, isStartingOrPending } from '../../model/presence.ts';
import type { Snapshot } from '../../model/snapshot.ts';
import { parseAddressPort } from '../find/ports.ts';
import { findNodeById } from './replication-sets.ts';
import {
  buildRedisRow,
  explainRefusal,
  providerOf,
  type RedisNode,
  standaloneWriteReasons,
  uncheckedReasons,
} from './rows.ts';
import type { RedisClusterView, RedisReport } from './types.ts';

/** A master and its replicas, and their number of hash slots. `master` is null if it matches no known member. */
type Shard = { readonly master: RedisNode | null; readonly replicas: readonly RedisNode[]; readonly slots: number };

/** The number of hash slots in a Redis Cluster (redis src/cluster.h, CLUSTER_SLOTS). */
const allSlots = 16_384;
const headline = 'the Redis Cluster rejects commands (CLUSTERDOWN)';

/** Builds the report for a Redis Cluster, which shards its keys and fails over without Sentinel. Null if not a cluster. */
export function assessRedisCluster(snapshot: Snapshot): { report: RedisReport; reasons: readonly Finding[] } | null {
  // A node's `reading.value` is its last answer, however old. Its `status` is that answer only while it is recent.
  const all = addMemberAvailability(snapshot.redis ?? [], snapshot);
  // A node that has not answered yet may belong to the cluster.
  const nodes = all.filter(({ reading: { value } }) => value === null || value.cluster !== undefined);
  const nonClusterNodes = all.filter((node) => !nodes.includes(node));
  const responding = nodes.filter(({ presence }) => presence === 'current');
  const views = (responding.length > 0 ? responding : nodes)
    .map(({ reading }) => reading.value?.cluster)
    .filter((cluster) => cluster != null);

  // Prefer a healthy node's view: a partitioned node reports a failed cluster and an outdated topology.
  const view = views.toSorted((a, b) => Number(b.ok) - Number(a.ok) || b.nodes.length - a.nodes.length)[0];
  if (view === undefined) return null;

  const shards = listShards(view, nodes);
  const masters = shards.map(({ master }) => master).filter((master) => master != null);
  const refusing = responding.filter(({ status }) => status?.cluster?.ok === false);
  const areAllDown = nodes.every(isKnownDown);
  const isSystemUnknown = responding.length === 0 && !areAllDown;
  const isMajorityRefusing = refusing.length > responding.length / 2;
  const isServing = responding.length > 0 && !isMajorityRefusing;
  // A managed service, such as ElastiCache, fails over in a way that cannot be seen, so findings omit the tolerance.
  const provider = providerOf(all);
  const canLose = isServing ? computeTolerance(shards) : 0;

  const roleOf = (node: RedisNode): string | null => {
    if (masters.includes(node)) return 'master';
    return shards.some(({ replicas }) => replicas.includes(node)) ? 'replica' : null;
  };

  const findings: Finding[] = [];
  if (isMajorityRefusing || areAllDown) findings.push(...clusterDownReasons(shards, view, nodes));
  if (isSystemUnknown && !nodes.every(isStartingOrPending)) {
    const text = 'no Redis Cluster node is responding, so the cluster state is unknown';
    findings.push(createReason('redis.state-unknown', 'unknown', null, text));
  }
  findings.push(
    ...memberProblemReasons(nodes, {
      system: 'redis',
      role: roleOf,
      isSystemUnknown,
      canLose: isServing && provider === undefined ? canLose : null,
    }),
    ...memberProblemReasons(nonClusterNodes, {
      system: 'redis',
      role: () => null,
      isSystemUnknown: false,
      canLose: null,
    }),
    ...nonClusterNodes.flatMap((node) => standaloneWriteReasons(node, snapshot)),
    ...uncheckedReasons(all),
  );
  if (isServing) findings.push(...unreplicatedShardReasons(shards));
  if (responding.length === nodes.length) findings.push(...vanishedNodeReasons(view, nodes));

  // A node that rejects all clients counts as an outage if no other node takes its writes, and else as degraded.
  const isNeeded = (node: RedisNode): boolean => masters.includes(node) || nonClusterNodes.includes(node);
  const reasons = findings.map((finding) => explainRefusal(finding, all, isNeeded));

  const report: RedisReport = {
    verdict: findWorstLevel(reasons),
    masterName: null,
    master: null,
    masters: masters
      .filter((master) => !isKnownDown(master))
      .toSorted(compareByName)
      .map(({ name }) => name),
    ...(provider !== undefined && { provider }),
    canLose,
    members: all.map((node) => {
      const shardMaster = shards.find(({ replicas }) => replicas.includes(node))?.master ?? null;
      const row = buildRedisRow(node, masters.includes(node) ? node : shardMaster, nodes, snapshot.at);
      return { ...row, replicated: nodes.includes(node) };
    }),
  };
  return { report, reasons };
}

/**
 * Reports the failed nodes that the cluster lists, but that are none of the members. All of `nodes` must have answered.
 * The finding's level is `ok`, unless the failed node shared its container with a member (its `neighbour`).
 */
function vanishedNodeReasons(view: RedisClusterView, nodes: readonly RedisNode[]): readonly Finding[] {
  // Without containers, paws-top cannot tell that no server runs at an address.
  if (nodes.some(({ container }) => container === '')) return [];

  const gone = view.nodes.filter(({ id, failed }) => failed && findNodeById(nodes, id) == null);
  return gone.map(({ id, address, slots }) => {
    // Look for a member in the container at that address. Only servers that share a container have aliases with a port.
    const neighbour = nodes.find(({ aliases }) =>
      aliases.some((alias) => alias.startsWith(`${hostOfAddress(address)}:`)),
    );
    const text = sanitizeLine(`the cluster lists a failed node at ${address}, where none of its servers runs`);
    const forget = slots > 0 ? '' : ` If it is gone for good, run on every node: CLUSTER FORGET ${sanitizeLine(id)}`;
    const fix = `Start that server with its data${neighbour === undefined ? '' : ` in ${neighbour.container}`}.${forget}`;
    return createReason('redis.stale-peers', neighbour === undefined ? 'ok' : 'degraded', null, text, fix);
  });
}

/** Reports the shards that have replicas, none of which works. */
function unreplicatedShardReasons(shards: readonly Shard[]): readonly Finding[] {
  const reasons: Finding[] = [];
  for (const { master, replicas, slots } of shards) {
    if (master === null || replicas.length === 0 || replicas.some(isLinkedReplica)) continue;

    const text = `${master.name} has no working replica: ${formatSlotShare(slots)} of the keys would be lost if it failed`;
    reasons.push(createReason('redis.no-replica', 'degraded', master.name, text, adviseReplication(master, replicas)));
  }
  return reasons;
}

/** Advises on a replica that keeps its master's old address, even after learning the new one (seen with Redis 8.0). */
function adviseReplication(master: RedisNode, replicas: readonly RedisNode[]): string | undefined {
  const id = master.status?.cluster?.nodes.find(({ self }) => self)?.id;
  const stale = replicas.find(
    ({ status }) => status?.masterAddress && findMemberByAddress([master], status.masterAddress) === null,
  );
  if (id === undefined || stale === undefined) return undefined;
  return `${stale.name} has another address for its master. On ${stale.name}, run: CLUSTER REPLICATE ${id}`;
}

function listShards({ nodes: listed }: RedisClusterView, nodes: readonly RedisNode[]): readonly Shard[] {
  const nodeOf = ({ id, address }: RedisClusterView['nodes'][number]): RedisNode | null =>
    findNodeById(nodes, id) ?? findMemberByAddress(nodes, address);
  return listed
    .filter(({ masterId, slots }) => masterId === null && slots > 0)
    .map((master) => ({
      master: nodeOf(master),
      slots: master.slots,
      replicas: listed
        .filter(({ masterId }) => masterId === master.id)
        .map((replica) => nodeOf(replica))
        .filter((node) => node != null),
    }));
}

const isLinkedReplica = ({ presence, status }: RedisNode): boolean =>
  presence === 'current' && status?.role === 'slave' && status.link === 'up';

/**
 * Returns how many nodes can fail at once. Every shard needs that many connected replicas, and a majority of the masters
 * must remain to hold the election (redis.io, cluster specification: replica election and promotion).
 */
function computeTolerance(shards: readonly Shard[]): number {
  const liveMasters = shards.filter(({ master }) => master !== null && !isKnownDown(master)).length;
  const fewestReplicas = Math.min(...shards.map(({ replicas }) => replicas.filter(isLinkedReplica).length));
  return Math.max(0, Math.min(fewestReplicas, liveMasters - majorityOf(shards.length)));
}

function clusterDownReasons(
  shards: readonly Shard[],
  view: RedisClusterView,
  nodes: readonly RedisNode[],
): readonly Finding[] {
  const cause = findChangedAddresses(nodes);
  if (cause === null) return [createReason('redis.cluster-down', 'down', null, clusterDownText(shards, view, nodes))];
  return [
    cause,
    { ...createReason('redis.cluster-down', 'down', null, headline, cause.fix), cause: { code: cause.code } },
  ];
}

/** Explains a CLUSTERDOWN state. Stopped nodes are listed by member name, because they no longer have an address. */
function clusterDownText(shards: readonly Shard[], view: RedisClusterView, nodes: readonly RedisNode[]): string {
  if (shards.length === 0)
    return `${headline}: no hash slots are assigned; create the cluster: redis-cli --cluster create HOST:PORT …`;

  const lostShards = shards.filter((shard) =>
    [shard.master, ...shard.replicas].every((node) => node === null || isKnownDown(node)),
  );
  const slots = lostShards.reduce((sum, shard) => sum + shard.slots, 0);
  const failed = view.nodes.filter((node) => node.failed).length;
  const why =
    slots > 0 ? `${formatSlotShare(slots)} of the hash slots have no running node` : `${plural(failed, 'node')} failed`;

  const downNames = nodes.filter(isKnownDown).map(({ name }) => name);
  if (downNames.length === 0) return `${headline}: ${why}`;

  const verb = downNames.length > 1 ? 'are' : 'is';
  return `${headline}: ${why}; ${formatList(downNames)} ${verb} down`;
}

const formatSlotShare = (slots: number): string => `${Math.round((100 * slots) / allSlots)} %`;

type Node = NonNullable<Snapshot['redis']>[number];
/** `node` looks for `peer` at `address`, which is no longer that of `peer`. */
type StaleAddress = { readonly node: Node; readonly peer: Node; readonly address: string };

const findIp = ({ aliases }: Node): string | undefined => aliases.find((alias) => isIP(alias) !== 0);

/** Lists the peers that answer paws-top, but that a node takes for failed at an address that is not theirs. */
export function listStaleAddresses(nodes: readonly Node[]): readonly StaleAddress[] {
  const answering = nodes.filter(({ reading, container }) => reading.status === 'ok' && container !== '');
  const stale: StaleAddress[] = [];
  for (const node of answering) {
    const view = node.reading.value?.cluster;
    for (const { id, address, failed, self } of view?.nodes ?? []) {
      const mayBeUnreachable = !self && (failed || !view?.ok);
      const peer = mayBeUnreachable ? findNodeById(answering, id) : undefined;
      if (peer === undefined || findIp(peer) === undefined) continue;
      if (findMemberByAddress([peer], address) === null) stale.push({ node, peer, address });
    }
  }
  return stale;
}

/**
 * Finds a cluster that is down because its nodes have new addresses. Nodes keep each other's addresses in nodes.conf,
 * and if all of them change at once, no node can tell the others.
 */
function findChangedAddresses(nodes: readonly Node[]): Finding | null {
  const stale = listStaleAddresses(nodes);
  const [first] = stale;
  // All nodes must answer. With one down, addresses that the nodes announce on purpose would look stale too.
  if (first === undefined || nodes.some(({ reading }) => reading.status !== 'ok')) return null;

  const { node, peer, address } = first;
  const moved = [...new Set(stale.map((entry) => entry.peer.name))].sort();
  const text = `the nodes look for ${formatList(moved)} at old addresses, which they keep in nodes.conf`;
  const meetings = stale
    .filter((entry) => entry.node === node)
    .map((entry) => `CLUSTER MEET ${findIp(entry.peer)} ${readOwnPort(entry.peer)}`);
  const fix = [
    `On ${node.name}, run:`,
    ...meetings,
    'Then run `paws-top status` again, for the replicas. To prevent this, give the nodes fixed addresses.',
  ].join('\n');
  const evidence = [
    `${node.name} has ${hostOfAddress(address) || 'no address'} for ${peer.name}, which is at ${findIp(peer)}`,
  ];
  return { ...createReason('redis.stale-address', 'down', null, text, fix), evidence };
}

const readOwnPort = ({ reading }: Node): number =>
  parseAddressPort(reading.value?.cluster?.nodes.find(({ self }) => self)?.address) ?? 6_379;
