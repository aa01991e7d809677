/** Collects the names and addresses ("aliases") by which members refer to each other, as in a replica's `master_host`. */
import { isIP } from 'node:net';
import { isLoopback } from '../../base/members.ts';
import { type Member, type SystemName, withoutHostSuffix } from '../../base/topology.ts';
import { isWildcardAddress } from '../../platform/address.ts';
import type { ContainerDetails } from '../../platform/container.ts';
import { systems } from '../systems.ts';
import type { MemberConfig } from './discovery-types.ts';
import { joinHostPort } from './ports.ts';

/** Lists every name and address that others may use for a member. `machine` holds the addresses of the engine's host. */
export function collectMemberAliases(
  system: SystemName,
  { container, hostname, networks, ports }: ContainerDetails,
  config: MemberConfig,
  machine: readonly string[] = [],
): string[] {
  const isOnHost = networks.some(({ name }) => name === 'host');
  const published = ports.flatMap(({ hostPort, hostIp }) => {
    if (hostPort === null) return [];
    const hosts = hostIp === null || isWildcardAddress(hostIp) ? machine : [hostIp];
    return hosts.map((host) => joinHostPort(host, hostPort));
  });
  const names = [
    container.service,
    withoutHostSuffix(container.name),
    hostname,
    ...networks.flatMap(({ address, aliases }) => [...aliases, address]),
    ...systems[system].discovery.names(config),
    ...(isOnHost ? machine : published),
  ];
  const aliases = names.map((name) => name?.toLowerCase() ?? '').filter((alias) => alias !== '');
  return [...new Set(aliases)];
}

/** The port that a member listens on, and whether it shares its network namespace with other members. */
export type MemberNetworkPlacement = {
  readonly port: number | null;
  readonly shared: boolean;
  /** The loopback addresses at which others reach the member, if known. They are kept as aliases, with the port. */
  readonly loopbacks?: readonly string[];
};

/**
 * Makes aliases unique within a system by adding the port to any alias that two members share. Loopback addresses
 * always get the port, and are dropped for members that are not reached through them.
 */
export function disambiguateAliases(
  members: readonly Member[],
  placementOf: (member: Member) => MemberNetworkPlacement,
): Member[] {
  const candidates = members.map((member) => {
    const { shared, port, loopbacks = shared ? ['127.0.0.1', 'localhost'] : [] } = placementOf(member);
    const routable = member.aliases.filter((alias) => !isLoopback(alias));
    const loopbackAliases = port === null ? [] : loopbacks.map((host) => joinHostPort(host, port));
    return { ...member, aliases: [...new Set([...routable, ...loopbackAliases])] };
  });

  const isAmbiguous = createAmbiguityCheck(candidates);
  const qualified = candidates.map((member) => {
    const { port } = placementOf(member);
    const aliases = new Set<string>();
    for (const alias of member.aliases) {
      if (!isAmbiguous(member, alias)) aliases.add(alias);
      else if (port !== null && !hasPort(alias)) aliases.add(joinHostPort(alias, port));
    }
    return { ...member, aliases: [...aliases] };
  });

  // An alias that is shared even with the port identifies no member, and is dropped.
  const isStillAmbiguous = createAmbiguityCheck(qualified);
  return qualified.map((member) => ({
    ...member,
    aliases: member.aliases.filter((alias) => !isStillAmbiguous(member, alias)),
  }));
}

const hasPort = (alias: string): boolean => isIP(alias) === 0 && /:\d+$/.test(alias);

function createAmbiguityCheck(members: readonly Member[]): (member: Member, alias: string) => boolean {
  const useCounts = new Map<string, number>();
  for (const { system, aliases } of members) {
    for (const alias of aliases) useCounts.set(`${system} ${alias}`, (useCounts.get(`${system} ${alias}`) ?? 0) + 1);
  }
  return ({ system }, alias) => (useCounts.get(`${system} ${alias}`) ?? 0) > 1;
}

/** A container with its effective network settings, and whether other containers share its addresses. */
export type NetworkedContainer = { readonly details: ContainerDetails; readonly shared: boolean };

/** Creates a lookup that gives a container with `network_mode: container:X` the addresses and published ports of X. */
export function createSharedNetworkResolver(
  all: readonly ContainerDetails[],
): (details: ContainerDetails) => NetworkedContainer {
  const findOwner = ({ container: { network = '' } }: ContainerDetails): ContainerDetails | undefined => {
    const ownerRef = /^container:(.+)$/.exec(network)?.[1];
    return all.find(({ container: { id, name } }) => ownerRef !== undefined && (id === ownerRef || name === ownerRef));
  };
  const owners = new Set(all.map((details) => findOwner(details)?.container.id).filter((id) => id != null));
  return (details) => {
    const owner = findOwner(details);
    if (owner === undefined) {
      const isOnHost = details.networks.some(({ name }) => name === 'host');
      return { details, shared: isOnHost || owners.has(details.container.id) };
    }

    const addedPorts = details.ports.filter(({ port }) => !owner.ports.some((other) => other.port === port));
    return { details: { ...details, networks: owner.networks, ports: [...owner.ports, ...addedPorts] }, shared: true };
  };
}
