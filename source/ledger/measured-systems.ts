/**
 * A measured system is one that a drill sends test writes to. Its `writes` has either a `ledger`, if it stores them
 * itself, or `backends`, if it is a proxy. Other systems, such as Sentinel, are tested through one that depends on
 * them.
 */
import type { Member, SystemName as Name } from '../base/topology.ts';
import type { MeasuredSystem } from '../model/drills/ledger.ts';
import type { Report } from '../model/report.ts';
import type { Snapshot } from '../model/snapshot.ts';
import { listRelatedDependencies } from '../systems/by-system.ts';
import type { DirectWriteSupport, ProxyWriteSupport, System, SystemTypes } from '../systems/system.ts';
import { systemByName, systems, systemTitle } from '../systems/systems.ts';

/** Anything that has a value for each system that is present, such as a snapshot, a report or a drill's expectations. */
type PresentSystems = { readonly [System in Name]?: unknown };

/**
 * Returns the system that stores the writes: the backend of a proxy, or else the system itself. Of a proxy's possible
 * backends, it takes the first that is present, or else the first of all, as when `present` is `{}`.
 */
export function findBackendSystem(system: MeasuredSystem, present: PresentSystems): MeasuredSystem {
  const backends = systemByName(system)?.writes?.backends;
  return backends?.find((name) => present[name] != null) ?? backends?.[0] ?? system;
}

/** Returns how a proxy forwards writes, or null if the system is not a proxy. */
export function proxyWriteSupportOf(system: MeasuredSystem): ProxyWriteSupport | null {
  const writes = systemByName(system)?.writes;
  return writes?.backends === undefined ? null : writes;
}

/** Returns the write configuration of the system, or of its first backend if it is a proxy: all its backends are written to alike. */
export function writeSupportOf(system: MeasuredSystem): DirectWriteSupport {
  const writes = systemByName(findBackendSystem(system, {}))?.writes;
  if (writes === undefined || writes.backends !== undefined) throw new Error(`${system} does not accept writes`);
  return writes;
}

/** Returns the report heading for a measured system, which names the component that receives the writes. */
export const formatWriteTargetTitle = (
  system: MeasuredSystem,
  measured: readonly { readonly system: string }[],
): string => {
  const present = Object.groupBy(measured, (entry) => entry.system);
  const title = systemTitle(system);
  return proxyWriteSupportOf(system) === null
    ? (writeSupportOf(system).writerName ?? title)
    : `${title}, in front of ${systemTitle(findBackendSystem(system, present))}`;
};

/**
 * Returns all systems in the order used by drills and reports. Systems that applications write to come before their
 * dependencies, and each is followed by its proxies and its monitoring systems.
 */
export function systemsInDrillOrder(): readonly string[] {
  const entries = Object.entries<System>(systems);
  const writable = entries.filter(([, { writes }]) => writes?.ledger !== undefined);
  // For example, Patroni depends on etcd, and so comes before it.
  const dependent = writable.filter(([, { dependsOn }]) => dependsOn !== undefined);
  const independent = writable.filter(([, { dependsOn }]) => dependsOn === undefined);

  const names: string[] = [];
  for (const [writableSystem] of [...dependent, ...independent]) {
    names.push(writableSystem);
    for (const [name, { writes }] of entries) {
      if (findMeasuredSystem(name, {}) === writableSystem) names.push(...(writes?.backends ?? []), name);
    }
  }
  // The set keeps each name at its first position, and the remaining systems come last.
  return [...new Set([...names, ...Object.keys(systems)])];
}

export const measuredSystems = (): readonly MeasuredSystem[] =>
  systemsInDrillOrder().filter((system) => systemByName(system)?.writes !== undefined);

/** Returns the system to write to when testing `system`: itself, its backend, or one that depends on it. Null if none. */
export function findMeasuredSystem(system: string, present: PresentSystems): MeasuredSystem | null {
  if (systemByName(system)?.writes !== undefined) return findBackendSystem(system, present);
  for (const [dependent, { dependsOn, writes }] of Object.entries<System>(systems)) {
    if (dependsOn?.some((name) => name === system) && writes?.ledger) return dependent;
  }
  return null;
}

/** Returns the systems that must be healthy for a failover: `system`, its dependencies, and `findMeasuredSystem(system)`. */
export function systemsNeededForFailover(system: string, present: PresentSystems): readonly string[] {
  return [system, ...listRelatedDependencies(system), findMeasuredSystem(system, present)].filter(
    (name) => name !== null,
  );
}

/** Returns a system's members in the snapshot. Empty if the stack does not have the system. */
export const membersOf = (
  snapshot: Snapshot,
  system: string,
): readonly Pick<Member, 'name' | 'container' | 'aliases'>[] => snapshot[system as Name] ?? [];

/** Returns a system's section of the report, or null if it has none. */
export const systemReportOf = (report: Report, system: string): SystemTypes['report'] | null =>
  report[system as Name] ?? null;
