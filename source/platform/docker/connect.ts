/** Connects to one or several Docker or Podman engines, and wraps them in what they need: several hosts, Swarm, faults. */
import { existsSync } from 'node:fs';
import { debug } from '../../base/debug.ts';
import { StackError } from '../../base/errors.ts';
import { recordRoundTrip } from '../../base/timeout-multiplier.ts';
import {
  createEngineSearchContext,
  type EngineAddressCandidate,
  engineAddressCandidates,
  splitEngineAddresses,
} from '../address.ts';
import type { PlatformFaults } from '../faults/injector.ts';
import { containerEngineOffer } from '../faults/kinds.ts';
import type { ContainerPlatform, Platform } from '../platform.ts';
import { closeTunnels } from '../tunnel.ts';
import { createDockerClient, dockerCliEnvironment } from './client.ts';
import { createDockerEngine, type DockerEngine, formatEngineVersion } from './docker.ts';
import { detectEngineMachine, type EngineInfoResponse } from './machine.ts';
import { getBytes, getJson } from './request.ts';

type Options = { readonly host: string | null; readonly env: Readonly<Record<string, string | undefined>> };

/** Timeout for one candidate address before the next is tried. */
const pingTimeoutMs = 3000;
/** Podman's version call queries the package manager and has been seen to take 10 s, while its ping takes 2 ms. */
const versionTimeoutMs = 20_000;

/**
 * Connects to the first of the `engineAddressCandidates` that responds, or to each of several hosts.
 * @throws StackError `no-engine` listing the addresses tried, `not-permitted` with a fix, or `usage` for a bad address
 */
export async function connectEngines({ host, env }: Options): Promise<ContainerPlatform> {
  // The callback below runs again whenever a host reconnects, so this map stays current after the function returns.
  const swarmNodes = new Map<string, DockerEngine>();
  const engine = await connectOneOrSeveralHosts({ host, env }, async (givenAddress) => {
    const candidates = engineAddressCandidates(givenAddress, createEngineSearchContext(env));
    const hostEngine = await connectToFirstEngine(candidates, env);
    if (hostEngine.node !== undefined) swarmNodes.set(hostEngine.address, hostEngine);
    return hostEngine;
  });
  if (swarmNodes.size === 0) return withEngineFaults(engine, env);

  const { createSwarmEngine } = await import('./swarm/swarm.ts');
  const swarm = createSwarmEngine(engine, () => [...swarmNodes.values()]);
  return withEngineFaults(swarm, env);
}

/**
 * Adds fault injection. Pass the engine with its multi-host and Swarm wrappers already applied, so that a fault reaches
 * the right host and obeys Swarm's restrictions.
 */
export function withEngineFaults<Engine extends Platform>(engine: Engine, env: Options['env']): Engine {
  const faults: PlatformFaults = {
    offer: () => containerEngineOffer,
    open: async () => (await import('./faults/injector.ts')).createEngineFaultInjector(engine, env),
  };
  const withFaults: Engine = {
    ...engine,
    faults,
    close() {
      closeTunnels(withFaults); // those that callers have opened through this object
      engine.close();
    },
  };
  return withFaults;
}

async function connectOneOrSeveralHosts(
  { host, env }: Options,
  open: (givenAddress: string | null) => Promise<DockerEngine>,
): Promise<DockerEngine> {
  const givenAddresses = splitEngineAddresses(host ?? '');
  if (givenAddresses.length === 1) return open(host);
  const addresses = givenAddresses.flatMap((givenAddress) =>
    engineAddressCandidates(givenAddress, createEngineSearchContext(env)).map(({ address }) => address),
  );
  const { connectMultiHostEngine } = await import('../hosts/multi-host-engine.ts');
  return connectMultiHostEngine(addresses, open);
}

/** Connects to the first candidate that responds; throws like `connectPlatform`. */
export async function connectToFirstEngine(
  candidates: readonly EngineAddressCandidate[],
  env: Options['env'] = {},
): Promise<DockerEngine> {
  const tried: FailedConnection[] = [];
  for (const candidate of candidates) {
    try {
      const connecting = connect(candidate, env);
      debug?.track(
        'platform',
        `connect to ${candidate.address} (source: ${candidate.source})`,
        connecting,
        describeEngine,
      );
      return await connecting;
    } catch (error) {
      tried.push({ candidate, error: error as StackError });
    }
  }
  throw toConnectError(tried);
}

