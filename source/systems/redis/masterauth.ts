import type { Snapshot } from '../../model/snapshot.ts';
import { findRedisReplicationSets } from './replication-sets.ts';

export type PasswordUse = Readonly<{ member: string; masterauthSet: boolean; requirepassSet: boolean }>;

/** Any node can become a replica, so each needs masterauth once a node of its replication set requires a password. */
export function listMissingMasterauth(nodes: readonly PasswordUse[], snapshot: Snapshot): readonly string[] {
  const inProtectedSets = findRedisReplicationSets(snapshot)
    .filter((set) => set.length > 1 && nodes.some((node) => node.requirepassSet && set.includes(node.member)))
    .flat();
  return nodes
    .filter((node) => !node.masterauthSet && inProtectedSets.includes(node.member))
    .map(({ member }) => member);
}
