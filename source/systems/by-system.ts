/** Helps code to treat all systems alike: it lists them, finds a member's system, and splits a snapshot into clusters. */
import type { SystemName as Name } from '../base/topology.ts';
import type { BySystem, ProbeResults } from '../model/by-system.ts';
import type { Snapshot } from '../model/snapshot.ts';
import type { Cluster } from './contract/clusters.ts';
import type { System } from './system.ts';
import { coreSystems, systemByName, systems } from './systems.ts';

export const systemNames = Object.keys(systems) as readonly Name[];

/** The systems that drills and stack-wide actions cover. It omits plain PostgreSQL, which `mayBeUnrelated` to the rest. */
export const relatedSystemNames = systemNames.filter((name) => !systems[name].mayBeUnrelated);

export const listRelatedDependencies = (name: string): readonly Name[] =>
  (systemByName(name)?.dependsOn ?? []).filter((other) => relatedSystemNames.includes(other));

/** Returns the system that a member belongs to; null if the snapshot has no such member. */
export const systemOfMember = (snapshot: Snapshot | null, name: string): Name | null =>
  systemNames.find((system) => snapshot?.[system]?.some((member) => member.name === name)) ?? null;

/** Lists a system's probes, each with the key under which a member stores the probe's result in a snapshot. */
export const listProbeKeys = (system: Name): readonly { readonly probe: keyof ProbeResults; readonly key: string }[] =>
  (Object.keys(systems[system].probes) as (keyof ProbeResults)[]).map((probe) => ({
    probe,
    key: probe === system ? 'reading' : probe,
  }));

/** Builds a record by calling `read` for each system. Null results are omitted, except for the systems in `coreSystems`. */
export function buildRecordBySystem<Values extends Record<Name, unknown>>(
  read: (name: Name) => Values[Name] | null,
): BySystem<Values> {
  const entries = systemNames
    .map((name) => [name, read(name)] as const)
    .filter(([name, value]) => value !== null || name in coreSystems);
  return Object.fromEntries(entries) as unknown as BySystem<Values>;
}

/** A cache, because each poll asks for a system's clusters several times. */
const clustersBySnapshot = new WeakMap<Snapshot, Partial<Record<Name, readonly Cluster[]>>>();

/** Splits a snapshot into a system's clusters. A system that does not name its clusters has one, with the name ''. */
export function splitIntoClusters(snapshot: Snapshot, name: Name): readonly Cluster[] {
  const known = clustersBySnapshot.get(snapshot) ?? {};
  clustersBySnapshot.set(snapshot, known);

  const system = systems[name] as System;
  const splitDependency = (dependency: Name): readonly Cluster[] => splitIntoClusters(snapshot, dependency);
  known[name] ??= system.clusters?.(snapshot, splitDependency) ?? [{ name: '', snapshot }];
  return known[name];
}
