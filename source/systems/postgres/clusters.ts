/**
 * Works out which PostgreSQL servers form a cluster, because a stack without Patroni may have several unrelated ones.
 */
import { findMemberByAddress } from '../../base/members.ts';
import { addMemberAvailability, isStartingOrPending } from '../../model/presence.ts';
import type { Snapshot } from '../../model/snapshot.ts';
import {
  type Cluster,
  dropOtherClustersHeartbeat,
  firstSortedName,
  listKnownSets,
  mergeOverlappingGroups,
  type ReplicationLink,
} from '../contract/clusters.ts';
import { joinHostPort } from '../find/ports.ts';
import { assessCommits } from './sync-commits.ts';

export type PostgresMember = NonNullable<Snapshot['postgres']>[number];

/** Returns the member that a standby is set up to stream from; null if that is unknown or not monitored. */
export function findUpstreamMember<M extends PostgresMember>(standby: PostgresMember, members: readonly M[]): M | null {
  const { upstream } = standby.reading.value ?? {};
  const others = members.filter(({ name }) => name !== standby.name);
  return upstream == null ? null : findMemberByAddress(others, joinHostPort(upstream.host, upstream.port));
}

/** Groups the servers that should be copies of each other. A server that never answered counts if it has a standby. */
export function findPostgresReplicationSets(snapshot: Snapshot): readonly (readonly string[])[] {
  const members = snapshot.postgres ?? [];
  const answered = members.filter(({ reading }) => reading.value !== null);
  // Each list below has groups of names that belong together. Groups that share a name form one cluster.
  const copies = groupCopies(answered);
  const streams = answered.map((member) => pairNames(member, findUpstreamMember(member, members)));
  const formerStreams = answered.map((member) => pairNames(member, findFormerUpstream(member, answered)));
  const witnesses = listWitnessNames(members);
  const known = listKnownSets(members).map((names) => names.filter((name) => !witnesses.includes(name)));
  return mergeOverlappingGroups([...copies, ...streams, ...formerStreams, ...known]);
}

/** Lists repmgr's witnesses: servers that only vote. They are configured with a cluster, but hold no copy of its data. */
function listWitnessNames(members: readonly PostgresMember[]): readonly string[] {
  return members
    .flatMap(({ reading }) => reading.value?.manager?.witnesses ?? [])
    .map(({ host, port }) => findMemberByAddress(members, joinHostPort(host, port))?.name)
    .filter((name) => name !== undefined);
}

export function listPostgresLinks({ postgres }: Snapshot): readonly ReplicationLink[] {
  const streaming = (postgres ?? []).filter(({ reading }) => reading.status === 'ok' && reading.value?.isStreaming);
  const links: ReplicationLink[] = [];
  for (const standby of streaming) {
    const source = findUpstreamMember(standby, postgres ?? []);
    if (source !== null) links.push({ member: standby.name, source: source.name });
  }
  return links;
}

/** Whether a server shows that its cluster has or had further members, which a server that never answered may be. */
function expectsPeers({ reading: { value } }: PostgresMember, members: readonly PostgresMember[]): boolean {
  if (value === null) return false;
  if (value.inRecovery) return !members.some(({ reading }) => reading.value?.inRecovery === false);
  const hasIdleSlot = value.physicalSlots?.some(({ isActive, wasUsed }) => wasUsed && !isActive) === true;
  const hasHadPromotion = (value.timeline ?? 1) > 1;
  return (
    hasIdleSlot || hasHadPromotion || value.manager != null || assessCommits(value).needed > value.replication.length
  );
}

/**
 * Adds the servers that never answered, and whose settings and files name no primary. Each is a cluster of its own,
 * unless something suggests that it belongs to one of the `sets`.
 */
function addSilentServers(sets: readonly (readonly string[])[], snapshot: Snapshot): readonly (readonly string[])[] {
  const nodes = addMemberAvailability(snapshot.postgres ?? [], snapshot);
  const clusters = sets.map((names) => nodes.filter(({ name }) => names.includes(name)));
  const placed = nodes
    .filter(({ name }) => !sets.flat().includes(name))
    .map((node) => {
      const service = node.containerInfo?.service;
      // Servers that are listed by address were given as one cluster. One that is starting will soon tell by itself.
      const isUndecided = node.containerInfo === null || isStartingOrPending(node);
      const cluster =
        clusters.find((peers) => service != null && peers.some((peer) => peer.containerInfo?.service === service)) ??
        clusters.find((peers) => peers.some((peer) => expectsPeers(peer, peers))) ??
        (isUndecided ? clusters[0] : undefined);
      return pairNames(node, cluster?.[0] ?? null);
    });
  return mergeOverlappingGroups([...sets, ...placed]);
}

/** Makes a cluster of each replication set. If no server has answered, nothing tells them apart. */
export function splitPostgresClusters(snapshot: Snapshot): readonly Cluster[] {
  const members = snapshot.postgres ?? [];
  const sets = findPostgresReplicationSets(snapshot);
  const groups = sets.length === 0 ? [] : addSilentServers(sets, snapshot);
  // A server that never answered does not rename the cluster that it is taken to belong to.
  const nameOf = (names: readonly string[]): string =>
    firstSortedName(sets.find(([name = '']) => names.includes(name)) ?? names);
  if (groups.length < 2) return [{ name: nameOf(groups.flat()), snapshot }];

  return groups.map((names) => {
    const postgres = members.filter(({ name }) => names.includes(name));
    const clusterSnapshot = { ...snapshot, postgres, ...dropOtherClustersHeartbeat(snapshot, 'postgres', postgres) };
    return { name: nameOf(names), snapshot: clusterSnapshot };
  });
}

/** A member without an upstream is paired with itself. */
const pairNames = (member: PostgresMember, upstream: PostgresMember | null): string[] => [
  member.name,
  upstream?.name ?? member.name,
];

/** Groups the names of the servers that have the same system identifier. */
function groupCopies(members: readonly PostgresMember[]): readonly string[][] {
  const bySystemId = Map.groupBy(members, ({ name, reading }) => reading.value?.systemId || name);
  const copies: string[][] = [];
  for (const group of bySystemId.values()) {
    const names = group.map(({ name }) => name);
    // Copies of one primary cannot both be primaries on timeline 1, because a promotion starts a new timeline. Such
    // servers are independent, and share an identifier only because their image includes the data.
    const originals = group.filter(({ reading: { value } }) => value?.inRecovery === false && value.timeline === 1);
    const areIndependent = originals.length > 1;
    if (areIndependent) copies.push(...names.map((name) => [name]));
    else copies.push(names);
  }
  return copies;
}

/** Finds a former standby's upstream. Without standby.signal it starts as a primary, but keeps its primary_conninfo. */
function findFormerUpstream(member: PostgresMember, members: readonly PostgresMember[]): PostgresMember | null {
  const { formerUpstream, systemId } = member.reading.value ?? {};
  if (!formerUpstream) return null;

  const sameData = members.filter(({ reading }) => reading.value?.systemId === systemId);
  return findMemberByAddress(sameData, joinHostPort(formerUpstream.host, formerUpstream.port));
}
