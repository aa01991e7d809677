/** The ways in which a user may refer to a container: by name, by id, or by the address of a published port. */
import type { Container } from '../base/topology.ts';
import type { ContainerDetails } from './container.ts';

/** Accepts `name`, `/name` (as the engine's API and Testcontainers write it), or an ID prefix of at least 12 characters. */
export const hasNameOrId = ({ name, id }: Pick<Container, 'name' | 'id'>, reference: string): boolean =>
  reference === name || reference === `/${name}` || (reference.length >= 12 && id.startsWith(reference));

export function parseHostAndPort(reference: string): { readonly host: string; readonly port: number } | null {
  const [, host, port] = /^\[?(.+?)\]?:(\d+)$/.exec(reference) ?? [];
  return host === undefined ? null : { host: host.toLowerCase(), port: Number(port) };
}

const loopbackHosts = ['localhost', '127.0.0.1', '::1'];
const wildcardHosts = ['0.0.0.0', '::'];

/** `engineHost` is the name of a remote engine's machine, or null. The same port on another machine is no match. */
export function isPublishedAt(details: ContainerDetails, reference: string, engineHost: string | null): boolean {
  const address = parseHostAndPort(reference);
  // A stopped container still lists its port, which another program may have taken.
  if (address === null || details.container.startedAt === null) return false;

  /** Lists the host names under which the user can reach a port that is bound to this address. */
  function listHosts(boundTo: string): readonly string[] {
    if (wildcardHosts.includes(boundTo))
      return engineHost === null ? [...loopbackHosts, ...wildcardHosts] : [engineHost];
    if (loopbackHosts.includes(boundTo)) return engineHost === null ? ['localhost', boundTo] : [];
    return [boundTo];
  }

  return details.ports.some(
    ({ hostIp, hostPort }) => hostPort === address.port && listHosts(hostIp ?? '0.0.0.0').includes(address.host),
  );
}