function describeEngine({ local, rootless, machine }: DockerEngine): string {
  const location = local ? 'this machine' : `another machine, ${machine.name}`;
  return rootless ? `a rootless engine on ${location}` : `an engine on ${location}`;
}

type FailedConnection = { readonly candidate: EngineAddressCandidate; readonly error: StackError };

async function connect(candidate: EngineAddressCandidate, env: Options['env']): Promise<DockerEngine> {
  const { address } = candidate;
  if (address.startsWith('unix://') && !existsSync(address.slice('unix://'.length))) {
    throw new StackError('no-engine', 'socket not found');
  }

  const tunnel = address.startsWith('ssh://')
    ? (await import('../ssh/connection.ts')).getSshConnection(address, env)
    : null;
  const ssh = tunnel && { connection: tunnel, remoteHost: (await tunnel.open()).remoteHost };
  const docker = createDockerClient(candidate, tunnel);

  const requestedAt = performance.now();
  const ping = getBytes(docker, { operation: 'ping', path: '/_ping', timeoutMs: pingTimeoutMs }, 1024);
  // Only an engine that has answered the ping gets the long timeout for the next requests.
  const timeoutMs = await ping.then(
    () => versionTimeoutMs,
    (error: StackError) => {
      if (error.kind === 'rejected') return pingTimeoutMs; // a socket proxy may allow only some API paths
      if (ssh === null || error.kind !== 'closed') throw error;
      const message =
        'the ssh login succeeded, but either no engine is running on that host or its sshd forbids forwarding';
      throw new StackError('no-engine.ssh-no-engine', message);
    },
  );

  // The ping took two round trips: one to connect and one for the request.
  const roundTripMs = (performance.now() - requestedAt) / 2;
  const [versionResponse, info] = await Promise.all([
    getJson(docker, { operation: 'version', path: '/version', timeoutMs }),
    getJson(docker, { operation: 'info', path: '/info', timeoutMs }) as Promise<EngineInfoResponse>,
  ]);
  const version = formatEngineVersion(versionResponse);
  const { NodeID, ControlAvailable } = info.Swarm ?? {};
  const location = await detectEngineMachine(docker, address, info, ssh);
  if (!location.local) recordRoundTrip(address, roundTripMs);

  return createDockerEngine(docker, {
    address,
    ...location,
    ...(NodeID ? { node: { id: NodeID, isManager: ControlAvailable === true, docker } } : {}),
    // Podman 4.3 reports this only in its own `Rootless` field.
    rootless: info.Rootless ?? info.SecurityOptions?.some((option) => option.includes('rootless')) ?? false,
    version: async () => version,
    clientEnvironment: () => dockerCliEnvironment(candidate, tunnel),
  });
}

function toConnectError(tried: readonly FailedConnection[]): StackError {
  const denied = tried.find(({ error }) => error.kind === 'not-permitted');
  if (denied !== undefined) return toPermissionError(denied);

  const [first] = tried;
  if (first?.candidate.address.startsWith('ssh://')) {
    const code = first.error.kind === 'no-engine' ? first.error.code : 'no-engine';
    return new StackError(code, `${first.candidate.address}: ${summarizeFailure(first.error)}`);
  }

  const attempts = tried.map(({ candidate, error }) => {
    const source = candidate.source === 'default' ? '' : ` from ${candidate.source}`;
    return `${candidate.address}${source} (${summarizeFailure(error)})`;
  });
  const advice = `start ${tried.length === 1 ? 'the engine' : 'Docker or Podman'}, or select another engine with --host`;
  const message = `cannot connect to a container engine at ${attempts.join(', ')}; ${advice}`;
  return new StackError('no-engine', message, { cause: first?.error });
}

function toPermissionError({ candidate: { address }, error }: FailedConnection): StackError {
  const advice = address.includes('podman')
    ? 'run as root, or start a rootless Podman with "systemctl --user start podman.socket"'
    : 'add yourself to the docker group with "sudo usermod -aG docker $USER", then log in again';
  return new StackError('not-permitted.socket', `permission denied on ${address}; ${advice}`, { cause: error });
}

/** Returns a short reason for the list of addresses tried. */
function summarizeFailure(error: StackError): string {
  const code = (error.cause as { code?: string } | undefined)?.code;
  if (code === 'ECONNREFUSED') return 'connection refused';
  if (code === 'ENOTFOUND' || code === 'EAI_AGAIN') return 'unknown host';
  if (error.kind === 'timeout') return 'no answer';
  return error.kind === 'no-engine' ? (code ?? error.message) : error.message;
}
