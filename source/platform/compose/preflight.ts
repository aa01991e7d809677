/** Checks, before `up`, that the ports, subnets, memory and disk space that a stack needs are free. */

import { statfs } from 'node:fs/promises';
import { createServer } from 'node:net';
import { ignoreError } from '../../base/debug.ts';
import type { ErrorCode } from '../../base/errors.ts';
import { sanitizeLine } from '../../base/format.ts';
import { shell } from '../../base/quoting.ts';
import type { ContainerDetails } from '../container.ts';
import { findProcessListeningOn } from '../listeners/port-holder.ts';
import { cidrsOverlap, type EngineNetwork, readLocalRoutes } from '../networks.ts';
import type { Platform } from '../platform.ts';
import type { ComposeProject } from './compose.ts';
import { type ComposeService, type PublishedPort, servicesInProfile } from './compose-file.ts';
import { isFromShippedFolder } from './shipped.ts';

/** A problem that would prevent the stack from starting. The message includes the fix. */
export type PreflightProblem = {
  readonly id: 'port' | 'subnet' | 'memory' | 'disk';
  readonly code: ErrorCode;
  readonly message: string;
  /**
   * The engine holds the port for a container that it does not list as running, perhaps one that is just starting. If
   * this persists, the engine was stopped mid-start and holds the port until it restarts (tested on Docker 20.10).
   */
  readonly isHeldByDockerProxy?: true;
  /** The project name of the included stack, if it holds a port that a project of the user's needs. */
  readonly includedStack?: string;
};

export type PreflightInput = {
  readonly project: ComposeProject;
  readonly profile: string | null;
  readonly services: readonly ComposeService[];
  /** All containers of the engine. */
  readonly containers: readonly ContainerDetails[];
  readonly networks: readonly EngineNetwork[];
  /** True if the engine runs on this machine, in which case local routes and disk space are checked too. */
  readonly local: boolean;
  /** True if published ports are bound on this machine. */
  readonly hasLocalPorts: boolean;
  /** True if the included stack has volumes, whose data contains addresses of its subnet. */
  readonly hasData?: boolean;
  readonly willBuild: boolean;
  readonly dataFolder: string | null;
  /** Memory available without swapping. */
  readonly availableBytes: number | null;
};

export async function runPreflightChecks(input: PreflightInput): Promise<readonly PreflightProblem[]> {
  const disk = input.local && input.dataFolder !== null ? await readFreeBytes(input.dataFolder) : null;
  return [
    ...(await findPortConflicts(input)),
    ...findSubnetConflicts(input, input.local ? readLocalRoutes() : []),
    ...checkFreeMemory(input),
    ...checkFreeDisk(disk, input),
  ];
}

export const publishesOnThisMachine = ({ local, machine }: Platform): boolean =>
  local || machine.forwardsPorts === true;

export type PortCheckInput = Pick<PreflightInput, 'project' | 'services' | 'containers' | 'hasLocalPorts'>;
type ServicePort = PublishedPort & { readonly service: string };

/** Returns the services' TCP ports, except those that the project's containers already hold. */
export function listPortsToPublish({ project, services, containers }: PortCheckInput): readonly ServicePort[] {
  const ours = containers.filter(({ container }) => container.project === project.name);
  const wanted = services.flatMap((service) => service.ports.map((port) => ({ ...port, service: service.name })));
  return wanted.filter(({ hostPort, isNotTcp }) => !isNotTcp && findContainerPublishingPort(ours, hostPort) === null);
}

export function describePortInUse(
  containers: readonly ContainerDetails[],
  { hostPort, service }: ServicePort,
): { readonly text: string; readonly holder: string | null } {
  const container = findContainerPublishingPort(containers, hostPort);
  const holder = container === null ? findProcessListeningOn(hostPort) : `container ${container}`;
  const byHolder = holder === null ? '' : ` by ${holder}`;
  return { text: `port ${hostPort} (${service}) is already in use${byHolder}`, holder };
}

