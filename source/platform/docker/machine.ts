/**
 * Finds out which machine an engine runs on: this one, a desktop engine's virtual machine, or a remote one. That decides
 * whether /proc shows its containers, how their ports are reached, and whether a fault needs `--yes-remote`.
 */
import { lookup } from 'node:dns/promises';
import { existsSync, readlinkSync } from 'node:fs';
import { homedir, hostname, networkInterfaces } from 'node:os';
import type Docker from 'dockerode';
import { fallbackOnStackError } from '../../base/errors.ts';
import { sanitizeLine } from '../../base/format.ts';
import { isContainerInterface, isWildcardAddress, parseEngineHostname, readTextOrNull } from '../address.ts';
import type { Endpoint, PlatformMachine } from '../platform.ts';
import { isNotFoundError } from '../platform.ts';
import type { SshConnection } from '../ssh/connection.ts';
import type { RemoteHostInfo } from '../ssh/remote-host.ts';
import { getJson } from './request.ts';

export type EngineInfoResponse = {
  readonly Name?: string;
  readonly OperatingSystem?: string;
  readonly DockerRootDir?: string;
  readonly SecurityOptions?: readonly string[] | null;
  readonly Rootless?: boolean;
  readonly Swarm?: { readonly NodeID?: string; readonly ControlAvailable?: boolean };
};

/**
 * `local` means that the containers' processes are visible on this machine. `machine.resolveEndpoint` translates an
 * address on the engine's machine into one that is reachable from here, or returns null if there is none.
 */
type EngineLocation = { readonly local: boolean; readonly machine: PlatformMachine };

export async function detectEngineMachine(...engine: Parameters<typeof locateEngine>): Promise<EngineLocation> {
  const [, , { DockerRootDir = '' }] = engine;
  const location = await locateEngine(...engine);
  // Assigned, because a copy would lose the getter of the addresses.
  if (DockerRootDir.startsWith('/var/snap/docker/')) Object.assign(location.machine, { isSnap: true });
  return location;
}

/** Determines whether the engine is local by querying it, since a local socket or loopback port may be forwarded. */
async function locateEngine(
  docker: Docker,
  address: string,
  info: EngineInfoResponse,
  ssh: { readonly connection: SshConnection; readonly remoteHost: RemoteHostInfo } | null,
): Promise<EngineLocation> {
  const host = parseEngineHostname(address);
  const name = sanitizeLine(info.Name ?? '').trim() || (host ?? address);
  if (ssh !== null) {
    const resolveEndpoint = async (remote: Endpoint): Promise<Endpoint> => {
      const port = await ssh.connection.forward(resolveWildcard(remote.host, '127.0.0.1'), remote.port);
      return { via: 'ssh', host: '127.0.0.1', port, remote };
    };
    const { addresses, port: controlPort } = ssh.remoteHost;
    return { local: false, machine: { name, addresses, controlPort, resolveEndpoint } };
  }

  const isSocket = host === null;
  const controlPort = isSocket ? null : Number(new URL(address).port || 443);
  if (!isSocket && !isLoopback(host)) {
    const records = await lookup(host, { all: true });
    const addresses = records.map((record) => record.address);
    const resolveEndpoint = createPublishedPortResolver(host);
    return { local: false, machine: { name, addresses: [host, ...addresses], controlPort, resolveEndpoint } };
  }

  // What remains is a local socket or a loopback port, which may still lead to a virtual or remote machine.
  const hasSameHostname = process.platform === 'linux' && info.Name === hostname();
  const isOwnSocket = hasSameHostname && defaultSocketPattern.test(address);
  if (isOwnSocket && seesAllProcesses()) return { local: true, machine: thisMachine() };

  const sharedNamespace = hasSameHostname ? await detectSharedNamespace(docker) : 'nothing';
  if (sharedNamespace === 'processes') return { local: true, machine: thisMachine() };

  const isDesktopVm = isBehindDesktopForwarding(address, info);
  const arePortsOnLoopback = isOwnSocket || sharedNamespace === 'network' || isDesktopVm;
  const resolveEndpoint = arePortsOnLoopback ? createPublishedPortResolver('127.0.0.1') : async () => null;
  // A loopback port may be a tunnel to the desktop engine of another computer.
  const isOnThisComputer = isOwnSocket || (isSocket && isDesktopVm && isDesktopProduct(address, info));
  return {
    local: false,
    machine: {
      name,
      addresses: [],
      controlPort,
      forwardsPorts: arePortsOnLoopback,
      isOnThisComputer,
      resolveEndpoint,
    },
  };
}

/** How long this machine's addresses are cached. They can change, but listing them is slow with many containers. */
const addressesMaxAgeMs = 1_000;

const listOwnAddresses = (): readonly string[] =>
  Object.entries(networkInterfaces())
    .filter(([name]) => !isContainerInterface(name))
    .flatMap(([, addresses = []]) => addresses.filter(({ internal }) => !internal).map(({ address }) => address));

export function thisMachine(): PlatformMachine {
  let listed: { readonly at: number; readonly addresses: readonly string[] } | null = null;
  return {
    name: hostname(),
    get addresses() {
      if (listed === null || performance.now() - listed.at > addressesMaxAgeMs)
        listed = { at: performance.now(), addresses: listOwnAddresses() };
      return listed.addresses;
    },
    controlPort: null,
    resolveEndpoint: async (endpoint) => ({ ...endpoint, host: resolveWildcard(endpoint.host, '127.0.0.1') }),
  };
}

