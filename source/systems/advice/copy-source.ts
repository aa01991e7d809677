import type { MemberRowBase, Report } from '../../model/report.ts';

type Cluster = {
  readonly members: readonly MemberRowBase[];
  readonly leader?: string | null;
};

/** Returns the leader from which the member in this container could copy its data. It is another member, and it answers. */
export function findCopySource(report: Report | undefined, container: string | null): string | null {
  if (report === undefined) return null;

  // `report.clusters` has only the systems with several clusters, and a system's own key then repeats one of them.
  const named = report.clusters ?? [];
  const single = (['etcd', 'patroni', 'postgres'] as const)
    .filter((system) => !named.some((cluster) => cluster.system === system))
    .map((system) => report[system]);
  const clusters: readonly (Cluster | null | undefined)[] = [...named, ...single];
  const [cluster, other] = clusters.filter((candidate) =>
    candidate?.members.some((row) => row.container === container),
  );
  // If several systems share the container, a line of its log may be about any of them.
  if (cluster == null || other !== undefined) return null;

  const leader = cluster.members.find(({ name }) => name === cluster.leader);
  return leader?.reading === 'ok' && leader.container !== container ? leader.name : null;
}
