import type { Snapshot } from '../../model/snapshot.ts';
import {
  type Cluster,
  firstSortedName,
  listKnownSets,
  mergeOverlappingGroups,
  type ReplicationLink,
} from '../contract/clusters.ts';
import { findMemberForEtcdPeer } from './rules.ts';

/** Groups members into clusters by their member lists and their configuration. A member that no list mentions goes into the first cluster. */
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

  const sets = mergeOverlappingGroups([...memberLists, ...listKnownSets(nodes)]);
  if (sets.length < 2) return [{ name: firstSortedName(sets.flat()), snapshot }];

  const namesInSets = sets.flat();
  return sets.map((names, index) => {
    const etcd = nodes.filter(({ name }) => names.includes(name) || (index === 0 && !namesInSets.includes(name)));
    return { name: firstSortedName(names), snapshot: { ...snapshot, etcd } };
  });
}

/**
 * Pairs each follower with its leader. Members of separate clusters can have the same id if they use default addresses,
 * so a follower counts only if the leader lists it too.
 */
export function listEtcdLinks({ etcd }: Snapshot): readonly ReplicationLink[] {
  const answering = (etcd ?? []).filter(({ reading }) => reading.status === 'ok');
  const links: ReplicationLink[] = [];
  for (const { name, reading } of answering) {
    const status = reading.value;
    if (status === null || status.leaderId === status.memberId) continue;

    const leader = answering.find(
      ({ reading: { value } }) =>
        value?.memberId === status.leaderId && value.roster?.some(({ memberId }) => memberId === status.memberId),
    );
    if (leader !== undefined) links.push({ member: name, source: leader.name });
  }
  return links;
}
