import { byName, isTunnel, type System, withoutHost } from '../../base/topology.ts';
import { withReplicaNames } from '../../engine/replicas.ts';
import type { Access, ContainerDetails, Credentials, Endpoint } from '../../engine/types.ts';
import type { Report } from '../../stack/report.ts';
import { nobody } from '../find/finding.ts';
import type { ClientName, Connection } from './console-types.ts';

export type Ways = {
  readonly access: readonly Access[];
  /** All containers; those of our own stack tell of the application's user. */
  readonly containers: readonly ContainerDetails[];
};

/** What applications connect with so that they follow a leader which moves. Pure. */
export type Strings = (
  ways: Ways,
  report: Report | null,
) => {
  /** From this machine. */
  readonly here: readonly Connection[];
  /** From containers on the stack's network, by service names. */
  readonly inside: readonly Connection[];
};

/** A member as a client reaches it. */
export type Place = { readonly name: string; readonly host: string; readonly port: number };

export const hostPort = ({ host, port }: Pick<Place, 'host' | 'port'>): string =>
  `${host.includes(':') ? `[${host}]` : host}:${port}`;

/** What stands for a password that is not shown. */
const hidden = '…';

/** Writes a password, or the placeholder for it; '' where there is none. */
export type Password = (value: string | null, encode?: (text: string) => string) => string;

/** For a part of a URL. Also encodes what `encodeURIComponent` leaves, so that the URL can be pasted between single quotes. */
export const percentEncoded = (text: string): string =>
  encodeURIComponent(text).replace(/[!'()*]/g, (char) => `%${char.charCodeAt(0).toString(16).toUpperCase()}`);

/** A password as a string literal of JavaScript or Python; '' where there is none. */
export const passwordLiteral = (password: Password, value: string | null): string =>
  password(value, quoted).replace(/^…$/, '"…"');

/**
 * A string in both its forms, made by one function of what stands in for each password. `encode`: as the string's own
 * syntax has it.
 */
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

/** JSON's strings are those of JavaScript and, for what passwords are made of, of Python. */
export const quoted = (text: string): string => JSON.stringify(text);

/** The port inside the container of what is reached by an endpoint: of a tunnel it is not known, and the usual one is taken. */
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

/** Those that a client on this machine reaches by itself; a tunnel lasts only as long as this program. */
export const reachable = (members: readonly Access[], endpoint = endpointOf): readonly Place[] =>
  members.flatMap((member) => {
    const way = endpoint(member);
    return way === null || isTunnel(way.via) ? [] : [{ name: member.member.name, host: way.host, port: way.port }];
  });

/** Those that have a service's name in their network, and the port there. */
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
