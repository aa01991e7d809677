import type { MemberAccess } from '../model/access.ts';
import type { StackState } from '../model/view.ts';

/** If one of several clusters is selected, keeps only the connections to its monitored members. */
export const filterConnectionsByCluster = (
  cluster: string | null,
  connections: readonly MemberAccess[],
  state: StackState | null,
): readonly MemberAccess[] =>
  cluster === null
    ? connections
    : connections.filter(({ member }) => state?.snapshot[member.system]?.some(({ name }) => name === member.name));