/** Returns a resolver for the ports published on `host`. It returns null for a port bound to a remote loopback address. */
export function createPublishedPortResolver(host: string): PlatformMachine['resolveEndpoint'] {
  return async (endpoint) => {
    if (endpoint.via !== 'published') return null;
    if (isLoopback(endpoint.host) && !isLoopback(host)) return null;
    return { ...endpoint, host: resolveWildcard(endpoint.host, host) };
  };
}

const isLoopback = (host: string): boolean => host === 'localhost' || host.startsWith('127.') || host === '::1';
const resolveWildcard = (bound: string, host: string): string => (isWildcardAddress(bound) ? host : bound);

/** Matches sockets such as /var/run/docker.sock and /run/user/1000/podman/podman.sock. */
const defaultSocketPattern = /^unix:\/\/(\/var)?\/run\/(user\/\d+\/)?(docker|podman\/podman)\.sock$/;
const maxSampledContainers = 3;

/**
 * Whether this process is in the kernel's first PID namespace (PROC_PID_INIT_INO). A container with `--network host` has
 * the host's name and ports, but process IDs of its own (moby daemon/container.go, generateHostname).
 */
function seesAllProcesses(): boolean {
  try {
    return readlinkSync('/proc/self/ns/pid') === 'pid:[4026531836]';
  } catch {
    return false;
  }
}

/**
 * Checks what the engine shares with this machine, since host names such as `debian` are not unique. It shares processes
 * if a container's ID appears in the local /proc/PID/mountinfo, and only the network (as in a pod) if just its bridges
 * exist here. An engine without running containers counts as local.
 */
async function detectSharedNamespace(docker: Docker): Promise<'processes' | 'network' | 'nothing'> {
  const query = (path: string) => getJson(docker, { operation: 'inspect containers', path, timeoutMs: 15_000 });
  type Running = { Id: string; NetworkSettings?: { Networks?: Record<string, { NetworkID?: string }> | null } };
  const running = (await query('/containers/json')) as readonly Running[];
  if (running.length === 0) return 'processes';

  const failures: unknown[] = [];
  async function findPid(id: string): Promise<number | string | undefined> {
    try {
      return ((await query(`/containers/${id}/json`)) as { State?: { Pid?: number } }).State?.Pid;
    } catch (error) {
      if (isNotFoundError(error)) return undefined;
      failures.push(error);
    }
    // One container that cannot be inspected must not hide the whole engine.
    type Top = { Titles?: readonly string[]; Processes?: readonly (readonly string[])[] };
    const top = (await query(`/containers/${id}/top`).catch(fallbackOnStackError({}))) as Top;
    return top.Processes?.[0]?.[top.Titles?.indexOf('PID') ?? -1];
  }

  for (const { Id } of running.slice(-maxSampledContainers))
    if (readTextOrNull(`/proc/${await findPid(Id)}/mountinfo`)?.includes(Id)) return 'processes';
  if (failures.length > 0) throw failures[0];

  const interfaceTable = readTextOrNull('/proc/net/dev') ?? '';
  const networks = running.flatMap(({ NetworkSettings }) => Object.values(NetworkSettings?.Networks ?? {}));
  const hasBridge = networks.some(({ NetworkID = '' }) => interfaceTable.includes(`br-${NetworkID.slice(0, 12)}:`));
  return hasBridge ? 'network' : 'nothing';
}

const podmanMachineSocketPattern = /\/podman\/(machine\/|[^/]+-api\.sock$)/;

/**
 * With Docker compatibility, a Podman machine is behind /var/run/docker.sock (podman-desktop/podman-desktop#18888). Only
 * Podman reports `Rootless`, and its machines have no host name of their own, unlike a server whose socket is forwarded.
 */
const isPodmanMachine = (address: string, { Name, Rootless }: EngineInfoResponse): boolean =>
  podmanMachineSocketPattern.test(address) ||
  (process.platform === 'darwin' &&
    defaultSocketPattern.test(address) &&
    Rootless !== undefined &&
    Name === 'localhost.localdomain');

/** Whether the engine reports itself as Docker Desktop, Rancher Desktop, OrbStack, Lima, Colima or a Podman machine. */
const isDesktopProduct = (address: string, info: EngineInfoResponse): boolean =>
  /Desktop|OrbStack/.test(info.OperatingSystem ?? '') ||
  /^(co)?lima/.test(info.Name ?? '') ||
  isPodmanMachine(address, info);

/** Detects an engine in a desktop VM. Its published ports are on the loopback address, except from within a container. */
function isBehindDesktopForwarding(address: string, info: EngineInfoResponse): boolean {
  if (process.platform === 'linux' && existsSync('/.dockerenv')) return false;
  if (podmanMachineSocketPattern.test(address)) return true;

  // Outside Linux, the engine at the default address can only be in a virtual machine.
  const isDefaultAddress = defaultSocketPattern.test(address) || address.startsWith('npipe:');
  if (isDefaultAddress && process.platform !== 'linux') return true;

  const isDesktopAddress = isDefaultAddress || address.startsWith(`unix://${homedir()}/`) || address.endsWith(':2375');
  return isDesktopAddress && isDesktopProduct(address, info);
}
