import type { ContainerDetails } from '../../engine/types.ts';

/** A container with its effective network settings, and whether other containers share its addresses. */
export type NetworkedContainer = { readonly details: ContainerDetails; readonly shared: boolean };

/** Gives a container in another container's network namespace the addresses and published ports of that container. */
export function createSharedNetworkResolver(
  all: readonly ContainerDetails[],
): (details: ContainerDetails) => NetworkedContainer {
  const ownerOf = ({ container: { network = '' } }: ContainerDetails): ContainerDetails | undefined => {
    const ownerRef = /^container:(.+)$/.exec(network)?.[1];
    return all.find(({ container: { id, name } }) => ownerRef !== undefined && (id === ownerRef || name === ownerRef));
  };
  const owners = new Set(all.flatMap((details) => ownerOf(details)?.container.id ?? []));
  return (details) => {
    const owner = ownerOf(details);
    if (owner === undefined) {
      const isOnHost = details.networks.some(({ name }) => name === 'host');
      return { details, shared: isOnHost || owners.has(details.container.id) };
    }
    const own = details.ports.filter(({ port }) => !owner.ports.some((other) => other.port === port));
    return { details: { ...details, networks: owner.networks, ports: [...owner.ports, ...own] }, shared: true };
  };
}
