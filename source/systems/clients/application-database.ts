import { findMemberByAddress } from '../../base/members.ts';
import { isObserver } from '../../base/topology.ts';
import type { ClientSettings } from '../../config/clients/settings.ts';
import { readClientSettings } from '../../config/clients/variables.ts';
import type { Credentials, MemberAccess } from '../../model/access.ts';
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

/** Lists the links of the stack's applications to these servers, also those through a proxy for writes. */
export function listLinksToServers(
  servers: readonly MemberAccess[],
  stack: ConnectionStringInput,
): readonly (ApplicationLink & { readonly application: ContainerDetails })[] {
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
  return applications.flatMap((application) =>
    [...listApplicationLinks(application, servers), ...toProxy(application)].map((link) => ({ ...link, application })),
  );
}

/** Returns the name if there is exactly one, however often it occurs. */
export function findAgreedName(names: readonly (string | undefined)[]): string | undefined {
  const [name, ...others] = new Set(names);
  return others.length === 0 ? name : undefined;
}

/** Returns the database that the applications' variables name on these servers; undefined unless they agree. */
export function findApplicationDatabase(
  servers: readonly MemberAccess[],
  stack: ConnectionStringInput,
): string | undefined {
  return findAgreedName(listMainLinks(servers, stack).map(({ database }) => database || undefined));
}

/** An application often has further addresses, such as TEST_DATABASE_URL. */
function listMainLinks(servers: readonly MemberAccess[], stack: ConnectionStringInput): readonly ApplicationLink[] {
  const links = listLinksToServers(servers, stack).filter(({ application }) => !isObserver(application.container));
  const main = links.filter(({ variable }) => variable === 'DATABASE_URL' || variable === 'REDIS_URL');
  return main.length > 0 ? main : links;
}

/**
 * Returns the login in the applications' variables, if they agree on one with a password. A job that has ended counts only
 * if nothing else does, because a migration often has more rights.
 */
export function findApplicationLogin(
  servers: readonly MemberAccess[],
  stack: ConnectionStringInput,
): Credentials | null {
  const isServer = (name: string): boolean => stack.access.some(({ member }) => member.container === name);
  const lasting = stack.containers.filter(
    ({ container }) => isServer(container.name) || container.state !== 'exited' || container.exitCode !== 0,
  );
  const ofLasting = listMainLinks(servers, { ...stack, containers: lasting });
  const [first, ...others] = ofLasting.length > 0 ? ofLasting : listMainLinks(servers, stack);
  if (!first?.password || others.some(({ user, password }) => user !== first.user || password !== first.password))
    return null;
  return { username: first.user || null, password: first.password };
}
