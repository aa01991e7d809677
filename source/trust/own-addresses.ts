/** Knows the addresses that lead into the project's own containers, about which paws-top asks no question. */
import { isWildcardAddress } from '../platform/address.ts';
import type { ContainerDetails } from '../platform/container.ts';
import type { Platform } from '../platform/platform.ts';

export type Server = { readonly host: string; readonly port: number };

/** Addresses are only added, because a drill checks an application also while its container is down. */
const ownAddresses = new Set<string>();

const loopbackNames = ['localhost', '127.0.0.1', '::1'];

export const formatServer = ({ host, port }: Server): string =>
  `${host.includes(':') ? `[${host}]` : host}:${port}`.toLowerCase();

export function serverOfUrl({ hostname, port, protocol }: URL): Server {
  return { host: hostname.replace(/^\[|\]$/g, ''), port: Number(port) || (protocol === 'https:' ? 443 : 80) };
}

/** Lists every address and port at which this machine reaches the container, directly or through a published port. */
function listAddresses(platform: Platform, { container, ports, networks }: ContainerDetails): readonly Server[] {
  const { machine, local, rootless } = platform.hosts?.of(container.id) ?? platform;
  const localNames = local || machine.forwardsPorts ? loopbackNames : [];
  // A container that does not run may ask for any address, even one that the engine could never give it.
  const isUp = container.state === 'running' || container.state === 'paused';
  const containerAddresses = isUp && local && !rootless ? networks.map(({ address }) => address) : [];

  /** Lists the host names that lead to a port which is published on this address. */
  function listHosts(hostIp: string | null): readonly string[] {
    if (!hostIp || isWildcardAddress(hostIp)) return [...localNames, machine.name, ...machine.addresses];
    if (loopbackNames.includes(hostIp)) return localNames;
    return isUp || machine.addresses.includes(hostIp) ? [hostIp] : [];
  }

  return ports.flatMap(({ port, hostIp, hostPort }) => [
    ...containerAddresses.filter((host) => host !== null).map((host) => ({ host, port })),
    ...(hostPort === null ? [] : listHosts(hostIp).map((host) => ({ host, port: hostPort }))),
  ]);
}

/** Discovery calls this with the containers of the stack that it has chosen. */
export function noteOwnContainers(platform: Platform, containers: readonly ContainerDetails[]): void {
  for (const details of containers)
    for (const server of listAddresses(platform, details)) ownAddresses.add(formatServer(server));
}

export const isOwnAddress = (server: Server): boolean => ownAddresses.has(formatServer(server));
