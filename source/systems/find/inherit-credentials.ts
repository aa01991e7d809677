import { fallbackOnStackError } from '../../base/errors.ts';
import { findMemberByAddress } from '../../base/members.ts';
import type { MemberAccess } from '../../model/access.ts';
import type { ContainerDetails } from '../../platform/container.ts';
import type { Platform } from '../../platform/platform.ts';
import type { System } from '../system.ts';
import { systems } from '../systems.ts';
import { readMemberConfig } from './config.ts';
import { withOwnPostgres } from './discovery-types.ts';

type DiscoveredMember = { readonly details: ContainerDetails; readonly access: MemberAccess };
type PostgresServer = DiscoveredMember & { readonly namedHosts: readonly string[] };

/** Fills in missing passwords from other members' configuration; a Redis replica, for example, knows its master's. */
export async function inheritCredentials(
  platform: Platform,
  members: readonly DiscoveredMember[],
): Promise<readonly MemberAccess[]> {
  const entries = await Promise.all(
    members.map(async ({ details, access }) => {
      const { discovery }: System = systems[access.member.system];
      // A member whose configuration cannot be read right now contributes no credentials.
      const config = await readMemberConfig(platform, details, discovery).catch(fallbackOnStackError(null));
      return {
        details,
        access,
        peerCredentials: config === null ? [] : (discovery.peerCredentials?.(config) ?? []),
        namedHosts: discovery.namedHosts?.(details, config) ?? [],
        cluster: config === null ? null : (discovery.cluster?.(config).name ?? null),
      };
    }),
  );

  const inheritable = entries.flatMap((entry) => entry.peerCredentials);
  return entries.map(({ details, access, cluster, namedHosts }) => {
    const { member, credentials, postgres } = access;
    const peers = entries.filter((entry) => entry.access.member.system === member.system);
    if (systems[member.system].discovery.isPostgresServer)
      return withPrimaryLogin({ details, access, namedHosts }, peers);

    const peerMembers = peers.map((peer) => peer.access.member);
    const isMember = (address: string) => findMemberByAddress(peerMembers, address) === member;
    // For the member's own port, take the login with which another member is configured to connect to it.
    const addressed = inheritable.find(({ system, addresses }) => system === member.system && addresses.some(isMember));

    // For its PostgreSQL, take the login of a member of the same cluster, because each cluster has its own superuser. A
    // member whose cluster is unknown gets one only if there is just one cluster.
    const isOneCluster = new Set(peers.map((peer) => peer.cluster).filter((name) => name !== null)).size <= 1;
    const clusterPeers = peers.filter((peer) => isOneCluster || (cluster !== null && peer.cluster === cluster));
    const peerLogin = clusterPeers
      .map((peer) => peer.access.postgres?.credentials)
      .find((login) => login?.password != null);

    const completed = { ...access };
    if (credentials.password === null && addressed !== undefined) completed.credentials = addressed.credentials;
    if (postgres?.credentials.password === null && peerLogin !== undefined)
      completed.postgres = { ...postgres, credentials: peerLogin };
    return completed;
  });
}

/**
 * Gives a PostgreSQL standby the login of its primary, whose roles it has copied. Its primary is the server that its
 * configuration names, directly or through other standbys.
 */
function withPrimaryLogin(server: PostgresServer, peers: readonly PostgresServer[]): MemberAccess {
  const { details, access } = server;
  const { username, password } = access.credentials;
  if (password !== null) {
    // A Bitnami standby may repeat the password of its primary's user without the user's name.
    const host = details.env.POSTGRESQL_MASTER_HOST?.toLowerCase() ?? '';
    const login = peers.find((peer) => peer.access.member.aliases.includes(host))?.access.credentials;
    if (username !== null || login?.password !== password) return access;
    return withOwnPostgres({ ...access, credentials: login }, access.postgres?.database);
  }

  // Follow the hosts that each configuration names, up to servers with a password. The loop visits what it adds.
  const upstream = new Set([server]);
  for (const { access: current, namedHosts } of upstream) {
    if (current.credentials.password !== null) continue;
    for (const peer of peers)
      if (peer.access.member.aliases.some((alias) => namedHosts.includes(alias))) upstream.add(peer);
  }

  const logins = [...upstream]
    .map((peer) => peer.access.credentials)
    .filter((candidate) => candidate.password !== null)
    .filter((candidate) => username === null || username === (candidate.username ?? 'postgres'));
  const [login] = logins;
  // With several logins, it is unclear which is the primary's, so none is used.
  if (login === undefined || logins.length > 1) return access;
  return withOwnPostgres({ ...access, credentials: login }, access.postgres?.database);
}
