import type { Snapshot } from '../../model/snapshot.ts';
import { type Cluster, dropOtherClustersHeartbeat } from '../contract/clusters.ts';

type PatroniSnapshotRow = NonNullable<Snapshot['patroni']>[number];

/** Splits the members into clusters by scope (cluster name) and Citus group. Members without a scope join the first. */
export function splitPatroniClusters(
  snapshot: Snapshot,
  clustersOf: (system: 'etcd') => readonly Cluster[],
): readonly Cluster[] {
  const etcdClusters = clustersOf('etcd');
  const nodes = snapshot.patroni ?? [];

  const findClusterName = ({ cluster, reading }: PatroniSnapshotRow): string | null => {
    const scope = reading.value?.scope;
    // Prefer the configured name if it adds a Citus group to the reported scope, as in `scope/1`.
    if (scope === undefined || cluster?.startsWith(`${scope}/`)) return cluster ?? null;
    return scope;
  };

  const groups = Map.groupBy(nodes, findClusterName);
  const withoutScope = groups.get(null) ?? [];
  const names = [...groups.keys()].filter((name) => name !== null).sort();
  if (names.length < 2) return [{ name: names[0] ?? '', snapshot: keepOwnEtcdCluster(snapshot, nodes, etcdClusters) }];

  return names.map((name, index) => {
    const members = groups.get(name) ?? [];
    const patroni =
      index === 0 ? nodes.filter((node) => members.includes(node) || withoutScope.includes(node)) : members;
    const clusterSnapshot = { ...snapshot, patroni, ...dropOtherClustersHeartbeat(snapshot, 'patroni', patroni) };
    return { name, snapshot: keepOwnEtcdCluster(clusterSnapshot, patroni, etcdClusters) };
  });
}

/** If there are several etcd clusters, keeps only the one that Patroni is configured to use (`keptBy` names its members). */
function keepOwnEtcdCluster(
  snapshot: Snapshot,
  members: readonly PatroniSnapshotRow[],
  etcdClusters: readonly Cluster[],
): Snapshot {
  if (etcdClusters.length < 2) return snapshot;
  const etcdNames = members.flatMap(({ keptBy = [] }) => keptBy);
  const own =
    etcdClusters.find(({ snapshot: { etcd } }) => etcd?.some(({ name }) => etcdNames.includes(name))) ??
    etcdClusters[0];
  return own === undefined ? snapshot : { ...snapshot, etcd: own.snapshot.etcd };
}
