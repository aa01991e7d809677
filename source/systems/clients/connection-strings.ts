/** Helps each system to build the connection strings and variables that applications use, such as for `paws-top env`. */
import { findMemberByAddress } from '../../base/members.ts';
import { compareByName, isTunnel, type SystemName, withoutHostSuffix } from '../../base/topology.ts';
import type { Credentials, MemberAccess } from '../../model/access.ts';
import type { Report } from '../../model/report.ts';
import type { ContainerDetails } from '../../platform/container.ts';
import type { Endpoint } from '../../platform/platform.ts';
import { assignReplicaNames } from '../../platform/replicas.ts';
import type { ClientName, ConnectionString } from '../contract/actions/console-types.ts';
import { noCredentials } from '../find/discovery-types.ts';

export type ConnectionStringInput = {
  readonly access: readonly MemberAccess[];
  /** All containers. In the included stack, the application's database user is read from their environment. */
  readonly containers: readonly ContainerDetails[];
  /** The databases that applications are connected to, on the servers for which their variables name none. */
  readonly usedDatabases?: readonly { readonly container: string; readonly database: string }[] | undefined;
};

/** Builds connection strings with which applications follow the leader after a failover. Pure. */
export type ConnectionStringsBuilder = (
  connections: ConnectionStringInput,
  report: Report | null,
) => {
  /** For clients on this machine. */
  readonly local: readonly ConnectionString[];
  /** For containers on the stack's network, using service names. */
  readonly inNetwork: readonly ConnectionString[];
  /** Absent if the stack lacks the system, or if applications have no usual variables for it. */
  readonly environment?: ClientEnvironment;
};

/** The environment variables of an application on this machine. They contain passwords; the notes do not. */
export type ClientEnvironment = {
  readonly variables: Readonly<Record<string, string>>;
  /** What is missing from the variables, or what they cannot do. */
  readonly notes: readonly string[];
  /** The variables that could not be set, and without which the others must not be used. */
  readonly required?: readonly string[];
};

/** A proxy's route to some servers, as in its `MemberAccess.configured`. */
export type ProxyRoute = {
  /** The proxy closes a connection that is idle for this long; absent if no limit is known. */
  readonly idleTimeoutMs?: number;
  /** Which servers pass its health check: the primary (`writes`) or replicas (`reads`); null if both or unknown. */
  readonly role: 'writes' | 'reads' | null;
  /** The servers' addresses, by their names in the proxy. */
  readonly servers: Readonly<Record<string, string>>;
  /** The port that clients connect to. */
  readonly port: number | null;
};

export type MemberAddress = { readonly name: string; readonly host: string; readonly port: number };

export const formatHostPort = ({ host, port }: Pick<MemberAddress, 'host' | 'port'>): string =>
  `${host.includes(':') ? `[${host}]` : host}:${port}`;

const redactedPassword = '…';

/** Formats a password or its placeholder; '' if there is no password. */
export type PasswordFormatter = (value: string | null, encode?: (text: string) => string) => string;

