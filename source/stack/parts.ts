import type { Part } from '../base/events.ts';
import type { System as Name } from '../base/topology.ts';
import { systemNames } from '../systems/by-system.ts';
import type { System } from '../systems/system.ts';
import { systemCalled, systems } from '../systems/systems.ts';

const standsOn = (name: Name): readonly Part[] => (systems[name] as System).standsOn ?? [];

/** Returns the role name of the member that accepts a component's writes, such as `master`; null if it accepts none. */
export const takerOf = (part: Part): string | null => systemCalled(part)?.writes?.role ?? null;
export const takesWrites = (part: Part): boolean => takerOf(part) !== null;

/** Returns the systems that a component depends on. Containers that are not cluster members may depend on any system. */
export const basesOf = (part: Part): readonly Part[] =>
  part === 'containers' ? systemNames : systemNames.flatMap((name) => (name === part ? standsOn(name) : []));

/**
 * Returns the system that a component only exists to support, as the Sentinels support Redis: the component neither
 * accepts nor forwards writes, and that system depends on it. Returns null for a component that has its own incidents.
 */
export const servedBy = (part: Part): Name | null =>
  systemCalled(part)?.writes === undefined ? (systemNames.find((name) => standsOn(name).includes(part)) ?? null) : null;

/** Whether a supporting system, such as Sentinel, elects this component's leader. */
export const isServed = (part: Part): boolean => basesOf(part).some((base) => servedBy(base) === part);
