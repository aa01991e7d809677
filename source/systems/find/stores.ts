import { findMemberByAddress, hostOfAddress } from '../../base/members.ts';
import { type Member, type StoreServer, withoutHostSuffix } from '../../base/topology.ts';
import type { ContainerDetails } from '../../platform/container.ts';
import type { System } from '../system.ts';
import { systems } from '../systems.ts';
import type { DiscoveryRules } from './discovery-types.ts';

export type MemberClusterConfig = ReturnType<NonNullable<DiscoveryRules['cluster']>>;

/**
 * Records each member's cluster, and its store: the service, such as etcd, in which the cluster keeps its state.
 * `cluster` is set if the system has several clusters, `keptBy` if the member uses only some of the store's monitored
 * members, and `store` if it uses none of them. `all` holds every container of the engine.
 */
export function assignClusters(
  members: readonly Member[],
  configOf: (member: Member) => MemberClusterConfig | undefined,
  all: readonly ContainerDetails[],
): readonly Member[] {
  return members.map((member) => {
    const { name = null, store } = configOf(member) ?? {};
    const peers = members.filter(({ system }) => system === member.system);
    const isOnlyCluster = new Set(peers.map((peer) => configOf(peer)?.name ?? null)).size < 2;
    const { dependsOn = [] }: System = systems[member.system];
    const storeMembers = members.filter(({ system }) => dependsOn.includes(system) && system === store?.kind);
    const usedStoreMembers = storeMembers.filter((other) =>
      store?.addresses.some((address) => findMemberByAddress([other], address) !== null),
    );

    /** Finds what serves an address of the store: a peer, as with Patroni's built-in Raft, or another container. */
    const locate = (address: string): StoreServer => {
      const servingPeer = peers.find((other) => configOf(other)?.store?.ownAddress === address);
      const peer = servingPeer ?? findMemberByAddress(peers, address);
      if (peer !== null) return { address, container: peer.container, member: peer.name };
      const { name: container = null, state = 'running' } = findReachableContainer(member, address, all) ?? {};
      return { address, container, ...(state !== 'running' && { isStopped: true }) };
    };

    const assigned = { ...member };
    if (name !== null && !isOnlyCluster) assigned.cluster = name;
    if (usedStoreMembers.length > 0 && usedStoreMembers.length < storeMembers.length)
      assigned.keptBy = usedStoreMembers.map((other) => other.name);
    if (store && usedStoreMembers.length === 0)
      assigned.store = { kind: store.kind, servers: store.addresses.map(locate) };
    return assigned;
  });
}

/** Finds the container that an address leads to on the member's networks, whichever project it belongs to. */
function findReachableContainer(member: Member, address: string, all: readonly ContainerDetails[]) {
  const host = hostOfAddress(address).toLowerCase();
  const memberNetworks = all.find(({ container }) => container.name === member.container)?.networks ?? [];
  const match = all.find(({ container, hostname, networks }) =>
    networks
      .filter((network) => memberNetworks.some(({ name }) => name === network.name))
      .flatMap(({ address: ip, aliases }) => [ip, ...aliases, hostname, withoutHostSuffix(container.name)])
      .some((name) => name?.toLowerCase() === host),
  );
  return match?.container;
}
