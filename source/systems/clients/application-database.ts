import { findMemberByAddress } from '../../base/members.ts';
import type { ClientSettings } from '../../config/clients/settings.ts';
import { readClientSettings } from '../../config/clients/variables.ts';
import type { MemberAccess } from '../../model/access.ts';
import type { ContainerDetails } from '../../platform/container.ts';
import { type ConnectionStringInput, findWriteProxyAddresses } from './connection-strings.ts';

type ApplicationLink = ClientSettings & { readonly server: MemberAccess };

/** Lists the settings in a container's variables that name one of these servers. */
export function listApplicationLinks(
  { env }: ContainerDetails,
  servers: readonly MemberAccess[],
): readonly ApplicationLink[] {
  const members = servers.map(({ member }) => member);
  return readClientSettings(env).flatMap((settings) => {
    const named = settings.servers.map(({ host, port }) =>
      findMemberByAddress(members, port ? `${host}:${port}` : host),
    );
    const server = servers.find(({ member }) => named.includes(member));
    return server === undefined ? [] : [{ ...settings, server }];
  });
}

/** Returns the database that the stack's applications use on these servers; undefined unless they agree. */
export function findApplicationDatabase(
  servers: readonly MemberAccess[],
  stack: ConnectionStringInput,
): string | undefined {
  const { containers: all, access } = stack;
  const proxies = findWriteProxyAddresses(servers, stack).inside;
  const toProxy = (details: ContainerDetails) =>
    listApplicationLinks(details, access).filter(({ server, servers: [address] }) =>
      proxies.some(({ name, port }) => name === server.member.name && port === (address?.port ?? port)),
    );
  const isServer = ({ container }: ContainerDetails) =>
    servers.some(({ member }) => member.container === container.name);
  const project = all.find(isServer)?.container.project;
  const applications = all.filter(
    (details) => details.container.project === project && !isServer(details) && !details.origin.isOneOff,
  );
  const links = applications.flatMap((details) => [...listApplicationLinks(details, servers), ...toProxy(details)]);
  // An application often has further addresses, such as TEST_DATABASE_URL.
  const main = links.filter(({ variable }) => variable === 'DATABASE_URL' || variable === 'REDIS_URL');
  const [name, ...others] = new Set((main.length > 0 ? main : links).map(({ database }) => database || undefined));
  return others.length === 0 ? name : undefined;
}
