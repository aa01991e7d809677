/** Finds what a finding is about: its member, container and cluster, and what those depend on. */

import type { Kind } from '../../base/codes/row.ts';
import { findMemberByAddress } from '../../base/members.ts';
import { displayName } from '../../base/replicas.ts';
import type { Container, SystemName } from '../../base/topology.ts';
import type { ProbedMember } from '../../model/by-system.ts';
import type { Finding } from '../../model/finding.ts';
import { conditionOf, kindOf } from '../../model/finding.ts';
import type { Report } from '../../model/report.ts';
import { type Snapshot, unreachableHostsOf } from '../../model/snapshot.ts';
import { splitIntoClusters, systemNames } from '../../systems/by-system.ts';
import { systemByName } from '../../systems/systems.ts';
import { clustersIn } from '../clusters.ts';
import { coordinatorsOf } from '../components.ts';

export type Member = ProbedMember<unknown>;

/** A finding with its place in the stack. Members are compared by identity. */
export type PlacedFinding = {
  readonly finding: Finding;
  readonly kind: Kind | undefined;
  readonly member: Member | undefined;
  readonly container: Container | undefined;
  readonly isLeader: boolean;
  readonly cluster: readonly Member[];
  /** The members that elect its leader, such as etcd or the Sentinels. */
  readonly coordinators: readonly Member[];
  /** The members to which a proxy or an application sends its queries, also through other proxies. */
  readonly servers: readonly Member[];
  readonly isOnLostHost: boolean;
  /** The services that keep its container from starting, also through others that wait. */
  readonly awaitedServices: ReadonlySet<string | null>;
};

const membersOf = (snapshot: Snapshot, system: string): readonly Member[] => snapshot[system as SystemName] ?? [];

/** A finding of the platform names a container in place of a member. */
export function findContainer({ system, member }: Finding, snapshot: Snapshot): Container | undefined {
  if (member === undefined) return undefined;

  const probed = systemByName(system) ? membersOf(snapshot, system).find(({ name }) => name === member) : undefined;
  const containerName = probed?.container ?? member;
  return snapshot.containers.find(
    (container) => container.name === containerName || (system === 'containers' && displayName(container) === member),
  );
}

/** Returns the members of a finding's cluster, and those that elect its leader. */
export function clusterAround(
  { system, cluster }: Finding,
  snapshot: Snapshot,
): Readonly<Record<'cluster' | 'coordinators', readonly (readonly [SystemName, Member])[]>> {
  const name = systemNames.find((candidate) => candidate === system);
  if (name === undefined) return { cluster: [], coordinators: [] };

  const narrowed =
    splitIntoClusters(snapshot, name).find((candidate) => candidate.name === cluster)?.snapshot ?? snapshot;

  /** Takes the members from the whole snapshot, because they are later compared by identity. */
  const membersIn = (systemName: SystemName) =>
    membersOf(snapshot, systemName)
      .filter((member) => membersOf(narrowed, systemName).some((kept) => kept.name === member.name))
      .map((member) => [systemName, member] as const);

  // `store` is set only if a member keeps its cluster's state somewhere that is not monitored.
  const hasOtherStore = membersOf(narrowed, name).some(({ store }) => store !== undefined);
  const coordinators = hasOtherStore ? [] : coordinatorsOf(name);
  return { cluster: membersIn(name), coordinators: coordinators.flatMap(membersIn) };
}

export function placeFinding(finding: Finding, snapshot: Snapshot, report: Report): PlacedFinding {
  const around = clusterAround(finding, snapshot);
  const cluster = around.cluster.map(([, member]) => member);
  const member = cluster.find(({ name }) => name === finding.member);
  const container = findContainer(finding, snapshot);
  const lostHosts = (snapshot.engine.hosts ?? []).filter(({ problem }) => problem !== null).map(({ name }) => name);

  return {
    finding,
    kind: kindOf(finding),
    member,
    container,
    isLeader: isAboutLeader(finding, report),
    cluster,
    coordinators: around.coordinators.map(([, coordinator]) => coordinator),
    servers: serversBehind(finding.system, member, snapshot),
    isOnLostHost: [...lostHosts, ...unreachableHostsOf(snapshot.engine)].includes(container?.host ?? ''),
    awaitedServices: listAwaitedServices(finding, snapshot),
  };
}

function listAwaitedServices(finding: Finding, snapshot: Snapshot): ReadonlySet<string> {
  // The containers of a finding with several `members` all wait for the same services.
  const member = finding.member ?? finding.members?.[0] ?? '';
  const waiting = findContainer({ ...finding, member }, snapshot);
  const awaited = new Set(waiting?.waitsFor?.map(({ service }) => service));
  // The loop also visits the services that it adds.
  for (const name of awaited) {
    const next = snapshot.containers.find(({ service }) => service === name);
    for (const { service } of next?.waitsFor ?? []) awaited.add(service);
  }
  return awaited;
}

function isAboutLeader({ code, system, member }: Finding, report: Report): boolean {
  if (conditionOf(code) === 'leader-down') return true;

  const name = systemNames.find((candidate) => candidate === system);
  if (name === undefined) return false;
  return clustersIn(report, name).some((cluster) => systemByName(name)?.leader?.(cluster.report) === member);
}

/** Returns the members that a proxy leads to. A container that is not a member may use any database or proxy. */
export function serversBehind(
  system: Finding['system'],
  proxy: Member | undefined,
  snapshot: Snapshot,
): readonly Member[] {
  const systemOf = new Map(systemNames.flatMap((name) => membersOf(snapshot, name).map((member) => [member, name])));
  const all = [...systemOf.keys()];
  if (system === 'containers') return all.filter((member) => systemByName(systemOf.get(member) ?? '')?.writes);

  // The loop also visits the members that it adds, and so follows a chain of proxies.
  const reached = new Set(proxy === undefined ? [] : [proxy]);
  for (const member of reached) {
    const memberSystem = systemByName(systemOf.get(member) ?? '');
    for (const address of memberSystem?.writes?.serversOf?.(snapshot, member.name) ?? []) {
      const server = findMemberByAddress(all, address);
      if (server != null) reached.add(server);
    }
  }
  return [...reached].filter((member) => member !== proxy);
}
