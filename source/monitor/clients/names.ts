/** Turns the addresses at both ends of a connection into names: of a container, a member or a local program. */
import { networkInterfaces } from 'node:os';
import { formatList } from '../../base/format.ts';
import { findMemberByAddress, hostOfAddress } from '../../base/members.ts';
import { displayName } from '../../base/replicas.ts';
import type { MemberAccess } from '../../model/access.ts';
import type { ContainerDetails } from '../../platform/container.ts';
import { assignReplicaNames } from '../../platform/replicas.ts';
import type { Session } from '../../systems/contract/sessions.ts';
import type { ProgramSocket } from './programs.ts';

/** Maps IP addresses to container display names. */
export function containerNamesByAddress(containers: readonly ContainerDetails[]): ReadonlyMap<string, string> {
  const namesByAddress = new Map<string, readonly string[]>();
  for (const { container, networks } of assignReplicaNames(containers)) {
    const ips = networks.flatMap(({ address, ipv6 }) => [address, ipv6]).filter((ip) => ip != null);
    for (const ip of ips) {
      const otherNames = namesByAddress.get(ip) ?? [];
      namesByAddress.set(ip, [...otherNames, displayName(container)]);
    }
  }
  return new Map([...namesByAddress].map(([ip, names]) => [ip, formatList(names)]));
}

/** Returns this host's IP addresses, including container bridges: clients of a published port appear to come from those. */
export const listLocalAddresses = (): ReadonlySet<string> =>
  new Set(Object.values(networkInterfaces()).flatMap((addresses = []) => addresses.map(({ address }) => address)));

/**
 * Finds the member that a client connects to, by the member's own address or by a port it publishes on this host.
 * `peer` is the remote end of the client's socket, as `host:port`.
 */
export function accessForPeer(
  accessList: readonly MemberAccess[],
  peer: string,
  localAddresses: ReadonlySet<string>,
): MemberAccess | undefined {
  const host = hostOfAddress(peer);
  const byPort = accessList.find(({ endpoint, postgres }) => {
    const listener = postgres?.endpoint ?? endpoint;
    if (listener === null || peer !== `${host}:${listener.port}`) return false;
    return listener.host === host || (localAddresses.has(host) && localAddresses.has(listener.host));
  });
  // An address of this host identifies a member only together with its port.
  if (byPort !== undefined || localAddresses.has(host)) return byPort;

  const members = accessList.map((access) => access.member);
  const member = findMemberByAddress(members, peer);
  return accessList.find((access) => access.member === member);
}

/** Whether a socket belongs to our own SSH tunnel. If the SSH host is this machine, ssh or sshd looks like a client. */
export const isOwnTunnel = ({ program }: ProgramSocket, accessList: readonly MemberAccess[]): boolean =>
  /^sshd?\b/.test(program.name) && accessList.some(({ endpoint }) => endpoint?.via === 'ssh');

const loopbackPattern = /^(127\.|::1$)/;

/** Whether the session originates inside the member's own container or host. */
export const isLocalSession = ({ address }: Session): boolean => address === null || loopbackPattern.test(address);

/** Tolerance for comparing two kernel clocks that each have a resolution of 10 ms. */
const clockSlackMs = 20;

/**
 * Finds the local program that opened each session on one member, keyed by session ID. Docker's port proxy hides the
 * client's source port, so a proxied session is matched to a program that started before the session did and still has
 * an unmatched connection. `queriedAtUptimeS` is the machine's uptime when the sessions were queried.
 */
export function programNamesBySession(
  sessions: readonly Session[],
  sockets: readonly ProgramSocket[],
  queriedAtUptimeS: number,
): ReadonlyMap<string, string> {
  const names = new Map<string, string>();
  const connected = sockets.filter(({ established }) => established);
  // First match the direct sessions, whose source port is that of a program's socket.
  const unmatched = new Map(connected.map(({ port, program }) => [port, program]));
  for (const { id, port } of sessions) {
    const program = unmatched.get(port ?? 0);
    if (program !== undefined) names.set(id, program.name);
    unmatched.delete(port ?? 0);
  }

  // Then count each program's remaining connections, which must belong to the proxied sessions.
  const programs: { name: string; ageMs: number; connections: number }[] = [];
  for (const { name, startedS } of unmatched.values()) {
    const listed = programs.find((program) => program.name === name);
    if (listed !== undefined) listed.connections += 1;
    else programs.push({ name, ageMs: (queriedAtUptimeS - startedS) * 1_000, connections: 1 });
  }
  const proxied = sessions.filter((session) => !names.has(session.id) && !isLocalSession(session));

  // The oldest session has the fewest candidates, and each certain match narrows the choice for the others.
  for (const { id, ageMs } of proxied.sort((a, b) => b.ageMs - a.ageMs)) {
    const candidates = programs.filter((program) => program.connections > 0 && program.ageMs + clockSlackMs >= ageMs);
    const [first, second] = candidates;
    if (first === undefined) continue;

    if (second === undefined) {
      first.connections -= 1;
      names.set(id, first.name);
    } else {
      const others = candidates.length === 2 ? second.name : `one of ${candidates.length - 1} more`;
      names.set(id, `${first.name} or ${others}`);
    }
  }
  return names;
}
