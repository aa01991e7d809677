import { isIP } from 'node:net';
import { networkInterfaces } from 'node:os';
import { hostOfAddress } from '../base/members.ts';
import { verifiesCertificate } from '../base/ssl-modes.ts';
import type { MemberAccess } from '../model/access.ts';
import { parseEngineHostname } from '../platform/address.ts';
import type { ContainerDetails } from '../platform/container.ts';
import type { Endpoint, Platform } from '../platform/platform.ts';
import { createFinding, type DoctorCheck } from '../systems/contract/diagnosis/check.ts';
import type { UnverifiedConnection } from '../systems/contract/diagnosis/doctor-facts.ts';
import { joinHostPort } from '../systems/find/ports.ts';
import { isServerVerified } from '../trust/certificates.ts';

export const unverifiedConnectionCheck: DoctorCheck = {
  id: 'machine.unverified-connection',
  appliesWithoutEngine: true,
  what: 'connections that leave this machine verify the server',
  why: 'Anyone on the network path can pose as the member, receive its password and forge its answers.',
  fix: 'Enable TLS on the member and pass --sslrootcert CA_FILE --sslmode verify-full, or set both in .paws-top.yaml. For members in containers, --host ssh://HOST sends all connections through SSH instead.',
  source: 'https://www.postgresql.org/docs/current/libpq-ssl.html#LIBPQ-SSL-PROTECTION',
  find: ({ unverified = [] }) =>
    unverified.map(({ member, target, address, mode, hasPassword }) => {
      const withPassword = hasPassword ? ' with a password' : '';
      const text = `the connection to ${target} crosses the network${withPassword}, but the server’s identity is not verified`;
      const cause =
        mode === null ? 'no sslmode is set, and no CA is known for the server’s certificate' : `sslmode is ${mode}`;
      return createFinding('machine.unverified-connection', 'warning', member, text, `${address}: ${cause}`);
    }),
};

/** Returns the member connections that cross a network without verifying the server's identity. */
export function findUnverifiedConnections(
  platform: Platform,
  access: readonly MemberAccess[],
  containers: readonly ContainerDetails[],
): readonly UnverifiedConnection[] {
  const unverified: UnverifiedConnection[] = [];
  for (const connection of access) {
    const { name } = connection.member;
    const id = containers.find(({ container }) => container.name === connection.member.container)?.container.id ?? '';
    const ports = [
      { target: name, ...connection },
      ...(connection.postgres ? [{ target: `PostgreSQL of ${name}`, ...connection.postgres }] : []),
    ];

    for (const { target, endpoint, credentials } of ports) {
      if (endpoint === null || verifiesCertificate(endpoint.ssl?.mode)) continue;
      if (endpoint.needsTrust && isServerVerified(endpoint)) continue;
      const address = remoteAddress(platform.hosts?.of(id) ?? platform, connection, endpoint);
      const mode = endpoint.ssl?.mode ?? null;
      const hasPassword = credentials.password !== null;
      if (address !== null) unverified.push({ member: name, target, address, mode, hasPassword });
    }
  }
  return unverified;
}

/** Returns the remote address of a connection; null if it stays on this machine or uses an SSH or engine TLS tunnel. */
function remoteAddress(platform: Platform, { member }: MemberAccess, { via, host, port }: Endpoint): string | null {
  if (via === 'ssh') return null;
  // An exec tunnel runs through the engine's API, so it is exposed only if that is plain TCP to another machine.
  if (via === 'exec') {
    const isExposed =
      platform.address.startsWith('tcp://') && !isThisMachine(parseEngineHostname(platform.address) ?? '');
    return isExposed ? `tunnel through ${platform.address}` : null;
  }

  // A listed member is given by address and has no container. For the others, the route `address` means the container's
  // own IP address, which stays on this machine if the engine is local.
  const isListed = member.container === '';
  if (isThisMachine(host) || (!isListed && via === 'address' && platform.local)) return null;

  // The aliases of a listed member include the addresses that its host name resolves to.
  const resolved =
    isListed && isIP(host) === 0 ? member.aliases.map(hostOfAddress).filter((alias) => isIP(alias) !== 0) : [];
  return resolved.length > 0 && resolved.every(isThisMachine) ? null : joinHostPort(host, port);
}

const isThisMachine = (host: string): boolean =>
  host === 'localhost' ||
  (isIP(host) === 4 && host.startsWith('127.')) ||
  Object.values(networkInterfaces()).some((addresses) => addresses?.some(({ address }) => address === host));
