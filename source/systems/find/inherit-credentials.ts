import { fallbackOnStackError } from '../../base/errors.ts';
import { findMemberByAddress } from '../../base/members.ts';
import type { ContainerDetails, Engine, MemberAccess } from '../../engine/types.ts';
import type { System } from '../system.ts';
import { systems } from '../systems.ts';
import { readMemberConfig } from './config.ts';

type DiscoveredMember = { readonly details: ContainerDetails; readonly access: MemberAccess };

/** Fills in missing passwords from other members' configuration; a Redis replica, for example, knows its master's. */
export async function inheritCredentials(
  engine: Engine,
  found: readonly DiscoveredMember[],
): Promise<readonly MemberAccess[]> {
  const entries = await Promise.all(
    found.map(async ({ details, access }) => {
      const { discovery }: System = systems[access.member.system];
      // A member whose configuration cannot be read right now contributes no credentials.
      const config = await readMemberConfig(engine, details, discovery).catch(fallbackOnStackError(null));
      return {
        access,
        peerCredentials: config === null ? [] : (discovery.peerCredentials?.(config) ?? []),
        cluster: config === null ? null : (discovery.cluster?.(config).name ?? null),
      };
    }),
  );
  const inheritable = entries.flatMap((entry) => entry.peerCredentials);
  return entries.map(({ access, cluster }) => {
    const { member, credentials, postgres } = access;
    const peers = entries.filter((entry) => entry.access.member.system === member.system);
    const peerMembers = peers.map((peer) => peer.access.member);
    const isMember = (address: string) => findMemberByAddress(peerMembers, address) === member;
    const own = inheritable.find(({ system, addresses }) => system === member.system && addresses.some(isMember));
    // Only inherit within a cluster, because each cluster has its own superuser.
    const peerPostgres = peers.find(
      (peer) =>
        peer.access.postgres?.credentials.password != null &&
        (cluster === null || [cluster, null].includes(peer.cluster)),
    )?.access.postgres;
    return {
      ...access,
      ...(credentials.password === null && own !== undefined ? { credentials: own.credentials } : {}),
      ...(postgres?.credentials.password === null && peerPostgres != null
        ? { postgres: { ...postgres, credentials: peerPostgres.credentials } }
        : {}),
    };
  });
}
