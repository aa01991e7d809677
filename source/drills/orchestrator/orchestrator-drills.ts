/** The drills that only an orchestrator makes possible, and what the others become there. */
import type { StackState } from '../../model/view.ts';
import { systemNames } from '../../systems/by-system.ts';
import { nothingToUndo } from '../../systems/kit/drills/drill-support.ts';
import { removesPod } from '../../systems/kit/drills/fault-kinds.ts';
import type { Drill, Fault } from '../../systems/kit/drills/types.ts';
import { systemTitle } from '../../systems/systems.ts';
import { buildExpectation } from '../catalogue.ts';
import { drillSupportBySystem } from '../drill-support.ts';
import { hostDrill } from '../host-partition.ts';
import { measuredSystems } from '../measured-systems.ts';
import { findRequestFault, needsContainer } from '../request-faults.ts';

function leaderDrills(system: string, canPromote: boolean): readonly Drill[] {
  const { roles = {}, mayHoldData } = drillSupportBySystem.get(system) ?? {};
  const [role] = Object.keys(roles);
  if (role === undefined || !measuredSystems().includes(system)) return [];
  const [target, leader] = [`${system}.${role}` as const, `the ${systemTitle(system)} ${role}`];
  // Only a system that may have no failover at all cares where its data is.
  const mayBeAlone = mayHoldData !== undefined;
  const drill = (kind: 'delete' | 'evict', does: string): Drill => ({
    ...{ id: `${system}-${role}-${kind}`, label: `${kind} ${role}`, does, breaks: [{ fault: { kind }, target }] },
    // The pod may be back before another member takes over. Nothing excuses a loss, because the shutdown is graceful.
    expects: { [system]: buildExpectation(system, { change: 'either', loss: 'none' }) },
    ...nothingToUndo,
    beyondTolerance: mayBeAlone,
  });
  const switchover: Drill = {
    ...{
      id: `${system}-switchover`,
      label: 'switch over',
      does: `Asks the operator to replace ${leader} with a standby.`,
    },
    breaks: [{ fault: { kind: 'promote' }, target }],
    expects: { [system]: buildExpectation(system, { change: 'new-leader' }) },
    ...nothingToUndo,
  };
  return [
    drill('delete', `Deletes the pod of ${leader}, which shuts down gracefully and is replaced.`),
    drill('evict', `Evicts the pod of ${leader}, if its disruption budget allows it.`),
    ...(mayBeAlone && canPromote ? [switchover] : []),
  ];
}

const drainId = 'node-drain';

/** The ids that a drill file may name, without the node of a drain. */
export const orchestratorDrillIds = (): readonly string[] => [
  ...systemNames.flatMap((system) => leaderDrills(system, true)).map(({ id }) => id),
  drainId,
];

export function orchestratorDrills(state: StackState): readonly Drill[] {
  const { orchestrator } = state.snapshot.engine;
  if (orchestrator === undefined) return [];
  const hosts = [...new Set(state.snapshot.containers.flatMap(({ host }) => host ?? []))].toSorted();
  const drains = hosts.flatMap((host) => {
    const does = `Evicts the members' pods from ${host}, and keeps the namespace's pods off that node until writes resume.`;
    return hostDrill(host, { kind: 'drain', host }, { id: `${drainId}:${host}`, label: `drain ${host}`, does }, state);
  });
  return [...systemNames.flatMap((system) => leaderDrills(system, orchestrator.faults.includes('promote'))), ...drains];
}

/** Whether the platform can inject a fault, given that it has containers. */
export function isFaultSupported(fault: Fault, { snapshot }: StackState): boolean {
  const { faults } = snapshot.engine.orchestrator ?? {};
  if (faults === undefined) return !removesPod(fault) && fault.kind !== 'promote';
  return faults.includes(fault.kind) || (findRequestFault(fault.kind) !== null && !needsContainer(fault));
}

/** Returns the fault that looks the same to the other members, for predictions. A crashed pod is silent, like a lost host. */
export function equivalentFault(fault: Fault, { snapshot }: StackState): Fault {
  if (removesPod(fault) || fault.kind === 'promote') return { kind: 'stop' };
  return fault.kind === 'kill' && snapshot.engine.orchestrator !== undefined ? { kind: 'pause' } : fault;
}
