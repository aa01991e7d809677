/** Implements `--cluster`, which restricts the monitor to one of a stack's clusters. */
import { formatList } from '../base/format.ts';
import type { DiscoveredStack } from '../model/access.ts';
import type { MembersBySystem } from '../model/by-system.ts';
import type { Snapshot } from '../model/snapshot.ts';
import { assessSnapshot } from '../stack/assess.ts';
import { narrowSnapshotToCluster } from '../stack/clusters.ts';
import { findLinkedContainers, isPlainStack, listContainersOf, omitContainers } from '../stack/linked-containers.ts';
import { buildRecordBySystem, systemOfMember } from '../systems/by-system.ts';

/** Restricts a snapshot to one cluster. An unknown name yields a usage problem that lists the existing clusters. */
export function selectClusterInSnapshot(cluster: string | null | undefined, snapshot: Snapshot): Snapshot {
  // The stack's name is empty until a stack has been found.
  if (cluster == null || snapshot.stack === '') return snapshot;

  const aroundServer = narrowToPlainServer(snapshot, cluster);
  const narrowed = narrowSnapshotToCluster(aroundServer ?? snapshot, cluster) ?? aroundServer;
  if (narrowed !== null) return narrowed;

  const { clusters = [] } = assessSnapshot(snapshot);
  const names = [...new Set(clusters.map(({ name }) => name))];
  const hint = names.length === 0 ? 'this stack has no named clusters' : `the clusters are ${formatList(names)}`;
  const message = `unknown cluster "${cluster}": ${hint}`;
  const problem = { kind: 'usage', code: 'usage.unknown-cluster', message, cause: null, tookMs: null } as const;
  const noMembers = buildRecordBySystem<MembersBySystem>(() => null);
  return { ...snapshot, engine: { ...snapshot.engine, problem }, containers: [], ...noMembers };
}

/**
 * Among plain containers, `--cluster` may name a server. This omits the other servers of its system that are not linked
 * to it. Returns null if the stack is a project, or has no member of that name.
 */
function narrowToPlainServer(snapshot: Snapshot, name: string): Snapshot | null {
  const system = isPlainStack(snapshot) ? systemOfMember(snapshot, name) : null;
  if (system === null) return null;

  const linked = findLinkedContainers(snapshot, [name]);
  const servers = listContainersOf(snapshot, system).map((container) => container.name);
  const unlinked = servers.filter((server) => !linked.includes(server));
  return omitContainers(snapshot, unlinked);
}

/** Drops the members of unselected clusters, because subscriptions and the heartbeat support one cluster per system. */
export const restrictAccessToCluster = (stack: DiscoveredStack, cluster?: string | null): DiscoveredStack => ({
  ...stack,
  access: stack.access.filter(({ member }) => member.cluster === undefined || member.cluster === cluster),
});
