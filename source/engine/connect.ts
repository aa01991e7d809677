import { existsSync } from 'node:fs';
import { StackError } from '../base/errors.ts';
import { recordRoundTrip } from '../base/timeout-multiplier.ts';
import { type EngineCandidate, engineCandidates, membersFilePathOf, splitHosts } from './address.ts';
import { clientEnvironment, createDockerClient } from './client.ts';
import { dockerEngine, toVersion } from './docker.ts';
import { type EngineInfoResponse, locateEngine } from './machine.ts';
import { getBytes, getJson } from './request.ts';
import { engineSearchContext } from './search-context.ts';
import type { Engine } from './types.ts';

type Options = { readonly host: string | null; readonly env: Readonly<Record<string, string | undefined>> };

/** Timeout for one candidate address before the next is tried. */
const pingTimeoutMs = 3000;
/** Podman's version call queries the package manager and has been seen to take 10 s, while its ping takes 2 ms. */
const versionTimeoutMs = 20_000;

/**
 * Connects to the first engine that responds: --host, DOCKER_HOST, the current Docker context, then the default sockets
 * of Docker and Podman. @throws StackError `no-engine` listing the addresses tried, `not-permitted` explaining how to
 * get access to the socket, or `usage` for an invalid address
 */
export async function connectEngine({ host, env }: Options): Promise<Engine> {
  const path = membersFilePathOf(host);
  if (path !== null) return (await import('./listed.ts')).openMembersFileEngine(path, env);
  const nodes = new Map<string, Engine>();
  const engine = await connectAll({ host, env }, async (named) => {
    const one = await connectFirst(engineCandidates(named, engineSearchContext(env)), env);
    if (one.node !== undefined) nodes.set(one.address, one);
    return one;
  });
  return nodes.size === 0 ? engine : (await import('./swarm/swarm.ts')).swarmEngine(engine, () => [...nodes.values()]);
}

async function connectAll({ host, env }: Options, one: (named: string | null) => Promise<Engine>): Promise<Engine> {
  const several = splitHosts(host ?? '');
  if (several.length === 1) return one(host);
  const addresses = several.flatMap((named) =>
    engineCandidates(named, engineSearchContext(env)).map(({ address }) => address),
  );
  return (await import('./hosts/joined.ts')).joinEngines(addresses, one);
}

/** Connects to the first candidate that responds; throws like `connectEngine`. */
export async function connectFirst(
  engineAddresses: readonly EngineCandidate[],
  env: Options['env'] = {},
): Promise<Engine> {
  const tried: FailedConnection[] = [];
  for (const candidate of engineAddresses) {
    try {
      return await connect(candidate, env);
    } catch (error) {
      tried.push({ candidate, error: error as StackError });
    }
  }
  throw toConnectError(tried);
}

type FailedConnection = { readonly candidate: EngineCandidate; readonly error: StackError };

async function connect(candidate: EngineCandidate, env: Options['env']): Promise<Engine> {
  const { address } = candidate;
  if (address.startsWith('unix://') && !existsSync(address.slice('unix://'.length))) {
    throw new StackError('no-engine', 'no such socket');
  }
  const line = address.startsWith('ssh://')
    ? (await import('./ssh/connection.ts')).getSshConnection(address, env)
    : null;
  const ssh = line && { line, far: (await line.open()).far };
  const docker = createDockerClient(candidate, line);
  const requestedAt = performance.now();
  const deadlineMs = await getBytes(docker, { what: 'ping', path: '/_ping', deadlineMs: pingTimeoutMs }, 1024).then(
    () => versionTimeoutMs,
    (error: StackError) => {
      if (error.kind === 'rejected') return pingTimeoutMs; // a socket proxy may allow only some API paths
      if (ssh === null || error.kind !== 'closed') throw error;
      throw new StackError('no-engine', 'ssh gets there, but no engine runs, or its sshd allows no forwarding');
    },
  );
  // The ping took two round trips: one to connect and one for the request.
  const roundTripMs = (performance.now() - requestedAt) / 2;
  const [versionResponse, info] = await Promise.all([
    getJson(docker, { what: 'version', path: '/version', deadlineMs }),
    getJson(docker, { what: 'info', path: '/info', deadlineMs }) as Promise<
      EngineInfoResponse & {
        SecurityOptions?: string[] | null;
        Rootless?: boolean;
        Swarm?: { NodeID?: string; ControlAvailable?: boolean };
      }
    >,
  ]);
  const version = toVersion(versionResponse);
  const location = await locateEngine(docker, address, info, ssh);
  if (!location.local) recordRoundTrip(address, roundTripMs);
  return dockerEngine(docker, {
    address,
    ...location,
    ...(info.Swarm?.NodeID
      ? { node: { id: info.Swarm.NodeID, manages: info.Swarm.ControlAvailable === true, docker } }
      : {}),
    // Podman 4.3 reports this only in its own `Rootless` field.
    rootless: info.Rootless ?? info.SecurityOptions?.some((option) => option.includes('rootless')) ?? false,
    version: async () => version,
    clientEnvironment: () => clientEnvironment(candidate, line),
  });
}

function toConnectError(tried: readonly FailedConnection[]): StackError {
  const denied = tried.find(({ error }) => error.kind === 'not-permitted');
  if (denied !== undefined) return notPermitted(denied);
  const [first] = tried;
  if (first?.candidate.address.startsWith('ssh://')) {
    return new StackError('no-engine', `${first.candidate.address}: ${reasonOf(first.error)}`);
  }
  const engineAddresses = tried.map(({ candidate, error }) => {
    const source = candidate.source === 'usual place' ? '' : ` from ${candidate.source}`;
    return `${candidate.address}${source} (${reasonOf(error)})`;
  });
  const advice =
    tried.length === 1 ? 'start it, or name another with --host' : 'start Docker or Podman, or name one with --host';
  return new StackError('no-engine', `no container engine answers at ${engineAddresses.join(', ')}: ${advice}`, {
    cause: tried[0]?.error,
  });
}

function notPermitted({ candidate: { address }, error }: FailedConnection): StackError {
  const advice = address.includes('podman')
    ? 'run as root, or start your own with "systemctl --user start podman.socket"'
    : 'add yourself to its group with "sudo usermod -aG docker $USER", then log in again';
  return new StackError('not-permitted', `${address} is there but closed to you: ${advice}`, { cause: error });
}

/** Returns a short reason for the list of addresses tried. */
function reasonOf(error: StackError): string {
  const code = (error.cause as { code?: string } | undefined)?.code;
  if (code === 'ECONNREFUSED') return 'nobody listens';
  if (code === 'ENOTFOUND' || code === 'EAI_AGAIN') return 'unknown host';
  if (error.kind === 'timeout') return 'no answer';
  return error.kind === 'no-engine' ? (code ?? error.message) : error.message;
}
