import { setTimeout as sleep } from 'node:timers/promises';
import { StackError } from '../../base/errors.ts';
import { timeoutMultiplier } from '../../base/timeout-multiplier.ts';
import { withHostSuffix } from '../../base/topology.ts';
import { joinEngineAddresses, parseEngineHostname } from '../address.ts';
import type { ContainerDetails, ListedContainer } from '../container.ts';
import { remoteSampleIntervalMs } from '../docker/usage.ts';
import { resolveContainerEndpoint } from '../endpoints.ts';
import { listAllContainersOn, listInspected } from '../listing.ts';
import type { ContainerControl, ContainerPlatform, UsageSampler } from '../platform.ts';
import { closeTunnels } from '../tunnel.ts';
import { allHostsLostError, fetchPastHostEvents, mergeHostEvents } from './events.ts';
import { createEngineHost, type EngineHost, ignoreStackError } from './host.ts';

/** How long to wait for the other hosts after the first has connected. Slower hosts join when they respond. */
const stragglerMs = 3_000;

/**
 * Combines several engines into one. Containers are named `NAME@HOST`, and each call is routed to the owning engine.
 * @throws StackError `no-engine` if no engine responds
 */
export async function connectMultiHostEngine(
  addresses: readonly string[],
  connect: (address: string) => Promise<ContainerPlatform>,
): Promise<ContainerPlatform> {
  const isUnused = (name: string): boolean => hosts.every(({ cache }) => cache.name !== name);
  const hosts: readonly EngineHost[] = addresses.map((address, index) => {
    function uniqueName(machineName: string): string {
      const withoutDomain = machineName.replace(/^([^\d.][^.]*)\..*/, '$1'); // leaves an IP address whole
      const candidates = [withoutDomain, parseEngineHostname(address) ?? machineName];
      return candidates.find(isUnused) ?? `${machineName}-${index + 1}`;
    }
    return createEngineHost(address, () => connect(address), uniqueName);
  });

  const connections = hosts.map((host) => host.platform());
  const allSettled = Promise.all(connections.map((connection) => connection.catch(ignoreStackError)));
  const stragglerDeadline = Promise.any(connections).then(
    () => sleep(stragglerMs * timeoutMultiplier(), undefined, { ref: false }),
    () => {}, // reported below
  );
  await Promise.race([allSettled, stragglerDeadline]);

  if (hosts.every((host) => host.lastEngine() === null)) throw allHostsLostError(hosts);
  return createMultiHostEngine(hosts);
}

function createMultiHostEngine(hosts: readonly EngineHost[]): ContainerPlatform {
  const hostOf = (id: string): EngineHost | undefined => hosts.find(({ cache }) => cache.containers.has(id));

  /** Runs a request on all hosts and returns the results of those that respond. */
  async function onAll<T>(request: (engine: ContainerPlatform, host: EngineHost) => Promise<T>): Promise<readonly T[]> {
    const answers = await Promise.all(hosts.map((host) => host.tryRequest((engine) => request(engine, host))));
    if (answers.every((answer) => answer === null)) throw allHostsLostError(hosts);
    return answers.filter((answer) => answer !== null);
  }

  /** Returns null only if the container is confirmed gone. On an unreachable host, it may still have a fault to undo. */
  async function inspect(id: string, timeoutMs?: number): Promise<ContainerDetails | null> {
    const host = hostOf(id);
    if (host === undefined) return inspectOnAnyHost(hosts, id);
    // This throws at once if the host is known to be down.
    await findReachableOwner(id);
    return inspectOn(host, id, timeoutMs);
  }

  /** Returns the engine that has the container, and waits for it to reconnect if it is down. */
  async function findOwner(id: string): Promise<ContainerPlatform> {
    let host = hostOf(id);
    if (host === undefined) {
      // Inspecting the container caches it under its full ID.
      const details = await inspect(id);
      host = hostOf(details?.container.id ?? '');
    }
    if (host !== undefined) return host.platform();
    throw new StackError('rejected.not-found', 'container not found on any host', { cause: { statusCode: 404 } });
  }

  /** Like `findOwner`, but fails immediately if the host is known to be down, so that discovery is not delayed. */
  async function findReachableOwner(id: string): Promise<ContainerPlatform> {
    const host = hostOf(id);
    // This sends nothing. `tryRequest` returns null for a host that is down, and reconnects in the background.
    const isDown = (await host?.tryRequest(async () => true)) === null;
    if (isDown) throw new StackError('no-engine.host-down', `host ${host?.status().name} did not answer`);
    return findOwner(id);
  }

  const name = hosts.map((host) => host.status().name).join(',');
  const platform: ContainerPlatform = {
    address: joinEngineAddresses(hosts.map(({ address }) => address)),
    local: false,
    machine: { name, addresses: [], controlPort: null, resolveEndpoint: async () => null },
    hosts: {
      statuses: () => hosts.map((host) => host.status()),
      of: (id) => hostOf(id)?.lastEngine() ?? null,
      all: () => Promise.all(hosts.map((host) => host.platform())),
      at: async (address) => (await hosts.find((host) => host.address === address)?.platform()) ?? null,
    },
    clientEnvironment: async () => {
      const message = 'this operation requires a single host; pass only one --host';
      throw new StackError('precondition.multiple-hosts', message);
    },
    version: async () => [...new Set(await onAll((engine) => engine.version()))].join(', '),
    // The times of each host's events are already converted to the local clock.
    skew: async () => ({ ms: 0, halfTripMs: 0 }),
    ping: async () => void (await onAll((engine) => engine.ping())),
    list: (scope) => listInspected(platform, scope),
    async listAll() {
      // A host that does not answer keeps its cached containers, so they stay in the list.
      await onAll(async (engine, host) => {
        const containers = await listAllContainersOn(engine);
        host.cache.containers.clear();
        for (const details of containers) cacheContainer(host, details);
      });
      // Deduplicate: the same engine may be configured under two addresses.
      return hosts.flatMap((host) =>
        [...host.cache.containers].filter(([id]) => hostOf(id) === host).map(([, details]) => details),
      );
    },
    inspect,
    events: (signal, opened) => mergeHostEvents(hosts, signal, opened),
    pastEvents: (since, until) => fetchPastHostEvents(hosts, since, until),
    endpoint: (details, port) => resolveContainerEndpoint(platform, details, port),
    exec: async (id, ...rest) => (await findReachableOwner(id)).exec(id, ...rest),
    processes: async (container) => (await findReachableOwner(container.id)).processes(container),
    listeningPorts: async (container) => (await findReachableOwner(container.id)).listeningPorts(container),
    peers: async (container) => (await findReachableOwner(container.id)).peers(container),
    readFile: async (id, path) => (await findReachableOwner(id)).readFile(id, path),
    listFolder: async (id, path) => (await findReachableOwner(id)).listFolder(id, path),
    listWrittenPaths: async (id) => (await (await findReachableOwner(id)).listWrittenPaths?.(id)) ?? [],
    logs: async (id, ...rest) => (await findOwner(id)).logs(id, ...rest),
    async storage(details) {
      const engine = await findReachableOwner(details.container.id);
      return (await engine.storage?.(details)) ?? null;
    },
    usage: () => createMultiHostSampler(hosts),
    control: createRoutedControl(findOwner),
    close() {
      closeTunnels(platform);
      for (const host of hosts) host.close();
    },
  };
  return platform;
}

