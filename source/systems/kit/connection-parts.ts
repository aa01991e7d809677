import { byName, isTunnel, type System, withoutHost } from '../../base/topology.ts';
import { withReplicaNames } from '../../engine/replicas.ts';
import type { Access, ContainerDetails, Credentials, Endpoint } from '../../engine/types.ts';
import type { Report } from '../../stack/report.ts';
import { nobody } from '../find/finding.ts';
import type { ClientName, Connection } from './console-types.ts';

export type Ways = {
  readonly access: readonly Access[];
  /** All containers. Those of the shipped stack provide the application's database user. */
  readonly containers: readonly ContainerDetails[];
};

/** Builds connection strings with which applications follow the leader after a failover. Pure. */
export type Strings = (
  ways: Ways,
  report: Report | null,
) => {
  /** For clients on this machine. */
  readonly here: readonly Connection[];
  /** For containers on the stack's network, using service names. */
  readonly inside: readonly Connection[];
};

/** The address at which a client reaches a member. */
export type Place = { readonly name: string; readonly host: string; readonly port: number };

export const hostPort = ({ host, port }: Pick<Place, 'host' | 'port'>): string =>
  `${host.includes(':') ? `[${host}]` : host}:${port}`;

/** The placeholder for a redacted password. */
const hidden = '…';

/** Formats a password or its placeholder; '' if there is no password. */
export type Password = (value: string | null, encode?: (text: string) => string) => string;

/** Encodes a URL component, including the characters `encodeURIComponent` skips, so it is safe in single quotes. */
export const percentEncoded = (text: string): string =>
  encodeURIComponent(text).replace(/[!'()*]/g, (char) => `%${char.charCodeAt(0).toString(16).toUpperCase()}`);

/** Formats a password as a JavaScript or Python string literal; '' if there is no password. */
export const passwordLiteral = (password: Password, value: string | null): string =>
  password(value, quoted).replace(/^…$/, '"…"');

/** Builds a connection string in redacted and full form. `make` is given a formatter to apply to each password. */
export function connection(
  title: string,
  clients: readonly ClientName[],
  make: (password: Password) => string,
  note: string | null = null,
): Connection {
  return {
    title,
    clients,
    shown: make((value) => (value === null ? '' : hidden)),
    secret: make((value, encode = percentEncoded) => (value === null ? '' : encode(value))),
    note,
  };
}

/** A JSON string is a valid JavaScript literal and, for the characters used in passwords, a valid Python literal. */
export const quoted = (text: string): string => JSON.stringify(text);

/** Returns the container port behind an endpoint. For a tunnel it is unknown, so the default port is used. */
export function portInside(way: Endpoint | null, { ports }: ContainerDetails, usual: number): number {
  const endpoint = way?.there ?? way;
  if (endpoint === null || endpoint.via === 'exec') return usual;
  if (endpoint.via === 'address') return endpoint.port;
  return ports.find((binding) => binding.hostPort === endpoint.port)?.port ?? usual;
}

export const waysTo = (system: System, { access }: Ways): readonly Access[] =>
  access.filter(({ member }) => member.system === system).toSorted((a, b) => byName(a.member, b.member));

export const detailsOf = ({ member }: Access, { containers }: Ways): ContainerDetails | undefined =>
  containers.find(({ container }) => container.name === member.container);

const endpointOf = ({ endpoint }: Access): Endpoint | null => endpoint;

export const credentialsOf = (members: readonly Access[]): Credentials =>
  members.find(({ credentials }) => credentials.password !== null)?.credentials ?? nobody;

/** Lists the addresses that a local client can reach directly. Tunnels are excluded because they end with this process. */
export const reachable = (members: readonly Access[], endpoint = endpointOf): readonly Place[] =>
  members.flatMap((member) => {
    const way = endpoint(member);
    return way === null || isTunnel(way.via) ? [] : [{ name: member.member.name, host: way.host, port: way.port }];
  });

/** Lists the addresses on the stack's own network, for the members that have a service name. */
export const insideOf = (
  members: readonly Access[],
  ways: Ways,
  usual: number,
  endpoint = endpointOf,
): readonly Place[] =>
  members.flatMap((member) => {
    const details = detailsOf(member, ways);
    if (details === undefined || details.container.service === null) return [];
    const host = hostInside(details, ways);
    return [{ name: member.member.name, host, port: portInside(endpoint(member), details, usual) }];
  });

/** The name of a scaled service resolves to any of its replicas; Compose also registers each container's own name. */
function hostInside({ container, labels }: ContainerDetails, { containers }: Ways): string {
  const isScaled =
    labels['com.docker.compose.container-number'] !== undefined &&
    withReplicaNames(containers).some(
      (other) => other.container.id === container.id && other.container.replica !== undefined,
    );
  return isScaled || container.service === null ? withoutHost(container.name) : container.service;
}
