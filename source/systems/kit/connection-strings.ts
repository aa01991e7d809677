import { compareByName, isTunnel, type SystemName, withoutHostSuffix } from '../../base/topology.ts';
import type { Credentials, MemberAccess } from '../../model/access.ts';
import type { Report } from '../../model/report.ts';
import type { ContainerDetails } from '../../platform/container.ts';
import type { Endpoint } from '../../platform/platform.ts';
import { assignReplicaNames } from '../../platform/replicas.ts';
import { noCredentials } from '../find/discovery-types.ts';
import type { ClientName, ConnectionString } from './console-types.ts';

export type ConnectionStringInput = {
  readonly access: readonly MemberAccess[];
  /** All containers. In the included stack, the application's database user is read from their environment. */
  readonly containers: readonly ContainerDetails[];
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
};

/** A proxy's route to some servers, as in its `MemberAccess.configured`. */
export type ProxyRoute = {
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

/** Formats a password as a JavaScript or Python string literal; '' if there is no password. */
export const passwordLiteral = (password: PasswordFormatter, value: string | null): string =>
  password(value, toStringLiteral).replace(/^…$/, '"…"');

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
    withPassword: make((value, encode = percentEncode) => (value === null ? '' : encode(value))),
    note,
  };
}

/** Quotes text as a JSON string, which is also a valid JavaScript literal and, for passwords, a valid Python literal. */
export const toStringLiteral = (text: string): string => JSON.stringify(text);

/** Returns the container port behind an endpoint. For a tunnel it is unknown, so the default port is used. */
export function containerPortOf(route: Endpoint | null, { ports }: ContainerDetails, defaultPort: number): number {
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
export const localAddressesOf = (members: readonly MemberAccess[], endpoint = endpointOf): readonly MemberAddress[] =>
  members.flatMap((member) => {
    const route = endpoint(member);
    if (route === null || isTunnel(route.via)) return [];
    return [{ name: member.member.name, host: route.host, port: route.port }];
  });

/** Lists the addresses on the stack's own network, for the members that have a service name. */
export const networkAddressesOf = (
  members: readonly MemberAccess[],
  connections: ConnectionStringInput,
  defaultPort: number,
  endpoint = endpointOf,
): readonly MemberAddress[] =>
  members.flatMap((member) => {
    const details = containerOfMember(member, connections);
    if (details === undefined || details.container.service === null) return [];
    const host = hostInside(details, connections);
    return [{ name: member.member.name, host, port: containerPortOf(endpoint(member), details, defaultPort) }];
  });

/** Returns the service name, or the container name if the service is scaled, since its name resolves to any replica. */
function hostInside({ container, origin }: ContainerDetails, { containers }: ConnectionStringInput): string {
  if (origin.dnsName !== undefined) return origin.dnsName;
  const isScaled =
    origin.replicaNumber !== undefined &&
    assignReplicaNames(containers).some(
      (other) => other.container.id === container.id && other.container.replica !== undefined,
    );
  return isScaled || container.service === null ? withoutHostSuffix(container.name) : container.service;
}
