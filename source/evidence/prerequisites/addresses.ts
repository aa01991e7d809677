/** Checks the addresses that a member gives its peers. They use them only when they have to connect again. */

import { isIP } from 'node:net';
import { isLoopback } from '../../base/members.ts';
import type { Finding } from '../../model/finding.ts';
import { createObstacle } from '../../model/member-reasons.ts';
import { haveSeparateLoopbacks, isNameOf } from '../../systems/clients/addresses.ts';
import type { ExaminedMember } from '../../systems/clients/connection.ts';
import type { AdvertisedAddress } from '../../systems/contract/diagnosis/prerequisites.ts';
import { findNetworkLoss } from '../../systems/find/network-loss.ts';

const hostNamePattern = /^\w[\w.-]*$/;
/** getent exits with 2 if it finds no such key (getent(1)). Any other failure, such as a missing getent, proves nothing. */
const notFoundExitCode = 2;

async function failsToResolve(host: string, { platform, details }: ExaminedMember): Promise<boolean> {
  if (details === null || isIP(host) !== 0 || !hostNamePattern.test(host)) return false;

  const isNotFound = async (): Promise<boolean> => {
    const result = await platform.control?.command(details.container.id, ['getent', 'hosts', host]);
    return result?.exitCode === notFoundExitCode;
  };

  // Ask twice, because a resolver's temporary failure has the same exit code.
  return (await isNotFound()) && (await isNotFound());
}

/** Another program in the container, such as a TLS proxy, may listen for the member. An empty list proves nothing. */
async function isPortClosed(port: number, { platform, details }: ExaminedMember): Promise<boolean> {
  if (details === null) return false;

  const ports = (await platform.listeningPorts?.({ id: details.container.id, pid: details.pid })) ?? [];
  return ports.length > 0 && !ports.includes(port);
}

/**
 * Returns why peers could not reach `target` at the address that it advertises; null if nothing proves that. `peers`
 * are the other healthy members of its cluster. `differingPort` is the advertised port, and is set only if the member
 * is configured to listen on others.
 * @throws StackError
 */
export async function findAddressObstacle(
  target: ExaminedMember,
  { setting, host, differingPort = null }: AdvertisedAddress,
  peers: readonly ExaminedMember[],
): Promise<Finding | null> {
  const remote = peers.filter((peer) => haveSeparateLoopbacks(target, peer));
  const [first] = remote;
  if (first === undefined) return null;

  const { system, name } = target.access.member;

  const toObstacle = (why: string): Finding =>
    createObstacle(
      system,
      name,
      `cannot be reached by its peers after a failover: it advertises ${host} (${setting}), ${why}`,
      `Set ${setting} to an address at which the other members reach ${name}, and apply the change.`,
    );

  // A container that has lost a network, its static address or its DNS name may not be reachable by its own name.
  const hasLostName = target.details !== null && findNetworkLoss(target.details) !== null;
  if (isNameOf(host, target.details) && !hasLostName) {
    const isClosed = differingPort !== null && (await isPortClosed(differingPort, target));
    return isClosed ? toObstacle(`with port ${differingPort}, on which it does not listen`) : null;
  }
  if (isLoopback(host)) return toObstacle('which leads each peer to itself');

  // Containers on different hosts may have the same private address.
  const neighbours = remote.filter(({ details }) => details?.container.host === target.details?.container.host);
  const owner = neighbours.find(({ details }) => isNameOf(host, details));
  if (owner !== undefined) return toObstacle(`which is ${owner.access.member.name}`);

  return (await failsToResolve(host, first)) ? toObstacle(`which ${first.access.member.name} cannot resolve`) : null;
}
