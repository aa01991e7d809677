import { memberAt } from '../../base/members.ts';
import type { Member } from '../../base/topology.ts';
import type { System } from '../system.ts';
import { systems } from '../systems.ts';
import type { Finding } from './finding.ts';

export type Configured = ReturnType<NonNullable<Finding['cluster']>>;

/** Sets the configured `cluster` and `keptBy` (the members that store its state) where they differ between members. */
export function inClusters(
  members: readonly Member[],
  configured: (member: Member) => Configured | undefined,
): readonly Member[] {
  return members.map((member) => {
    const { name = null, keptBy = [] } = configured(member) ?? {};
    const peers = members.filter(({ system }) => system === member.system);
    const isAlone = new Set(peers.map((peer) => configured(peer)?.name ?? null)).size < 2;
    const { standsOn = [] }: System = systems[member.system];
    const keepers = members.filter(({ system }) => standsOn.includes(system));
    const named = keepers.filter((keeper) => keptBy.some((address) => memberAt([keeper], address) !== null));
    return {
      ...member,
      ...(name === null || isAlone ? {} : { cluster: name }),
      ...(named.length === 0 || named.length === keepers.length ? {} : { keptBy: named.map((keeper) => keeper.name) }),
    };
  });
}
