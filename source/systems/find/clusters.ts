import { findMemberByAddress } from '../../base/members.ts';
import type { Member } from '../../base/topology.ts';
import type { System } from '../system.ts';
import { systems } from '../systems.ts';
import type { DiscoveryRules } from './discovery-types.ts';

export type ClusterConfig = ReturnType<NonNullable<DiscoveryRules['cluster']>>;

/** Sets the configured `cluster` and `keptBy` (the members that store its state) where they differ between members. */
export function assignClusters(
  members: readonly Member[],
  configured: (member: Member) => ClusterConfig | undefined,
): readonly Member[] {
  return members.map((member) => {
    const { name = null, storeAddresses = [] } = configured(member) ?? {};
    const peers = members.filter(({ system }) => system === member.system);
    const isAlone = new Set(peers.map((peer) => configured(peer)?.name ?? null)).size < 2;
    const { dependsOn = [] }: System = systems[member.system];
    const storeMembers = members.filter(({ system }) => dependsOn.includes(system));
    const named = storeMembers.filter((store) =>
      storeAddresses.some((address) => findMemberByAddress([store], address) !== null),
    );
    const isSubset = named.length > 0 && named.length < storeMembers.length;
    return {
      ...member,
      ...(name === null || isAlone ? {} : { cluster: name }),
      ...(isSubset ? { keptBy: named.map((store) => store.name) } : {}),
    };
  });
}
