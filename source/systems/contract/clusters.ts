/** Helps a system to group its members into clusters, and to find the test writes that belong to one cluster. */
import type { HeartbeatState } from '../../base/heartbeat.ts';
import { findMemberByAddress } from '../../base/members.ts';
import type { Member, SystemName } from '../../base/topology.ts';
import type { Snapshot } from '../../model/snapshot.ts';

/** One cluster of a system. Its snapshot contains only this cluster and the clusters that it depends on. */
export type Cluster = { readonly name: string; readonly snapshot: Snapshot };

/** Merges groups that have a name in common. Sorts the groups by their lowest name, so a failover keeps their order. */
export function mergeOverlappingGroups(groups: readonly (readonly string[])[]): readonly (readonly string[])[] {
  let mergedGroups: (readonly string[])[] = [];
  for (const names of groups) {
    if (names.length === 0) continue;

    const overlapping = mergedGroups.filter((group) => group.some((name) => names.includes(name)));
    const separate = mergedGroups.filter((group) => !overlapping.includes(group));
    const union = new Set([...overlapping.flat(), ...names]);
    mergedGroups = [...separate, [...union]];
  }

  return mergedGroups.toSorted((a, b) => (firstSortedName(a) < firstSortedName(b) ? -1 : 1));
}

export type ReplicationLink = { readonly member: string; readonly source: string };

type SetMember = Pick<Member, 'name' | 'aliases' | 'declaredSet' | 'seenSources'> & {
  readonly reading: { readonly value: unknown };
};

/** Groups the members that are configured as one cluster or were seen replicating, whatever they report now. */
export function listKnownSets(members: readonly SetMember[]): readonly (readonly string[])[] {
  const declared = members.map(({ declaredSet = [] }) => declaredSet);
  const answered = members.filter(({ reading }) => reading.value !== null).map(({ name }) => name);
  // Ignore a group in which no member has ever answered: it may be only a part of a cluster, such as one shard.
  const seen = members
    .map(({ name, seenSources = [] }) => [name, ...seenSources])
    .filter((names) => names.some((name) => answered.includes(name)));
  return [...declared, ...seen]
    .filter((addresses) => addresses.length > 1)
    .map((addresses) => addresses.map((address) => findMemberByAddress(members, address)?.name))
    .map((names) => [...new Set(names)].filter((name) => name !== undefined))
    .filter((names) => names.length > 1);
}

export const firstSortedName = (names: readonly string[]): string => names.toSorted()[0] ?? '';

/**
 * A system has one heartbeat, which writes to one of its clusters. For each other cluster, this returns the `heartbeat`
 * field without it, to be spread over that cluster's snapshot.
 */
export function dropOtherClustersHeartbeat(
  { heartbeat }: Snapshot,
  system: SystemName,
  members: readonly { readonly name: string }[],
): Pick<Snapshot, 'heartbeat'> {
  if (heartbeat === undefined || members.some(({ name }) => name === heartbeat[system]?.member)) return {};
  const { [system]: _, ...others } = heartbeat;
  return { heartbeat: others };
}

export const findTestWrite = (
  { testWrites }: Snapshot,
  system: SystemName,
  member: string | undefined,
): HeartbeatState | undefined => testWrites?.find((write) => write.system === system && write.member === member);

/** Returns the state of a cluster's heartbeat, or else that of the single test write to its leader. */
export const findWriteState = (
  snapshot: Snapshot,
  system: SystemName,
  leader: string | undefined,
): HeartbeatState | undefined => snapshot.heartbeat?.[system] ?? findTestWrite(snapshot, system, leader);
