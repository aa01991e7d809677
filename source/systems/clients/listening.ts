import { findMemberByAddress } from '../../base/members.ts';
import type { MemberAccess } from '../../model/access.ts';
import type { ContainerDetails } from '../../platform/container.ts';
import { resolveContainerPort } from './connection-strings.ts';

/** A member and one of its ports, as seen from inside the stack's network. */
export type MemberPort = { readonly access: MemberAccess; readonly port: number };

/** Returns the port on which a member serves clients. For a Patroni member, that is the port of its PostgreSQL. */
export function resolveClientPort(
  access: MemberAccess,
  containers: readonly ContainerDetails[],
  defaultPort: number,
): MemberPort {
  const { endpoint } = access.postgres ?? access;
  const details = containers.find(({ container }) => container.name === access.member.container);
  const port = details === undefined ? endpoint?.port : resolveContainerPort(endpoint, details, defaultPort);
  return { access, port: port ?? defaultPort };
}

/** Whether an address leads to this very port. Another port of the same host may be a different server. */
export function leadsTo(address: string, { access, port }: MemberPort, defaultPort: number): boolean {
  if (findMemberByAddress([access.member], address) === null) return false;

  // Matches the port in `db1:5432`, but not the end of an IPv6 address such as `::1`.
  const explicitPort = /[^:]:(\d+)$/.exec(address)?.[1];
  return Number(explicitPort ?? defaultPort) === port;
}
