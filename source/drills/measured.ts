import type { Member, System as Name } from '../base/topology.ts';
import type { Report } from '../stack/report.ts';
import type { Snapshot } from '../stack/snapshot.ts';
import type { Measured } from '../systems/kit/drills/types.ts';
import type { Passing, Shape, System, Writes } from '../systems/system.ts';
import { systemCalled, systems, systemTitle } from '../systems/systems.ts';

/** Returns the system that stores the writes: the backend of a proxy, or else the system itself. */
export const behind = (system: Measured): Measured => systemCalled(system)?.writes?.through ?? system;

/** Returns how a proxy forwards writes, or null if the system is not a proxy. */
export function passing(system: Measured): Passing | null {
  const writes = systemCalled(system)?.writes;
  return writes?.through === undefined ? null : writes;
}

/** Returns the write configuration of the system, or of its backend if it is a proxy. */
export function writesOf(system: Measured): Writes {
  const writes = systemCalled(behind(system))?.writes;
  if (writes === undefined || writes.through !== undefined) throw new Error(`${system} takes no writes`);
  return writes;
}

/** Returns the report heading for a measured system, which names the component that receives the writes. */
export const takerOf = (system: Measured): string => {
  const title = systemTitle(system);
  return passing(system) === null
    ? (writesOf(system).taker ?? title)
    : `${title}, before ${systemTitle(behind(system))}`;
};

/**
 * Returns all systems in the order used by drills and reports. Systems that applications write to come before their
 * dependencies, and each is followed by its proxies and its monitoring systems.
 */
export function systemsInOrder(): readonly string[] {
  const all = Object.entries<System>(systems);
  const standsAlone = ([, { standsOn }]: (typeof all)[number]) => Number(standsOn === undefined);
  const takers = all
    .filter(([, { writes }]) => writes?.ledger !== undefined)
    .toSorted((a, b) => standsAlone(a) - standsAlone(b))
    .map(([name]) => name);
  const names = takers.flatMap((taker) => [
    taker,
    ...all.flatMap(([name]) => (name !== taker && toldBy(name) === taker ? name : [])),
  ]);
  return [...new Set([...names, ...all.map(([name]) => name)])];
}

/** The systems whose writes a drill measures. */
export const measuredSystems = (): readonly Measured[] =>
  systemsInOrder().filter((system) => systemCalled(system)?.writes !== undefined);

/** Returns the system whose writes measure this one: itself, its backend, or a system that depends on it. Null if none. */
export function toldBy(system: string): Measured | null {
  if (systemCalled(system)?.writes !== undefined) return behind(system);
  const above = Object.entries<System>(systems).find(
    ([, one]) => one.standsOn?.some((name) => name === system) && one.writes?.ledger,
  );
  return above?.[0] ?? null;
}

/** Returns the systems that must be healthy for a failover: this one, its dependencies, and the one measured for it. */
export function neededBy(system: string): readonly string[] {
  return [system, ...(systemCalled(system)?.standsOn ?? []), toldBy(system)].filter((one) => one !== null);
}

/** Returns a system's members in the snapshot. Empty if the stack does not have the system. */
export const membersOf = (
  snapshot: Snapshot,
  system: string,
): readonly Pick<Member, 'name' | 'container' | 'aliases'>[] => snapshot[system as Name] ?? [];

/** Returns a system's section of the report, or null if it has none. */
export const partOf = (report: Report, system: string): Shape['report'] | null => report[system as Name] ?? null;
