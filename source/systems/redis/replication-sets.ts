import { formatList } from '../../base/format.ts';
import { findMemberByAddress } from '../../base/members.ts';
import type { Snapshot } from '../../model/snapshot.ts';
import { listKnownSets, mergeOverlappingGroups, type ReplicationLink } from '../contract/clusters.ts';
import type { RedisProbeResult, RedisReport } from './types.ts';

/**
 * Groups the names of Redis nodes that hold the same data. Nodes belong together if one replicates from the other, if
 * the Sentinels monitor them under one name (such as a former master that came back), or if they share a replication
 * ID, whatever their current address. So do nodes that are declared as one, or that were seen to replicate, whatever
 * they report now. Standalone servers are in no group.
 */
export function findRedisReplicationSets({ redis, sentinel }: Pick<Snapshot, 'redis' | 'sentinel'>) {
  const nodes = redis ?? [];
  const toMemberNames = (addresses: readonly string[]) =>
    addresses.map((address) => findMemberByAddress(nodes, address)?.name).filter((name) => name != null);

  const bySentinel = (sentinel ?? [])
    .flatMap(({ reading }) => reading.value?.masters ?? [])
    .map(({ address, replicas }) => toMemberNames([address, ...replicas.map((replica) => replica.address)]));

  // After a reset, a Sentinel no longer lists its original master, so that address is taken from its configuration
  // (`declaredSet`). A Sentinel with several masters is left out, because those are separate clusters.
  const bySentinelConfig = (sentinel ?? [])
    .filter(({ reading }) => reading.value?.masters.length === 1)
    .map(({ declaredSet = [], reading }) => toMemberNames([...declaredSet, reading.value?.masters[0]?.address ?? '']));

  const byLink: string[][] = [];
  const byHistory: string[][] = [];
  const byCluster: string[][] = [];
  for (const { name, reading } of nodes) {
    const status = reading.value;
    if (status === null) continue;

    if (isReplicated(status)) byLink.push(toMemberNames([name, ...listPeerAddresses(status)]));

    const withSameHistory = nodes.filter((other) => shareHistory(status, other.reading.value));
    byHistory.push(withSameHistory.map((other) => other.name));

    // Until the cluster is created, no slots are assigned and each node knows only itself.
    const clusterNodes = status.cluster?.nodes ?? [];
    if (clusterNodes.some(({ slots }) => slots > 0))
      byCluster.push(
        toMemberNames([name, ...clusterNodes.map(({ id, address }) => findNodeById(nodes, id)?.name ?? address)]),
      );
  }

  // Require two members: a running backup also appears as a replica of an otherwise standalone server.
  const byReplication = [...byLink, ...byHistory].filter((names) => names.length > 1);
  return mergeOverlappingGroups([
    ...bySentinel,
    ...bySentinelConfig,
    ...byCluster,
    ...byReplication,
    ...listKnownSets(nodes),
  ]);
}

export function listRedisLinks({ redis }: Snapshot): readonly ReplicationLink[] {
  const links: ReplicationLink[] = [];
  for (const { name, reading } of redis ?? []) {
    // The address in an older reading may belong to another container by now.
    if (reading.status !== 'ok' || reading.value?.link !== 'up') continue;
    const source = findMemberByAddress(redis ?? [], reading.value.masterAddress);
    if (source !== null) links.push({ member: name, source: source.name });
  }
  return links;
}

/** Whether there are several servers, and no sign of replication, Sentinels or shards. A stopped server gives no sign. */
export function hasOnlyIndependentServers({ members, masterName, masters }: RedisReport): boolean {
  if (members.length < 2 || masterName !== null || masters !== undefined) return false;
  if (members.some(({ role, replicated }) => replicated || role === 'slave')) return false;
  return members.some(({ role, reading }) => role === 'master' && reading === 'ok');
}

/** Explains why no server is the master, and how to select one. Null unless independent servers are the reason. */
export function explainIndependentServers(report: RedisReport | null | undefined): string | null {
  if (report == null || report.master !== null || !hasOnlyIndependentServers(report)) return null;
  const names = formatList(report.members.map(({ name }) => name));
  return `${names} are independent Redis servers; leave out all but one with "services: {NAME: none}" in .paws-top.yaml`;
}

const shareHistory = (a: RedisProbeResult | null, b: RedisProbeResult | null): boolean =>
  a?.replicationIds.some((id) => b?.replicationIds.includes(id)) === true;

const isReplicated = (status: RedisProbeResult): boolean => status.role === 'slave' || status.replicas.length > 0;

const listPeerAddresses = ({ masterAddress, replicas }: RedisProbeResult): readonly string[] => [
  ...(masterAddress === null ? [] : [masterAddress]),
  ...replicas.map(({ address }) => address),
];

/** Finds the member with this Redis Cluster ID. Each node marks its own entry in its view of the cluster as `self`. */
export const findNodeById = <N extends NonNullable<Snapshot['redis']>[number]>(
  nodes: readonly N[],
  id: string,
): N | undefined =>
  nodes.find(({ reading }) => reading.value?.cluster?.nodes.some((entry) => entry.self && entry.id === id));
