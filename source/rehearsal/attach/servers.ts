/** The members that a client may connect to, and the routes that lead there. */
import { fallbackOnStackError } from '../../base/errors.ts';
import { defaultPorts } from '../../config/clients/settings.ts';
import type { MemberAccess } from '../../model/access.ts';
import type { ContainerDetails } from '../../platform/container.ts';
import type { ProxyRoute } from '../../systems/clients/connection-strings.ts';
import { leadsTo, type MemberPort, resolveClientPort } from '../../systems/clients/listening.ts';
import type { Session } from '../../systems/contract/sessions.ts';
import { createSharedNetworkResolver } from '../../systems/find/aliases.ts';
import { systemByName } from '../../systems/systems.ts';
import type { Route } from './agent-types.ts';

const sessionsTimeoutMs = 2_000;

/**
 * A member's port for clients. `system` is the one whose protocol the port speaks, so for a TCP proxy such as HAProxy,
 * it is that of the servers behind it. `addresses` are the member's addresses on the client's networks.
 */
export type Server = MemberPort & {
  readonly system: string;
  readonly addresses: readonly string[];
  readonly isTcpProxy: boolean;
};

export const listAddresses = (networks: ContainerDetails['networks']): readonly string[] =>
  networks.flatMap(({ address, ipv6 }) => [address, ipv6]).filter((address) => address != null);

export async function listServers(
  client: ContainerDetails,
  members: readonly MemberAccess[],
  all: readonly ContainerDetails[],
): Promise<readonly Server[]> {
  const withNetwork = createSharedNetworkResolver(all);
  function findAddresses({ member }: MemberAccess): readonly string[] {
    const details = all.find(({ container }) => container.name === member.container);
    const networks = details === undefined ? [] : withNetwork(details).details.networks;
    return listAddresses(networks.filter(({ name }) => client.networks.some((network) => network.name === name)));
  }

  const servers: Server[] = [];
  const proxies: MemberAccess[] = [];
  for (const access of members) {
    const inspection = await systemByName(access.member.system)?.inspection?.();
    const system = inspection?.clientProtocol;
    if (system === 'tcp') proxies.push(access);
    if (system === undefined || system === 'tcp' || systemByName(system)?.relay === undefined) continue;
    servers.push({
      ...resolveClientPort(access, all, defaultPorts[system]),
      system,
      isTcpProxy: false,
      addresses: findAddresses(access),
    });
  }

  // Each port of a proxy speaks the protocol of the servers behind it.
  for (const access of proxies) {
    for (const { port, servers: backends } of Object.values(access.configured ?? {}) as ProxyRoute[]) {
      if (port === null) continue;
      const behind = servers.find((server) =>
        Object.values(backends).some((address) => leadsTo(address, server, port)),
      );
      if (behind !== undefined)
        servers.push({ access, port, system: behind.system, isTcpProxy: true, addresses: findAddresses(access) });
    }
  }
  return servers;
}

export const listRoutes = (servers: readonly Server[]): readonly Route[] =>
  servers.flatMap(({ system, access, port, addresses }) =>
    addresses.map((address) => ({ system, member: access.member.name, address, port })),
  );

/** `read` returns null if the member does not answer. */
export async function openSessions({ access }: Server) {
  const queries = await systemByName(access.member.system)?.clients?.();
  const probe = queries?.sessions(access, sessionsTimeoutMs);
  return {
    read: async (): Promise<readonly Session[] | null> => probe?.query().catch(fallbackOnStackError(null)) ?? [],
    close: () => probe?.close(),
  };
}
