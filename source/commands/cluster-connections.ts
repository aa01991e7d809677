import type { MemberAccess } from '../model/access.ts';
import type { StackState } from '../model/view.ts';
import { systemByName } from '../systems/systems.ts';

/** If one of several clusters is selected, keeps only the connections to its monitored members. */
export const filterConnectionsByCluster = (
  cluster: string | null,
  connections: readonly MemberAccess[],
  state: StackState | null,
): readonly MemberAccess[] =>
  cluster === null
    ? connections
    : connections.filter(({ member }) => state?.snapshot[member.system]?.some(({ name }) => name === member.name));

/**
 * Leaves out the independent servers that do not answer, which would otherwise pass for failover addresses of the one
 * that does. If several answer, they all stay, and the measurement refuses to choose among them.
 */
export function excludeSilentIndependentServers(
  connections: readonly MemberAccess[],
  state: Pick<StackState, 'report'> | null,
): readonly MemberAccess[] {
  return connections.filter(({ member }) => {
    const report = state?.report[member.system];
    if (report == null || !systemByName(member.system)?.hasOnlyIndependentServers?.(report)) return true;
    return report.members.some(({ name, reading }) => name === member.name && reading === 'ok');
  });
}