async function inspectOn(host: EngineHost, id: string, timeoutMs?: number): Promise<ContainerDetails | null> {
  const engine = await host.platform();
  const details = await engine.inspect(id, timeoutMs);
  if (details === null) host.cache.containers.delete(id);
  return details && cacheContainer(host, details);
}

/** Returns null only if every host answers that it has no such container. */
async function inspectOnAnyHost(hosts: readonly EngineHost[], id: string): Promise<ContainerDetails | null> {
  // A host without the container rejects with null, so that `Promise.any` keeps waiting for the others.
  const attempts = hosts.map(async (host) => (await inspectOn(host, id)) ?? Promise.reject(null));
  try {
    return await Promise.any(attempts);
  } catch (error) {
    const failure: unknown = (error as AggregateError).errors.find((reason) => reason !== null);
    if (failure !== undefined) throw failure;
    return null;
  }
}

/** Adds the host to the container's name, and remembers that the container is on that host. */
function cacheContainer<Listed extends ListedContainer>(host: EngineHost, listed: Listed): Listed {
  const { container } = listed;
  const { name } = host.status();
  const details = { ...listed, container: { ...container, name: withHostSuffix(container.name, name), host: name } };
  host.cache.containers.set(container.id, details);
  return details;
}

function createMultiHostSampler(hosts: readonly EngineHost[]): UsageSampler {
  const samplers = new WeakMap<ContainerPlatform, UsageSampler>();
  return {
    intervalMs: remoteSampleIntervalMs,
    async sample(containers) {
      const samples = hosts.map((host) =>
        host.tryRequest((engine) => {
          const sampler = samplers.get(engine) ?? engine.usage();
          samplers.set(engine, sampler);
          return sampler.sample(containers.filter(({ id }) => host.cache.containers.has(id)));
        }),
      );
      const usagesByHost = await Promise.all(samples);
      return new Map(usagesByHost.flatMap((usages) => [...(usages ?? [])]));
    },
  };
}

function createRoutedControl(findOwner: (id: string) => Promise<ContainerPlatform>): ContainerControl {
  const controlOf = async (id: string) => (await findOwner(id)).control;
  return {
    kill: async (id, ...rest) => (await controlOf(id)).kill(id, ...rest),
    stop: async (id, ...rest) => (await controlOf(id)).stop(id, ...rest),
    start: async (id) => (await controlOf(id)).start(id),
    restart: async (id, ...rest) => (await controlOf(id)).restart(id, ...rest),
    pause: async (id) => (await controlOf(id)).pause(id),
    unpause: async (id) => (await controlOf(id)).unpause(id),
    networksOf: async (id) => (await controlOf(id)).networksOf(id),
    disconnect: async (id, ...rest) => (await controlOf(id)).disconnect(id, ...rest),
    connect: async (id, ...rest) => (await controlOf(id)).connect(id, ...rest),
    runSidecar: async (id, ...rest) => (await controlOf(id)).runSidecar(id, ...rest),
    emptyFolder: async (id, ...rest) => (await controlOf(id)).emptyFolder(id, ...rest),
    command: async (id, ...rest) => (await controlOf(id)).command(id, ...rest),
  };
}
