/**
 * The relations between a stack's components. They follow from the `purpose` and `dependsOn` that each system declares:
 *
 *   component   purpose   depends on    coordinators   elects for
 *   etcd        store
 *   Patroni     store     etcd          etcd
 *   Redis       store     Sentinel      Sentinel
 *   Sentinel    elector                                Redis
 *   HAProxy     proxy     its servers
 *
 * The relations hold between kinds of system. A result may name a system that the stack at hand lacks.
 */
import type { StackComponent } from '../base/events.ts';
import type { SystemName } from '../base/topology.ts';
import { systemNames } from '../systems/by-system.ts';
import type { SystemTypes } from '../systems/system.ts';
import { systemByName } from '../systems/systems.ts';

/** Whether a component stores data and accepts writes itself. A proxy only forwards them. */
export const isWriteTarget = (component: StackComponent): boolean => systemByName(component)?.purpose.kind === 'store';

/** Returns a store's name for the member that accepts writes, such as `master`; null for any other component. */
export const writerRoleOf = (component: StackComponent): string | null => systemByName(component)?.writes?.role ?? null;

/** Returns the systems whose failure can directly make a component fail. An application's container may use any. */
export function listComponentDependencies(component: StackComponent): readonly StackComponent[] {
  if (component === 'containers') return systemNames;
  return systemByName(component)?.dependsOn ?? [];
}

/** Returns the systems without which a store cannot choose a leader; none for any other component. */
export const coordinatorsOf = (component: StackComponent): readonly SystemName[] =>
  isWriteTarget(component) ? (systemByName(component)?.dependsOn ?? []) : [];

/** Returns the system whose leader an elector chooses; null for any other component. */
export function systemSupportedBy(component: StackComponent): SystemName | null {
  const purpose = systemByName(component)?.purpose;
  return purpose?.kind === 'elector' ? purpose.of : null;
}

/** Whether an elector chooses this component's leader. Patroni's members choose their own, and only record it in etcd. */
export const hasExternalElector = (component: StackComponent): boolean =>
  systemNames.some((name) => systemSupportedBy(name) === component);

/** Whether a cluster accepts writes now. Returns null if that is unknown, or if the system is not a store. */
export function isWritable(system: SystemName, report: SystemTypes['report']): boolean | null {
  if (!isWriteTarget(system)) return null;

  // The strongest evidence comes first: a test write, then the system's own judgement, then its leader.
  if (report.unwrittenMs !== undefined) return false;
  if (report.verdict === 'unknown') return null;
  if (report.writable !== undefined) return report.writable;
  if (report.verdict === 'down') return false;

  const definition = systemByName(system);
  // Independent servers need no leader. One that rejects writes only degrades the verdict, as other problems do.
  if (definition?.hasOnlyIndependentServers?.(report) && report.members.every(({ reading }) => reading === 'ok'))
    return report.verdict === 'ok' ? true : null;

  const isSharded = report.masters !== undefined;
  return isSharded || definition?.leader?.(report) !== null;
}
