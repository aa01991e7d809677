/**
 * Narrows a stack to the part that a run of drills concerns, so that unrelated clusters and plain containers neither block
 * the run nor make its targets ambiguous. The run's "subjects" are the members and systems that its steps mention.
 */
import type { SystemName } from '../../base/topology.ts';
import type { Snapshot } from '../../model/snapshot.ts';
import type { StackState } from '../../model/view.ts';
import { selectClusterInSnapshot } from '../../monitor/focus.ts';
import { assessSnapshot } from '../../stack/assess.ts';
import { narrowSnapshotToCluster } from '../../stack/clusters.ts';
import {
  findLinkedContainers,
  isPlainStack,
  isUp,
  listContainersOf,
  omitContainers,
} from '../../stack/linked-containers.ts';
import { splitIntoClusters, systemNames } from '../../systems/by-system.ts';
import type { DrillTarget } from '../../systems/contract/drills/types.ts';
import type { Subjects } from './subjects.ts';
import { resolveDrillTargets } from './targets.ts';

/** The part of a stack that a run concerns. `containers` is set only for plain containers, which have no project. */
export type StackScope = { readonly cluster: string | undefined; readonly containers?: readonly string[] };

/** Returns the part of a stack that a run concerns. `state` is already narrowed to `cluster`, if the user gave one. */
export function chooseScope(state: StackState, subjects: Subjects, cluster: string | undefined): StackScope {
  const { snapshot } = state;
  const targets = subjects.references.flatMap((member) => resolveDrillTargets({ member }, state));
  // If a target is unknown, keep the whole stack, so that the error can suggest any of its members.
  if (targets.length < subjects.references.length) return { cluster };

  const containers = isPlainStack(snapshot)
    ? findLinkedContainers(snapshot, listSeeds(snapshot, subjects, targets))
    : [];
  if (containers.length === 0) return { cluster: cluster ?? findClusterOf(targets, snapshot) };

  const linked = keepContainers(snapshot, containers);
  // Linked containers can still hold several clusters, as when they share their Sentinels.
  const isClusterKept = cluster !== undefined && narrowSnapshotToCluster(linked, cluster) !== null;
  return { containers, cluster: isClusterKept ? cluster : findClusterOf(targets, linked) };
}

/** Removes from the state the plain (`docker run`) containers that are not linked to the run's subjects. */
export function narrowStateToSubjects(state: StackState, subjects: Subjects): StackState {
  const scope = chooseScope(state, subjects, undefined);
  return narrowStateToScope(state, { ...scope, cluster: undefined });
}

/** Removes all but the scope's containers from the state. A scope without `containers` changes nothing. */
export function narrowStateToScope(state: StackState, { containers, cluster }: StackScope): StackState {
  if (containers === undefined) return state;
  const snapshot = selectClusterInSnapshot(cluster, keepContainers(state.snapshot, containers));
  return { ...state, snapshot, report: assessSnapshot(snapshot) };
}

function keepContainers(snapshot: Snapshot, names: readonly string[]): Snapshot {
  const others = snapshot.containers.map(({ name }) => name).filter((name) => !names.includes(name));
  return omitContainers(snapshot, others);
}

/** Returns where the search for linked containers starts: at the named targets, and the run's other systems. */
function listSeeds(snapshot: Snapshot, { targeted, observed }: Subjects, targets: readonly DrillTarget[]): string[] {
  const isWholeStack = targets.length === 0 && targeted.length === 0;
  const hasTarget = (name: SystemName): boolean => targets.some(({ system }) => system === name);
  const seeds = targets.map(({ container }) => container);
  for (const name of systemNames) {
    const isConcerned = isWholeStack || targeted.includes(name) || observed.includes(name);
    if (!isConcerned || hasTarget(name)) continue;
    const running = listContainersOf(snapshot, name).filter(isUp);
    seeds.push(...running.map((container) => container.name));
  }
  return seeds;
}

/** If the targets' systems have several clusters, returns the one that holds all the targets. */
function findClusterOf(targets: readonly DrillTarget[], snapshot: Snapshot): string | undefined {
  const names = new Set<string>();
  for (const { system, name } of targets) {
    const clusters = splitIntoClusters(snapshot, system);
    if (clusters.length < 2) continue;
    for (const cluster of clusters)
      if (cluster.snapshot[system]?.some((member) => member.name === name)) names.add(cluster.name);
  }
  return names.size === 1 ? [...names][0] : undefined;
}
