import type { Access } from '../engine/types.ts';
import type { StackState } from '../systems/kit/types.ts';

/** If one of several clusters is selected, keeps only the connections to its monitored members. */
export const filterConnectionsByCluster = (
  cluster: string | null,
  connections: readonly Access[],
  state: StackState | null,
): readonly Access[] =>
  cluster === null
    ? connections
    : connections.filter(({ member }) => state?.snapshot[member.system]?.some(({ name }) => name === member.name));
