import type { DiscoveredStack, MemberAccess } from '../model/access.ts';
import type { StackState } from '../model/view.ts';

/**
 * Lists the members' connections as a client would have them. A member that has lost its network gets no endpoint,
 * so that it is neither written to nor taken for a leader.
 */
export function listClientConnections({ topology, access }: DiscoveredStack): readonly MemberAccess[] {
  const lost = topology.containers.filter(({ networkLoss }) => networkLoss?.kind === 'network').map(({ name }) => name);
  return access.map((entry) =>
    lost.includes(entry.member.container)
      ? { ...entry, endpoint: null, postgres: entry.postgres && { ...entry.postgres, endpoint: null } }
      : entry,
  );
}

/** If one of several clusters is selected, keeps only the connections to its monitored members. */
export const filterConnectionsByCluster = (
  cluster: string | null,
  connections: readonly MemberAccess[],
  state: StackState | null,
): readonly MemberAccess[] =>
  cluster === null
    ? connections
    : connections.filter(({ member }) => state?.snapshot[member.system]?.some(({ name }) => name === member.name));