export async function findPortConflicts(input: PortCheckInput): Promise<PreflightProblem[]> {
  const { project, containers, hasLocalPorts } = input;
  const findings = listPortsToPublish(input).map(async (wanted): Promise<PreflightProblem[]> => {
    const { hostPort, hostIp, variable } = wanted;
    const container = findContainerPublishingPort(containers, hostPort);
    if (container === null && (!hasLocalPorts || (await isPortFree(hostIp, hostPort)))) return [];

    const { text, holder } = describePortInUse(containers, wanted);
    const freePort = await suggestFreePort(hostPort, hostIp);
    // Imported lazily, because this module loads the YAML parser, which is not needed without Compose.
    const { adviseOtherPort } = await import('./clash-advice.ts');
    const isPawsTopFile = project.isShipped || project.addresses !== undefined;
    const fix =
      isPawsTopFile && variable !== null
        ? `set ${variable}=${freePort} in the environment${project.isShipped ? ' or in ./.env' : ''}`
        : sanitizeLine(await adviseOtherPort(project, wanted, freePort));
    if (holder?.startsWith('docker-proxy ')) {
      const message = `${text}, although no running container publishes it; restart the engine, or ${fix}`;
      return [{ id: 'port', code: 'precondition.port-in-use', message, isHeldByDockerProxy: true }];
    }
    const details = containers.find((other) => other.container.name === container);
    const includedStack = !isPawsTopFile && details && isFromShippedFolder(details) ? details.container.project : null;
    if (includedStack === null) return [{ id: 'port', code: 'precondition.port-in-use', message: `${text}; ${fix}` }];

    const message = `${text} of the included stack; stop that with \`${shell`paws-top down --project ${includedStack}`}\`, which keeps its data, or ${fix}`;
    return [{ id: 'port', code: 'precondition.port-in-use', message, includedStack }];
  });
  return (await Promise.all(findings)).flat();
}

export function findContainerPublishingPort(containers: readonly ContainerDetails[], hostPort: number): string | null {
  const active = containers.filter(({ container }) => activeStates.has(container.state));
  return active.find(({ ports }) => ports.some((port) => port.hostPort === hostPort))?.container.name ?? null;
}

const activeStates: ReadonlySet<string> = new Set(['running', 'paused', 'restarting']);

let lastPortTest: Promise<unknown> = Promise.resolve();

/**
 * Tests whether a TCP port is free by briefly listening on it, which is the most reliable check. Tests run one at a time,
 * because two tests of the same port (as for IPv4 and IPv6) would each see the other as a listener.
 */
export function isPortFree(host: string, port: number): Promise<boolean> {
  const test = lastPortTest.then(() => tryToListen(host, port));
  lastPortTest = Promise.allSettled([test]);
  return test;
}

function tryToListen(host: string, port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer();
    // Other errors (address not available, permission denied) do not mean that the port is in use.
    server.once('error', (error: NodeJS.ErrnoException) => resolve(error.code !== 'EADDRINUSE'));
    server.listen({ port, host: host || '0.0.0.0', exclusive: true }, () => server.close(() => resolve(true)));
  });
}

/**
 * Lists ports that resemble the original, such as 15432 and 16432 for 5432. They are below 32768, where the ports of
 * outgoing connections begin on Linux (/proc/sys/net/ipv4/ip_local_port_range).
 */
export function listSimilarPorts(port: number): readonly number[] {
  // The ports from 10xxx to 31xxx that end in the same three digits.
  const ports = Array.from({ length: 22 }, (_, index) => (10 + index) * 1_000 + (port % 1_000));
  const preferred = port < 10_000 ? port + 10_000 : port + 1_000;
  return [...ports.filter((other) => other >= preferred), ...ports.filter((other) => other < preferred)];
}

async function suggestFreePort(port: number, host: string): Promise<number> {
  for (const candidate of listSimilarPorts(port)) if (await isPortFree(host, candidate)) return candidate;
  return port + 1;
}

export type UsedSubnet = { readonly cidr: string; readonly holder: string };
type Routes = ReturnType<typeof readLocalRoutes>;

/** Lists the engine's networks and the local routes, except the project's own. */
export function listUsedSubnets(
  { project, networks }: Pick<PreflightInput, 'project' | 'networks'>,
  routes: Routes,
): readonly UsedSubnet[] {
  const bridges = new Set(networks.map(({ bridge }) => bridge));
  // Podman's Docker-compatible API does not report bridge names.
  const isPodmanBridge = (device: string, cidr: string): boolean =>
    /^(podman|cni-podman)\d/.test(device) && networks.some(({ subnets }) => subnets.includes(cidr));
  return [
    ...networks
      .filter((network) => network.project !== project.name)
      .flatMap(({ name, subnets }) => subnets.map((cidr) => ({ cidr, holder: `the container network "${name}"` }))),
    ...routes
      .filter(({ device, cidr }) => !bridges.has(device) && !isPodmanBridge(device, cidr))
      .map(({ cidr, device }) => ({ cidr, holder: `this machine's route via ${device}` })),
  ];
}

