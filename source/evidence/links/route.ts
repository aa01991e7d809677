/** Follows an address from a client's place to a member, by the platform's facts alone. It resolves and contacts nothing. */

import { isIP } from 'node:net';
import { findMemberByAddress, isLoopback, isSocketDirectory } from '../../base/members.ts';
import { closestMatch } from '../../base/nearest.ts';
import { shell } from '../../base/quoting.ts';
import { displayName } from '../../base/replicas.ts';
import { type ClientSettings, defaultPorts, nameSetting } from '../../config/clients/settings.ts';
import type { LinkProblem } from '../../model/link.ts';
import { namespaceOf } from '../../model/snapshot.ts';
import type { ContainerDetails } from '../../platform/container.ts';
import { assessServices } from '../../stack/orchestrator.ts';
import { isNameOf } from '../../systems/clients/addresses.ts';
import { adviseSetting } from '../../systems/contract/diagnosis/links.ts';
import { joinHostPort } from '../../systems/find/ports.ts';
import { findPublishedPort, isOnHostNetwork, type LinkStack, type Server } from './stack.ts';

export type Route = {
  /** The member that the address leads to or was meant to. */
  readonly server: Server | null;
  /** The port at which the client arrives. */
  readonly port: number;
  readonly problem?: LinkProblem;
  /** The address may work in a way that cannot be seen. This is the problem only if the client fails to reach it. */
  readonly suspicion?: LinkProblem;
  /** The address may lead outside the stack, so the later steps of the link are not checked. */
  readonly isExternal?: true;
  /** Tells the user why the address was not followed to a member, such as `it is a Unix socket`. */
  readonly detail?: string;
};

/** One address that a client is configured with, and all that is needed to follow it. */
type Trip = {
  readonly client: ContainerDetails;
  readonly settings: ClientSettings;
  readonly host: string;
  readonly port: number;
  readonly stack: LinkStack;
};

/** The names, and Docker's default address, by which a container reaches its host. */
const hostGateway = /^((host|gateway)\.(docker|containers)\.internal|172\.17\.0\.1)$/;

export function findRoute(
  client: ContainerDetails,
  settings: ClientSettings,
  address: ClientSettings['servers'][number],
  stack: LinkStack,
): Route {
  const host = address.host.toLowerCase();
  const port = address.port ?? defaultPorts[settings.protocol];
  const trip = { client, settings, host, port, stack };
  if (isSocketDirectory(host)) return { server: null, port, detail: 'it is a Unix socket' };
  if (isLoopback(host)) return routeLoopback(trip);

  const named = findNamedServers(trip);
  const server = named.find(({ ports }) => ports.includes(port)) ?? named[0];
  if (server !== undefined) return routeToMember(trip, server);

  const other = stack.containers.find((details) => isNameOf(host, details) || details.hostname === host);
  if (other !== undefined) return { server: null, port, detail: `${displayName(other.container)} is not a member` };
  if (isUnstartedService(trip)) return { server: null, port, detail: 'that service is not started' };
  return routeUnknownHost(trip);
}

/** A project often has settings for all of its optional services. Such a name is no misspelling of a member's. */
function isUnstartedService({ host, stack: { snapshot } }: Trip): boolean {
  const notStarted = snapshot.containers.filter(({ isNotStarted }) => isNotStarted).map(({ service }) => service);
  return [...notStarted, ...(snapshot.project?.inactiveServices ?? [])].some((name) => name?.toLowerCase() === host);
}

/** An orchestrator, or a network between hosts, has names and routes that containers do not show. */
const hasHiddenRoutes = ({ client, stack }: Trip): boolean =>
  namespaceOf(stack.snapshot) !== null || client.container.host !== undefined || client.origin.isReplaceable === true;

function findNamedServers({ host, port, stack }: Trip): readonly Server[] {
  const namespace = namespaceOf(stack.snapshot);
  const service = assessServices(stack.snapshot, stack.report).find(({ name }) =>
    [name, `${name}.${namespace}`].includes(host.replace(/\.svc(\..*)?$/, '')),
  );
  return stack.servers.filter(
    ({ access: { member }, details }) =>
      isNameOf(host, details) ||
      findMemberByAddress([member], joinHostPort(host, port)) !== null ||
      service?.targets.includes(member.container),
  );
}

/**
 * Guesses which member a wrong address stands for: by its published port, its name, its port, the write port of a proxy
 * (whose protocol is `tcp`), or else the leader.
 */
