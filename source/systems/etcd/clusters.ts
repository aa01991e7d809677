import { memberAt } from '../../base/members.ts';
import type { Snapshot } from '../../stack/snapshot.ts';
import { type Cluster, firstSortedName, mergeOverlappingGroups } from '../kit/clusters.ts';

/** Groups members into clusters by their member lists. A member that no list mentions goes into the first cluster. */
export function etcdClusters(snapshot: Snapshot): readonly Cluster[] {
  const nodes = snapshot.etcd ?? [];
  const sets = mergeOverlappingGroups(
    nodes.flatMap(({ name, reading: { value } }) =>
      value?.roster == null
        ? []
        : [
            [
              name,
              // Skip the member's own entry: with default addresses, different members can have the same id.
              ...value.roster.flatMap((peer) => {
                if (peer.memberId === value.memberId) return [];
                const known = nodes.find((node) => node.reading.value?.memberId === peer.memberId);
                const called = [peer.name, ...peer.peerUrls, ...peer.clientUrls].map((url) => memberAt(nodes, url));
                return (known ?? called.find((node) => node !== null))?.name ?? [];
              }),
            ],
          ],
    ),
  );
  if (sets.length < 2) return [{ name: firstSortedName(sets.flat()), snapshot }];
  const placed = sets.flat();
  return sets.map((names, index) => ({
    name: firstSortedName(names),
    snapshot: {
      ...snapshot,
      etcd: nodes.filter(({ name }) => names.includes(name) || (index === 0 && !placed.includes(name))),
    },
  }));
}
