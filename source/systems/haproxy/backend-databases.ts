import { findMemberByAddress } from '../../base/members.ts';
import type { Snapshot } from '../../stack/snapshot.ts';
import type { DependencyAssessments } from '../system.ts';
import type { HaproxyBackend, HaproxyServer } from './parse-stats.ts';

/** Maps the servers of an HAProxy backend to database members, and identifies the leader among them. */
export type BackendDatabases = {
  /** Returns the member name of a server, or its HAProxy name if it matches no member. */
  readonly nameOf: (server: HaproxyServer) => string;
  /** Null if none of the servers is a known leader. */
  readonly leader: string | null;
};

type Addressed = { readonly name: string; readonly aliases: readonly string[] };

export function backendDatabasesOf(
  { servers }: HaproxyBackend,
  { patroni, redis }: Snapshot,
  assessments: DependencyAssessments,
): BackendDatabases {
  const databases: readonly (readonly Addressed[])[] = [patroni ?? [], redis ?? []];
  const memberOf = ({ address, name }: HaproxyServer) =>
    databases.flatMap(
      (members) => findMemberByAddress(members, address) ?? findMemberByAddress(members, name) ?? [],
    )[0];
  const leaders = [
    ...[assessments.patroni?.report, ...(assessments.patroni?.others ?? [])].map((report) => report?.leader),
    ...[assessments.redis?.report, ...(assessments.redis?.others ?? [])].map((report) => report?.master),
  ];
  return {
    nameOf: (server) => memberOf(server)?.name ?? server.name,
    leader: servers.flatMap((server) => memberOf(server)?.name ?? []).find((name) => leaders.includes(name)) ?? null,
  };
}
