import { formatList } from '../base/format.ts';
import type { DiscoveredStack } from '../engine/types.ts';
import { assessSnapshot as assess } from '../stack/assess.ts';
import { narrowSnapshotToCluster } from '../stack/clusters.ts';
import type { Snapshot } from '../stack/snapshot.ts';
import { buildRecordBySystem } from '../systems/by-system.ts';
import type { MembersBySystem } from '../systems/systems.ts';

/** Restricts a snapshot to one cluster. An unknown name yields a usage problem that lists the existing clusters. */
export function focusOnCluster(cluster: string | null | undefined, taken: Snapshot): Snapshot {
  if (cluster == null || taken.stack === '') return taken;
  const only = narrowSnapshotToCluster(taken, cluster);
  if (only !== null) return only;
  const { clusters = [] } = assess(taken);
  const names = [...new Set(clusters.map(({ name }) => name))];
  const others = names.length === 0 ? 'this stack has no named clusters' : `the clusters are ${formatList(names)}`;
  const message = `unknown cluster "${cluster}": ${others}`;
  const problem = { kind: 'usage', code: 'usage.unknown-cluster', message, cause: null, tookMs: null } as const;
  return {
    ...taken,
    engine: { ...taken.engine, problem },
    containers: [],
    ...buildRecordBySystem<MembersBySystem>(() => null),
  };
}

/** Event subscriptions and writes handle one cluster per system. Of several, this keeps only the selected one, or none. */
export const restrictAccessToCluster = (
  found: DiscoveredStack,
  cluster: string | null | undefined,
): DiscoveredStack => ({
  ...found,
  access: found.access.filter(({ member }) => member.cluster === undefined || member.cluster === cluster),
});