/** Encodes a URL component, including the characters `encodeURIComponent` skips, so it is safe in single quotes. */
export const percentEncode = (text: string): string =>
  encodeURIComponent(text).replace(/[!'()*]/g, (char) => `%${char.charCodeAt(0).toString(16).toUpperCase()}`);

export const formatRealPassword: PasswordFormatter = (value, encode = percentEncode) =>
  value === null ? '' : encode(value);

/** Formats a password as a JavaScript or Python string literal; '' if there is no password. */
export function passwordLiteral(formatPassword: PasswordFormatter, value: string | null): string {
  const literal = formatPassword(value, toStringLiteral);
  // The redacting formatter ignores the encoder, so its placeholder still needs quotes.
  return literal === redactedPassword ? toStringLiteral(redactedPassword) : literal;
}

/** Builds a connection string in redacted and full form. `make` is given a formatter to apply to each password. */
export function buildConnectionString(
  title: string,
  clients: readonly ClientName[],
  make: (password: PasswordFormatter) => string,
  note: string | null = null,
): ConnectionString {
  return {
    title,
    clients,
    redacted: make((value) => (value === null ? '' : redactedPassword)),
    withPassword: make(formatRealPassword),
    note,
  };
}

/** Quotes text as a JSON string, which is also a valid JavaScript literal and, for passwords, a valid Python literal. */
export const toStringLiteral = (text: string): string => JSON.stringify(text);

/** Returns the container port behind an endpoint. An `exec` tunnel does not reveal it, so the default port is used. */
export function resolveContainerPort(route: Endpoint | null, { ports }: ContainerDetails, defaultPort: number): number {
  // Over SSH, `route` is the local end of the tunnel, and `remote` is the endpoint on the other machine.
  const endpoint = route?.remote ?? route;
  if (endpoint === null || endpoint.via === 'exec') return defaultPort;
  if (endpoint.via === 'address' || endpoint.via === 'port-forward') return endpoint.containerPort ?? endpoint.port;
  return ports.find((binding) => binding.hostPort === endpoint.port)?.port ?? defaultPort;
}

export const connectionsOfSystem = (system: SystemName, { access }: ConnectionStringInput): readonly MemberAccess[] =>
  access.filter(({ member }) => member.system === system).toSorted((a, b) => compareByName(a.member, b.member));

export const containerOfMember = (
  { member }: MemberAccess,
  { containers }: ConnectionStringInput,
): ContainerDetails | undefined => containers.find(({ container }) => container.name === member.container);

const endpointOf = ({ endpoint }: MemberAccess): Endpoint | null => endpoint;

export const firstCredentialsWithPassword = (members: readonly MemberAccess[]): Credentials =>
  members.find(({ credentials }) => credentials.password !== null)?.credentials ?? noCredentials;

/** Lists the addresses that a local client can reach directly. Tunnels are excluded because they end with this process. */
export function listLocalMemberAddresses(
  members: readonly MemberAccess[],
  selectEndpoint = endpointOf,
): readonly MemberAddress[] {
  const addresses: MemberAddress[] = [];
  for (const access of members) {
    const endpoint = selectEndpoint(access);
    if (endpoint === null || isTunnel(endpoint.via)) continue;
    addresses.push({ name: access.member.name, host: endpoint.host, port: endpoint.port });
  }
  return addresses;
}

/** Lists the addresses on the stack's own network, for the members that have a service name. */
export function listNetworkMemberAddresses(
  members: readonly MemberAccess[],
  connections: ConnectionStringInput,
  defaultPort: number,
  selectEndpoint = endpointOf,
): readonly MemberAddress[] {
  const addresses: MemberAddress[] = [];
  for (const access of members) {
    const details = containerOfMember(access, connections);
    if (details === undefined || details.container.service === null) continue;

    const host = chooseNetworkHostName(details, connections);
    const port = resolveContainerPort(selectEndpoint(access), details, defaultPort);
    addresses.push({ name: access.member.name, host, port });
  }
  return addresses;
}

/** Returns the service name, or the container name if the service is scaled, since its name resolves to any replica. */
function chooseNetworkHostName({ container, origin }: ContainerDetails, { containers }: ConnectionStringInput): string {
  if (origin.dnsName !== undefined) return origin.dnsName;
  // `assignReplicaNames` sets `replica` only on the containers of a scaled service.
  const isScaled =
    origin.replicaNumber !== undefined &&
    assignReplicaNames(containers).some(
      (other) => other.container.id === container.id && other.container.replica !== undefined,
    );
  return isScaled || container.service === null ? withoutHostSuffix(container.name) : container.service;
}

/** Returns the HAProxy addresses that route to these members' leader, as seen from this machine and inside the network. */
export function findWriteProxyAddresses(members: readonly MemberAccess[], memberConnections: ConnectionStringInput) {
  const servers = members.map(({ member }) => member);
  const isMember = ([name, address]: readonly [string, string]): boolean =>
    findMemberByAddress(servers, address) !== null || servers.some((member) => member.name === name);

  const listeners: { proxy: MemberAccess; port: number }[] = [];
  for (const proxy of connectionsOfSystem('haproxy', memberConnections)) {
    const routes = Object.values((proxy.configured ?? {}) as Readonly<Record<string, ProxyRoute>>);
    const writeRoute = routes.find((route) => route.role === 'writes' && Object.entries(route.servers).some(isMember));
    if (writeRoute?.port != null) listeners.push({ proxy, port: writeRoute.port });
  }

  return {
    here: listeners.flatMap(({ proxy, port }) =>
      listLocalMemberAddresses([proxy], () => endpointForPort(proxy, port, memberConnections)),
    ),
    // With no endpoint selected, the listener's port is used instead of the proxy's monitored port.
    inside: listeners.flatMap(({ proxy, port }) =>
      listNetworkMemberAddresses([proxy], memberConnections, port, () => null),
    ),
  };
}

/** Returns the endpoint of another port, by the same route as the member's monitored port; null if it is not published. */
function endpointForPort(
  member: MemberAccess,
  port: number,
  memberConnections: ConnectionStringInput,
): Endpoint | null {
  const { endpoint } = member;
  if (endpoint?.via !== 'published') return endpoint && { ...endpoint, port };
  const container = containerOfMember(member, memberConnections);
  const published = container?.ports.find((binding) => binding.port === port)?.hostPort;
  if (published == null || member.unusablePorts?.includes(published)) return null;
  return { ...endpoint, port: published };
}

type SingleAddressChoice = {
  /** The environment variable that will hold the address. It is named in the notes. */
  readonly variable: string;
  readonly members: readonly MemberAccess[];
  /** The local addresses of the members, and those of the proxies that lead to their leader. */
  readonly addresses: readonly MemberAddress[];
  readonly proxies: readonly MemberAddress[];
  readonly leader: string | null;
};

/** Chooses the address for a client that takes only one: a proxy, the only server, or else the current leader. */
export function chooseSingleAddress({ variable, members, addresses, proxies, leader }: SingleAddressChoice): {
  readonly address: MemberAddress | null;
  readonly notes: readonly string[];
} {
  const [proxy] = proxies;
  if (proxy !== undefined) return { address: proxy, notes: [] };

  const name = members.length === 1 ? members[0]?.member.name : leader;
  if (name == null)
    return { address: null, notes: [`${variable} is not set: there is no single leader; see paws-top status`] };

  const address = addresses.find((candidate) => candidate.name === name);
  if (address === undefined) {
    const fix = 'start it, and publish or forward its port';
    return { address: null, notes: [`${variable} is not set: ${name} has no address on this machine; ${fix}`] };
  }

  const note = `${variable} leads to the current leader, ${name}, and does not follow a failover`;
  return { address, notes: members.length === 1 ? [] : [note] };
}
