import { fallbackOnStackError } from '../../base/errors.ts';
import { openInnerEndpoint } from '../../platform/inner-endpoints.ts';
import type { Endpoint, Platform } from '../../platform/platform.ts';
import type { NetworkedContainer } from './aliases.ts';
import type { UnixSocket } from './discovery-types.ts';
import { isRecentlyStarted } from './start-cache.ts';

/** A server gets this long after its start to open its port, before the port counts as closed. */
const startupMs = 5_000;

/** /var/run is a link to /run, so both spell the same place. */
const normalizeRunPath = (path: string): string => path.replace(/^\/var(?=\/run\b)/, '');

/**
 * Finds the route to a server that clients reach without a network: through a Unix socket on a shared volume, or
 * through a shared loopback interface. Returns undefined for a server that is reached normally, and null if there is no
 * route.
 */
export async function findInnerEndpoint(
  platform: Platform,
  { details, shared }: NetworkedContainer,
  port: number,
  socket: UnixSocket | undefined,
): Promise<Endpoint | null | undefined> {
  const { container, mounts = [], networks, pid } = details;
  if (socket === undefined || container.state !== 'running') return undefined;

  // Use the socket only if it is on a volume. Otherwise no other container can use it, and paws-top should be refused
  // just as those clients are.
  const isSocketShared = mounts.some(
    ({ destination, type }) =>
      type !== 'tmpfs' && normalizeRunPath(socket.path ?? '').startsWith(`${normalizeRunPath(destination)}/`),
  );
  const path = isSocketShared ? socket.path : null;
  if (path !== null && socket.isOnlyListener) return openInnerEndpoint(platform, details, path);

  // The settings allow TCP. An inner route is then used only if the port turns out to be closed to the network.
  const isLoopbackShared = shared && !networks.some(({ name }) => name === 'host');
  if ((path === null && !isLoopbackShared) || pid === null || isRecentlyStarted(container, startupMs)) return undefined;

  const ports = await platform.listeningPorts?.({ id: container.id, pid }).catch(fallbackOnStackError(undefined));
  if (ports === undefined || ports.includes(port)) return undefined;
  return (await openInnerEndpoint(platform, details, path ?? port)) ?? undefined;
}
