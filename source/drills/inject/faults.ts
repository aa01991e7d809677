import type { FaultRequest, PreparedFault } from '../../platform/faults/injector.ts';
import { openFaultInjector } from '../../platform/faults/open-injector.ts';
import type { Platform } from '../../platform/platform.ts';
import { type MemberRoute, toCommandTarget } from '../../systems/contract/drills/command-targets.ts';
import { isPlatformFault } from '../../systems/contract/drills/fault-kinds.ts';
import type { DrillTarget, Fault, UndoStep } from '../../systems/contract/drills/types.ts';
import { findPartitionPeers } from './partition-peers.ts';

export type FaultContext = Pick<
  FaultRequest,
  'project' | 'hostTargets' | 'dataTargets' | 'maxMs' | 'signal' | 'waitSignal' | 'findConnections'
> & {
  readonly platform: Platform;
  /** All members that a partition could separate the target from. */
  readonly access: readonly MemberRoute[];
  /** Prepares a fault that is injected by sending a request to a system. */
  readonly prepareRequest: (fault: Fault, target: DrillTarget) => Promise<PreparedFault<UndoStep>>;
};

/** Prepares a fault and its undo without changing anything. @throws StackError `precondition` if it is impossible now */
export async function prepareFault(
  fault: Fault,
  target: DrillTarget,
  { platform, access, prepareRequest, ...request }: FaultContext,
): Promise<PreparedFault<UndoStep>> {
  if (!isPlatformFault(fault)) return prepareRequest(fault, target);

  async function findPeers(): ReturnType<FaultRequest['findPeers']> {
    if (fault.kind !== 'partition') return [];
    const members = access.map(({ member }) => member);
    return findPartitionPeers(fault, target, await platform.list(request.project), members);
  }
  const injector = await openFaultInjector(platform, fault.kind);
  return injector.prepare({ ...request, fault, target, findPeers, listMembers: () => access.map(toCommandTarget) });
}