function findIntendedServer({ settings, host, port, stack }: Trip): Server | undefined {
  const servers = stack.servers.filter(({ protocol }) => protocol === settings.protocol);
  const writable = servers.filter(({ name, leader }) => leader === null || leader === name);
  const similar = closestMatch(
    host,
    writable.map(({ name }) => name),
  );
  return (
    servers.find((server) => isLoopback(host) && findPublishedPort(server, port) !== undefined) ??
    writable.find(({ name }) => name === similar) ??
    writable.find(({ ports }) => ports.includes(port)) ??
    stack.servers.find(({ protocol, ports }) => protocol === 'tcp' && ports[0] === port) ??
    writable[0]
  );
}

/** Says which address leads from this client to the server. */
export function adviseAddress(client: ContainerDetails, settings: ClientSettings, server: Server): string {
  const { details, ports } = server;
  const [ownPort = defaultPorts[settings.protocol]] = ports;
  if (details === null) return `${adviseSetting(settings, 'host', server.name)}.`;

  if (isOnHostNetwork(client)) {
    const published = isOnHostNetwork(details) ? ownPort : details.ports.find(({ port }) => port === ownPort)?.hostPort;
    const advice = adviseHostAndPort(settings, '127.0.0.1', published ?? ownPort);
    return published == null ? `Publish port ${ownPort} of ${server.name}. ${advice}` : advice;
  }
  if (isOnHostNetwork(details))
    return `Add host.docker.internal:host-gateway to extra_hosts. ${adviseHostAndPort(settings, 'host.docker.internal', ownPort)}`;

  const { service, replica, name } = details.container;
  const host = details.origin.dnsName ?? (replica === undefined ? service : null) ?? name;
  return adviseHostAndPort(settings, host, ownPort);
}

function adviseHostAndPort(settings: ClientSettings, host: string, port: number): string {
  if (settings.partVariables.host === undefined) return `${adviseSetting(settings, 'host', `${host}:${port}`)}.`;
  const isSamePort = (settings.servers[0]?.port ?? defaultPorts[settings.protocol]) === port;
  return `${adviseSetting(settings, 'host', host)}${isSamePort ? '' : `, and ${nameSetting(settings, 'port')} to ${port}`}.`;
}

/** Whether the client and the server are in one network namespace, so that localhost leads from one to the other. */
export function sharesLoopback(client: ContainerDetails, { details }: Server): boolean {
  if (details === null || details.container.host !== client.container.host) return false;
  if (client.networks === details.networks || [client, details].every(isOnHostNetwork)) return true;
  // The container that owns their network, such as a Podman pod's, may not be part of the stack.
  const { network } = client.container;
  if (network?.startsWith('container:') && network === details.container.network) return true;
  return client.networks.some(
    ({ address }) => address !== null && details.networks.some((other) => other.address === address),
  );
}

/** Follows localhost, which leads to a member only if the client shares that member's network, or the host's. */
function routeLoopback(trip: Trip): Route {
  const { client, settings, host, port, stack } = trip;
  const beside = stack.servers.find((server) => sharesLoopback(client, server) && server.ports.includes(port));
  if (beside !== undefined) return { server: beside, port };
  if (isOnHostNetwork(client)) return routeThroughHost(trip);

  const server = findIntendedServer(trip);
  if (server === undefined) return { server: null, port, detail: 'it is an address of its own container' };

  const text = `${host} (${nameSetting(settings, 'host')}) is its own container`;
  const problem = { step: 'name', text, fix: adviseAddress(client, settings, server) } as const;
  // A pod may have a proxy beside its application.
  return hasHiddenRoutes(trip) ? { server, port, suspicion: problem, isExternal: true } : { server, port, problem };
}

/** Follows an address of the host to the member that publishes the port. */
function routeThroughHost(trip: Trip): Route {
  const { client, settings, host, port, stack } = trip;
  const isOnHost = ({ details, ports }: Server): boolean =>
    details !== null && isOnHostNetwork(details) && ports.includes(port);
  const publisher = stack.servers.find((server) => findPublishedPort(server, port) !== undefined || isOnHost(server));
  const server = publisher ?? findIntendedServer(trip);
  if (server === undefined) return { server: null, port, isExternal: true };

  const fix = adviseAddress(client, settings, server);
  if (publisher === undefined) {
    const text = `${host} is the host, where ${server.name} does not publish port ${port}`;
    return { server, port, isExternal: true, suspicion: { step: 'port', text, fix } };
  }

  const route = { server, port: findPublishedPort(server, port) ?? port };
  if (isLoopback(host)) return route;
  const text = `${host} (${nameSetting(settings, 'host')}) does not lead from its container to the host's port ${port}`;
  return { ...route, suspicion: { step: 'name', text, fix } };
}

