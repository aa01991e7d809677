import { findMemberByAddress, mostFrequent } from '../../base/members.ts';
import type { Snapshot } from '../../model/snapshot.ts';
import { type Cluster, dropOtherClustersHeartbeat, firstSortedName } from '../contract/clusters.ts';
import { findRedisReplicationSets } from './replication-sets.ts';
import type { SentinelMaster } from './sentinel/types.ts';

type RedisNodes = NonNullable<Snapshot['redis']>;
type SentinelNode = NonNullable<Snapshot['sentinel']>[number];

/**
 * Splits the snapshot into one cluster per master, with the servers and the Sentinel data of that master. Leftover
 * servers go into the first cluster, and leftover Sentinels into the first cluster that has Sentinels.
 */
export function splitRedisByMaster(snapshot: Snapshot): readonly Cluster[] {
  // A set has the names of the servers that hold the same data. A standalone server is in none, and so is left over.
  const sets = findRedisReplicationSets(snapshot);
  if (sets.length < 2) {
    const name = majorityMasterName(snapshot.sentinel ?? []) ?? firstSortedName(sets.flat());
    return [{ name, snapshot }];
  }

  const nodes = snapshot.redis ?? [];
  const namesInSets = sets.flat();
  const sentinelsBySet = assignSentinelsToSets(snapshot.sentinel ?? [], nodes, sets);
  const clusters = sets.map((names, index) => {
    const takesLeftovers = index === 0;
    const redis = nodes.filter(({ name }) => names.includes(name) || (takesLeftovers && !namesInSets.includes(name)));
    const sentinels = sentinelsBySet[index] ?? [];
    const clusterSnapshot = {
      ...snapshot,
      redis,
      sentinel: sentinels.length === 0 ? null : sentinels,
      ...dropOtherClustersHeartbeat(snapshot, 'redis', redis),
    };
    const firstServer = firstSortedName(names);
    return { name: majorityMasterName(sentinels) ?? firstServer, firstServer, clusterSnapshot };
  });

  // Names often collide, because most setups keep the name `mymaster` from the Redis examples.
  const isDuplicate = (name: string) => clusters.filter((cluster) => cluster.name === name).length > 1;
  return clusters.map(({ name, firstServer, clusterSnapshot }) => ({
    name: isDuplicate(name) ? `${name}/${firstServer}` : name,
    snapshot: clusterSnapshot,
  }));
}

/** Returns the Sentinels of each replication set, with their readings reduced to the masters of that set. */
function assignSentinelsToSets(
  sentinels: readonly SentinelNode[],
  nodes: RedisNodes,
  sets: readonly (readonly string[])[],
): readonly (readonly SentinelNode[])[] {
  const entries = sentinels.map((sentinel) => {
    const masters = sentinel.reading.value?.masters ?? [];
    const mastersBySet = sets.map((names) => masters.filter((master) => belongsToSet(master, names, nodes)));
    return { sentinel, mastersBySet, isLeftover: mastersBySet.flat().length === 0 };
  });
  const firstMonitoredIndex = sets.findIndex((_, index) =>
    entries.some(({ mastersBySet }) => mastersBySet[index]?.length),
  );
  const leftoverIndex = Math.max(0, firstMonitoredIndex);

  return sets.map((_, index) => {
    const assigned: SentinelNode[] = [];
    for (const { sentinel, mastersBySet, isLeftover } of entries) {
      const masters = mastersBySet[index] ?? [];
      const belongsHere = isLeftover ? index === leftoverIndex : masters.length > 0;
      if (belongsHere) assigned.push(withMasters(sentinel, masters));
    }
    return assigned;
  });
}

function withMasters(sentinel: SentinelNode, masters: readonly SentinelMaster[]): SentinelNode {
  const { reading } = sentinel;
  const value = reading.value && { ...reading.value, masters };
  return { ...sentinel, reading: { ...reading, value } };
}

function majorityMasterName(sentinels: readonly SentinelNode[]): string | undefined {
  const masters = sentinels.flatMap(({ reading }) => reading.value?.masters ?? []);
  return mostFrequent(masters.map(({ name }) => name))?.value;
}

/** Whether the master or one of its replicas is among the named servers. */
function belongsToSet(master: SentinelMaster, names: readonly string[], nodes: RedisNodes): boolean {
  return [master, ...master.replicas].some(({ address }) =>
    names.includes(findMemberByAddress(nodes, address)?.name ?? ''),
  );
}
