import type { Snapshot } from '../../model/snapshot.ts';
import { type Cluster, firstSortedName, mergeOverlappingGroups } from '../contract/clusters.ts';
import { findMemberForEtcdPeer } from './rules.ts';

/** Groups members into clusters by their member lists. A member that no list mentions goes into the first cluster. */
export function splitEtcdClusters(snapshot: Snapshot): readonly Cluster[] {
  const nodes = snapshot.etcd ?? [];
  const memberLists: string[][] = [];
  for (const node of nodes) {
    const status = node.reading.value;
    if (status?.roster == null) continue;

    // Skip the member's own entry: with default addresses, different members can have the same id.
    const peers = status.roster.filter(({ memberId }) => memberId !== status.memberId);
    const peerNames = peers.map((peer) => findMemberForEtcdPeer(peer, nodes)?.name).filter((name) => name != null);
    memberLists.push([node.name, ...peerNames]);
  }

  const sets = mergeOverlappingGroups(memberLists);
  if (sets.length < 2) return [{ name: firstSortedName(sets.flat()), snapshot }];

  const namesInSets = sets.flat();
  return sets.map((names, index) => {
    const etcd = nodes.filter(({ name }) => names.includes(name) || (index === 0 && !namesInSets.includes(name)));
    return { name: firstSortedName(names), snapshot: { ...snapshot, etcd } };
  });
}