/** Follows a name that no container has. It is a mistake only if nothing outside the stack could answer to it. */
function routeUnknownHost(trip: Trip): Route {
  const { client, settings, host, port } = trip;
  if (hostGateway.test(host)) return routeThroughHost(trip);
  if (client.extraHosts?.includes(host)) return { server: null, port, detail: 'extra_hosts or links define that name' };
  if (hasHiddenRoutes(trip)) return { server: null, port, detail: 'no member is known by that name' };

  const server = findIntendedServer(trip);
  const isName = isIP(host) === 0;
  const isLocal = isName ? !host.includes('.') : /^(10|172|192\.168)\./.test(host);
  if (server === undefined || !isLocal) return { server: null, port, isExternal: true };

  const text = `no container of the stack has the ${isName ? 'name' : 'address'} ${host} (${nameSetting(settings, 'host')})`;
  const problem = { step: 'name', text, fix: adviseAddress(client, settings, server) } as const;
  // On a network that is shared with other stacks, one of their containers may have the name.
  const isOnOwnNetworks =
    client.networks.length > 0 && client.networks.every(({ name }) => name.startsWith(`${client.container.project}_`));
  if (isName && isOnOwnNetworks) return { server, port, problem };
  return { server, port, isExternal: true, suspicion: problem };
}

/** Checks whether the client has a network on which it reaches the member that it names. */
function routeToMember(trip: Trip, server: Server): Route {
  const { host, port } = trip;
  const { details } = server;
  if (details === null || hasHiddenRoutes(trip))
    return { server, port: server.ports.includes(port) ? port : (server.ports[0] ?? port) };
  if (isIP(host) !== 0 && !isNameOf(host, details)) return routeThroughHost(trip);
  return { server, port, ...checkNetworks(trip, server, details) };
}

function checkNetworks(trip: Trip, server: Server, details: ContainerDetails): Pick<Route, 'problem' | 'suspicion'> {
  const { client, settings, host } = trip;
  const needsDns = isIP(host) === 0;
  const onHost = [client, details].find(isOnHostNetwork);
  if (onHost !== undefined) {
    const text = `${displayName(onHost.container)} uses the host's network, so the name ${host} does not resolve`;
    return needsDns ? { suspicion: { step: 'network', text, fix: adviseAddress(client, settings, server) } } : {};
  }

  // A client in another container's network, or with its own address for the name, may have a route that cannot be seen.
  const hasUnknownNetwork = client.networks.length === 0 && client.container.network?.startsWith('container:');
  if (hasUnknownNetwork || client.extraHosts?.includes(host)) return {};

  const listNetworks = ({ networks }: ContainerDetails): readonly string[] => networks.map((network) => network.name);
  const shared = listNetworks(client).filter((network) => listNetworks(details).includes(network));
  const [network] = listNetworks(details);
  const label = displayName(client.container);
  if (shared.length === 0 && network !== undefined) {
    const text = `they share no network: ${label} is on ${listNetworks(client).join(', ') || 'none'}, and ${server.name} on ${network}`;
    return { problem: { step: 'network', text, fix: adviseNetwork(client, network, details.container.project) } };
  }

  const sharesOnlyDefaultBridge = shared.join() === 'bridge';
  if (!sharesOnlyDefaultBridge || !needsDns) return {};
  const fix = `Put ${label} and ${server.name} on a network of their own, instead of the default bridge.`;
  return { suspicion: { step: 'network', text: 'the default bridge network resolves no container names', fix } };
}

/** Compose gives every container a network, so one without any has been disconnected. */
function adviseNetwork({ container, networks }: ContainerDetails, network: string, project: string | null): string {
  const { name, service } = container;
  if (networks.length === 0)
    return `Connect it again: ${shell`docker network connect --alias ${service ?? name} ${network} ${name}`}`;
  return `Add ${network.replace(`${project}_`, '')} to the networks of ${displayName(container)}.`;
}