export function findSubnetConflicts(
  input: Pick<PreflightInput, 'project' | 'networks' | 'hasData'>,
  routes: Routes,
): PreflightProblem[] {
  const { project } = input;
  const others = listUsedSubnets(input, routes);
  return project.file.subnets.flatMap(({ cidr, variable }) => {
    const clash = others.find((other) => cidrsOverlap(other.cidr, cidr));
    if (clash === undefined) return [];

    const fix = describeSubnetFix(input, variable, findFreePrefix(others));
    const message = `the stack's network ${cidr} overlaps ${clash.holder} (${clash.cidr}); ${fix}`;
    return [{ id: 'subnet', code: 'precondition.subnet-conflict', message }];
  });
}

function describeSubnetFix(
  { project, hasData }: Pick<PreflightInput, 'project' | 'hasData'>,
  variable: string | null,
  freePrefix: string | null,
): string {
  if (variable === null) return `change the subnet in ${project.path}`;
  if (hasData && project.addresses?.defaults[variable] !== undefined) {
    return "the stack's data contains addresses in this subnet, so remove that network or route, or start a new stack with --project NAME";
  }
  const example = freePrefix === null ? '' : `, for example ${variable}=${freePrefix}`;
  return `set ${variable} to a free prefix${example}`;
}

/** Returns the first two octets of an unused private /16 network; null if there is none. */
export function findFreePrefix(usedSubnets: readonly UsedSubnet[]): string | null {
  const prefixes = [
    ...[31, 30, 29, 27, 26, 25, 24, 23, 22, 21, 20, 19].map((octet) => `172.${octet}`),
    ...Array.from({ length: 100 }, (_, index) => `10.${123 + index}`),
  ];
  return prefixes.find((prefix) => !usedSubnets.some(({ cidr }) => cidrsOverlap(cidr, `${prefix}.0.0/16`))) ?? null;
}

/** Assumes that each new service uses a quarter of its memory limit (the full stack used 0.6 GB of its 2.5 GB). */
export function checkFreeMemory(
  input: Pick<PreflightInput, 'project' | 'profile' | 'services' | 'containers' | 'availableBytes'>,
): PreflightProblem[] {
  const { project, services, containers, availableBytes } = input;
  if (availableBytes === null) return [];

  const running = new Set(
    containers
      .filter(({ container }) => container.project === project.name && activeStates.has(container.state))
      .map(({ container }) => container.service),
  );

  function estimateBytes(wanted: readonly ComposeService[]): number {
    const toStart = wanted.filter(({ name }) => !running.has(name));
    const totalLimit = toStart.reduce((sum, { memoryLimitBytes }) => sum + (memoryLimitBytes ?? 0), 0);
    return totalLimit / 4;
  }

  const neededBytes = estimateBytes(services);
  if (neededBytes <= availableBytes) return [];

  const minimalBytes = estimateBytes(servicesInProfile(project.file, 'minimal'));
  const hint = suggestMemoryFix(input.profile, minimalBytes, availableBytes);
  const what = input.profile === null ? 'the stack' : `the profile "${input.profile}"`;
  const message = `${what} needs about ${formatMegabytes(neededBytes)} of memory, but only ${formatMegabytes(availableBytes)} is available`;
  return [{ id: 'memory', code: 'precondition.low-memory', message: `${message}; ${hint}` }];
}

function suggestMemoryFix(profile: string | null, minimalBytes: number, availableBytes: number): string {
  if (profile === 'minimal') return 'free some memory';

  const size = formatMegabytes(minimalBytes);
  const wouldMinimalFit = minimalBytes > 0 && minimalBytes <= availableBytes;
  if (wouldMinimalFit) return `the minimal profile needs only ${size}, so start that profile instead`;
  return `free some memory (the minimal profile needs ${size})`;
}

/** A build temporarily needs 2 GB (base image, packages, stages); running needs little. */
export function checkFreeDisk(
  free: number | null,
  { willBuild, dataFolder }: Pick<PreflightInput, 'willBuild' | 'dataFolder'>,
): PreflightProblem[] {
  const neededBytes = (willBuild ? 2_048 : 512) * 1024 ** 2;
  if (free === null || free >= neededBytes) return [];

  const purpose = willBuild ? ' to build the images' : '';
  const problem = `${dataFolder} has ${formatMegabytes(free)} free, but about ${formatMegabytes(neededBytes)} is needed`;
  const message = `${problem}${purpose}; free some space (docker system df shows what uses it)`;
  return [{ id: 'disk', code: 'precondition.low-disk', message }];
}

async function readFreeBytes(folder: string): Promise<number | null> {
  // The folder may be unreadable for this user, or inside a virtual machine.
  const info = await statfs(folder).catch(ignoreError('read the free disk space', null));
  return info === null ? null : info.bavail * info.bsize;
}

const formatMegabytes = (bytes: number): string => `${Math.round(bytes / 1024 ** 2)} MB`;
