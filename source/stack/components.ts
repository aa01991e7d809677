import type { StackComponent } from '../base/events.ts';
import type { SystemName as Name } from '../base/topology.ts';
import { systemNames } from '../systems/by-system.ts';
import type { System, SystemTypes } from '../systems/system.ts';
import { systemByName, systems } from '../systems/systems.ts';

const declaredDependencies = (name: Name): readonly StackComponent[] => (systems[name] as System).dependsOn ?? [];

/** Returns the role name of the member that accepts a component's writes, such as `master`; null if it accepts none. */
export const writerRoleOf = (part: StackComponent): string | null => systemByName(part)?.writes?.role ?? null;
export const isWriteTarget = (part: StackComponent): boolean => writerRoleOf(part) !== null;

/** Returns the systems that a component depends on. Containers that are not cluster members may depend on any system. */
export const componentDependenciesOf = (part: StackComponent): readonly StackComponent[] =>
  part === 'containers'
    ? systemNames
    : systemNames.flatMap((name) => (name === part ? declaredDependencies(name) : []));

/**
 * Returns the system that a component only exists to support, as the Sentinels support Redis: the component neither
 * accepts nor forwards writes, and that system depends on it. Returns null for a component that has its own incidents.
 */
export const systemSupportedBy = (part: StackComponent): Name | null =>
  systemByName(part)?.writes === undefined
    ? (systemNames.find((name) => declaredDependencies(name).includes(part)) ?? null)
    : null;

/** Whether a supporting system, such as Sentinel, elects this component's leader. */
export const hasExternalElector = (part: StackComponent): boolean =>
  componentDependenciesOf(part).some((base) => systemSupportedBy(base) === part);

/** Whether a cluster accepts writes; null if unknown, or if this kind of system never accepts writes. */
export function isWritable(system: Name, report: SystemTypes['report']): boolean | null {
  if ('unwrittenMs' in report) return false;
  if (!isWriteTarget(system) || report.verdict === 'unknown') return null;
  if (report.writable !== undefined) return report.writable;
  // A sharded cluster has no single leader.
  return report.verdict !== 'down' && ('masters' in report || (systems[system] as System).leader?.(report) !== null);
}
