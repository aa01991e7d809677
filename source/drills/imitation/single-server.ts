/**
 * Where a failover can be imitated, and which connections the imitation affects. An imitation leaves a single server
 * running, and breaks the applications' open connections as a failover would.
 */
import { StackError } from '../../base/errors.ts';
import type { MemberAccess } from '../../model/access.ts';
import type { DrillReason } from '../../model/drills/report.ts';
import type { StackState } from '../../model/view.ts';
import { imitatesFailover, isImitation } from '../../systems/contract/drills/fault-kinds.ts';
import type { OpenConnections } from '../../systems/contract/drills/single-server.ts';
import type { Drill, DrillTarget, Fault } from '../../systems/contract/drills/types.ts';
import { drillSupportBySystem } from '../drill-support.ts';
import { findRequestFault } from '../inject/request-faults.ts';
import { resolveDrillTargets } from '../plan/targets.ts';

/** Returns why a drill cannot imitate a failover on this stack; null if it can, or is no imitation. */
export function findImitationObstacle(drill: Drill, state: StackState): DrillReason | null {
  if (!isImitation(drill)) return null;
  if (!drill.breaks.every(({ fault }) => imitatesFailover(fault))) {
    const text = 'an imitated failover cannot be combined with a real fault; give each a step of its own';
    return { code: 'precondition.unsupported', text };
  }

  for (const { fault, target } of drill.breaks) {
    const faultSystem = findRequestFault(fault.kind)?.system;
    for (const { name, system } of resolveDrillTargets(target, state)) {
      if (faultSystem !== undefined && faultSystem !== system)
        return { code: 'precondition.no-target', text: `${fault.kind} does not apply to ${name}` };
      const singleServerName = drillSupportBySystem.get(system)?.singleServer?.nameIn(state.report);
      if (singleServerName === name) continue;

      const text = `a failover is imitated only on a single database server, which ${name} is not; drill a real one`;
      return { code: 'precondition.no-target', text };
    }
  }
  return null;
}

/** Lists the target's connections. `clients` are those that the fault can affect. @throws StackError */
export async function listOpenConnections(
  fault: Fault,
  { name, system }: DrillTarget,
  access: readonly MemberAccess[],
): Promise<OpenConnections> {
  const server = access.find(({ member }) => member.system === system && member.name === name);
  const support = drillSupportBySystem.get(system)?.singleServer;
  if (server === undefined || support === undefined)
    throw new StackError('precondition.no-target', `cannot list the connections of ${name}`);

  const connections = await support.listConnections(server);
  if (fault.kind !== 'blackhole') return connections;
  return { ...connections, clients: connections.clients.filter(({ isTcp }) => isTcp) };
}

/** Like `listOpenConnections`. @throws StackError `precondition` if the fault would affect no application */
export async function requireOpenConnections(
  fault: Fault,
  target: DrillTarget,
  access: readonly MemberAccess[],
): Promise<OpenConnections> {
  const connections = await listOpenConnections(fault, target, access);
  if (connections.clients.length > 0) return connections;
  throw noOpenConnectionError(target);
}

export function noOpenConnectionError({ name }: DrillTarget): StackError {
  const message = `no application has a connection to ${name} that this fault would affect; start the application, and let it connect`;
  return new StackError('precondition.no-open-connection', message);
}
