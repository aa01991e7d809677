/** Groups plain containers, which belong to no Compose project, by the clusters and dependencies of their members. */
import { type Container, defaultNetworks, type SystemName } from '../base/topology.ts';
import type { Snapshot } from '../model/snapshot.ts';
import { splitIntoClusters, systemNames } from '../systems/by-system.ts';
import { mergeOverlappingGroups } from '../systems/contract/clusters.ts';
import type { System } from '../systems/system.ts';
import { systems } from '../systems/systems.ts';

type Groups = readonly (readonly string[])[];

/** Whether the stack consists of one engine's containers that have no project. */
export const isPlainStack = ({ containers }: { readonly containers: readonly Container[] }): boolean =>
  containers.length > 0 && containers.every(({ project, host }) => project === null && host === undefined);

export const isUp = ({ state }: Container): boolean => state === 'running' || state === 'paused';

export function listContainersOf(snapshot: Snapshot, system: SystemName): readonly Container[] {
  const names = (snapshot[system] ?? []).map(({ container }) => container);
  return snapshot.containers.filter(({ name }) => names.includes(name));
}

/** Groups the names of the members' containers. A fault in one group does not concern another. */
function groupLinkedContainers(snapshot: Snapshot): Groups {
  const groups: (readonly string[])[] = [];
  for (const name of systemNames) {
    groups.push(...listContainersOf(snapshot, name).map((container) => [container.name]));
    groups.push(...listPeers(snapshot, name), ...listDependencyLinks(snapshot, name));
  }
  return mergeOverlappingGroups(groups);
}

/** Returns the given containers, and all that are linked to them. */
export const findLinkedContainers = (snapshot: Snapshot, names: readonly string[]): readonly string[] =>
  groupLinkedContainers(snapshot)
    .filter((group) => group.some((name) => names.includes(name)))
    .flat();

/** Groups the containers of one system that replicate from each other, or belong to one cluster. */
function listPeers(snapshot: Snapshot, name: SystemName): Groups {
  const system = systems[name] as System;
  if (system.replicationSets !== undefined) {
    const members = snapshot[name] ?? [];
    const toContainers = (set: readonly string[]): readonly string[] =>
      members
        .filter((member) => set.includes(member.name) && member.container !== '')
        .map(({ container }) => container);
    return system.replicationSets(snapshot).map(toContainers);
  }
  if (system.clusters === undefined) return [];

  return splitIntoClusters(snapshot, name).flatMap((cluster) => {
    const containers = listContainersOf(cluster.snapshot, name);
    return pairNeighbours(containers, containers);
  });
}

function listDependencyLinks(snapshot: Snapshot, name: SystemName): Groups {
  const { dependsOn = [] } = systems[name] as System;
  return splitIntoClusters(snapshot, name).flatMap((cluster) => {
    const dependencies = dependsOn.flatMap((dependency) => listContainersOf(cluster.snapshot, dependency));
    return pairNeighbours(listContainersOf(cluster.snapshot, name), dependencies);
  });
}

/**
 * Pairs each of `containers` with each of `others` that it may be connected to. Two running containers are always
 * paired, to be safe. A stopped one reports nothing about its cluster, so it must share a user-defined network.
 */
function pairNeighbours(containers: readonly Container[], others: readonly Container[]): Groups {
  const pairs: string[][] = [];
  for (const container of containers) {
    for (const other of others) {
      const sharesNetwork = container.network === other.network && !defaultNetworks.has(other.network ?? 'default');
      if (sharesNetwork || (isUp(container) && isUp(other))) pairs.push([container.name, other.name]);
    }
  }
  return pairs;
}

/** Leaves out these containers and their members. */
export function omitContainers(snapshot: Snapshot, names: readonly string[]): Snapshot {
  const members = systemNames
    .filter((system) => snapshot[system] != null)
    .map((system) => {
      const kept = (snapshot[system] ?? []).filter(({ container }) => !names.includes(container));
      return [system, kept.length === 0 ? null : kept];
    });
  const containers = snapshot.containers.filter(({ name }) => !names.includes(name));
  return { ...snapshot, ...Object.fromEntries(members), containers };
}
