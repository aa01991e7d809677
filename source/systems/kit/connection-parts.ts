import { byName, isTunnel, type System } from '../../base/topology.ts';
import type { Access, ContainerDetails, Credentials, Endpoint } from '../../engine/types.ts';
import type { Report } from '../../stack/report.ts';
import { nobody } from '../find/finding.ts';
import type { Connection } from './console-types.ts';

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

/**
 * A string in both its forms, made by one function of what stands in for each password. `encode`: as the string's own
 * syntax has it.
 */
export function connection(
  title: string,
  make: (password: (value: string | null, encode?: (text: string) => string) => string) => string,
  note: string | null = null,
): Connection {
  return {
    title,
    shown: make((value) => (value === null ? '' : hidden)),
    secret: make((value, encode = encodeURIComponent) => (value === null ? '' : encode(value))),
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
    const host = details?.container.service;
    return details === undefined || host == null
      ? []
      : [{ name: member.member.name, host, port: portInside(endpoint(member), details, usual) }];
  });
