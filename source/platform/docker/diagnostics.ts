import { statfs } from 'node:fs/promises';
import { StackError, shellExitCodes, toProblem } from '../../base/errors.ts';
import type { RunSubprocess } from '../../base/process/run.ts';
import { findCompose } from '../compose/compose.ts';
import { servicesInProfile } from '../compose/compose-file.ts';
import { findContainerPublishingPort, isPortFree, publishesOnThisMachine } from '../compose/preflight.ts';
import type { ContainerDetails } from '../container.ts';
import type { EngineDiagnostics, EngineFacts, EngineFactsDependencies } from '../diagnostics.ts';
import { findProcessListeningOn } from '../listeners/port-holder.ts';
import { type EngineNetwork, readLocalRoutes, subnetsOfContainers } from '../networks.ts';
import { appendSystemDirsToPath } from '../programs.ts';
import { readOomKillCount } from './cgroup.ts';
import { readEngineInfo } from './cli-queries.ts';
import { findDriftedContainers, readStaleImages } from './deploy/drift.ts';
import { readEngineNetworks } from './networks.ts';
import { formatInstallInstructions } from './setup/setup-advice.ts';
import { readMachineInfo } from './setup/setup-machine.ts';
import { readStaleNatRules } from './stale-nat-rules.ts';

export const dockerDiagnostics: EngineDiagnostics = {
  readFacts: readEngineFacts,
  describeInstallation: (env) =>
    formatInstallInstructions(readMachineInfo(appendSystemDirsToPath(env)), { engine: true, compose: false }),
};

/** Commands finish within a second on an idle machine; the longer timeout allows for a busy one. */
const commandTimeoutMs = 5_000;

/** Wraps `run` to throw on timeout, so that the partial output of a killed program never becomes a finding. */
const withCommandTimeout =
  (run: RunSubprocess): RunSubprocess =>
  async (argv, options) => {
    const result = await run(argv, { timeoutMs: commandTimeoutMs, ...options });
    if (result.exitCode !== shellExitCodes.timedOut) return result;
    const timeoutMs = options?.timeoutMs ?? commandTimeoutMs;
    throw new StackError('timeout', `no answer within ${timeoutMs / 1_000} s`);
  };

/** Reads facts about the engine and its host concurrently. Never throws: failures are listed in `readFailures`. */
export async function readEngineFacts(
  dependencies: EngineFactsDependencies,
): Promise<{ readonly engine: EngineFacts; readonly readFailures: readonly string[] }> {
  const { platform: engine, env, project, containers } = dependencies;
  const run = withCommandTimeout(dependencies.run);
  // Drop the options, so that the doctor's short timeout also applies to the queries that it shares with `up`.
  const cli: RunSubprocess = (argv) => withCommandTimeout(dependencies.cli)(argv);
  const readFailures: string[] = [];

  const readOrDefault = async <T>(what: string, read: Promise<T>, fallback: T): Promise<T> =>
    read.catch((error: unknown) => {
      readFailures.push(`${what}: ${toProblem(error).message}`);
      return fallback;
    });

  const compose = findCompose((argv) => run(argv));
  const findDrift = async () =>
    project === null
      ? []
      : findDriftedContainers({ platform: engine, cli, run, env, compose: await compose, project, containers });
  const [version, info, skew, networks, portsHeld, staleImages, drifted, foundCompose] = await Promise.all([
    readOrDefault('the engine’s version', engine.version(), ''),
    readOrDefault('the engine’s system information', readEngineInfo(cli), { cgroup: null, dataFolder: null }),
    readOrDefault('the engine’s clock', engine.skew(), null),
    readOrDefault('the engine’s networks', readEngineNetworks(cli), []),
    readOrDefault('ports', findHeldPorts(dependencies), []),
    readOrDefault('images', readStaleImages(cli, project, containers), []),
    readOrDefault('whether the containers match the compose file', findDrift(), []),
    readOrDefault('Compose', compose, undefined),
  ]);

  const stackSubnets = subnetsOfContainers(networks, containers);
  const [disk, rules] = await Promise.all([
    engine.local ? readOrDefault('the engine’s free disk space', readDiskSpace(info.dataFolder), null) : null,
    engine.local ? readOrDefault('NAT rules', readStaleNatRules(run, stackSubnets), []) : [],
  ]);
  const outdated = containers.filter(({ container }) => staleImages.some(({ image }) => image === container.image));

  return {
    engine: {
      version,
      local: engine.local,
      // Undefined means that the query failed, and null that Compose is not installed.
      compose: foundCompose === undefined ? undefined : (foundCompose?.version ?? null),
      cgroup: info.cgroup,
      dataFolder: info.dataFolder,
      diskFreeBytes: disk?.freeBytes ?? null,
      diskTotalBytes: disk?.totalBytes ?? null,
      skewMs: skew === null ? null : Math.round(skew.ms),
      networks: networks.map(({ name, project, subnets }) => ({ name, project, subnets })),
      routes: engine.local ? nonEngineRoutes(networks) : [],
      outOfMemoryKills: engine.local ? countOomKills(containers) : {},
      portsHeld,
      staleImages,
      // A replaced image also makes Compose recreate a container, but that is reported as a stale image.
      drifted: drifted.filter(({ container }) => !outdated.some((details) => details.container.name === container)),
      staleNatRules: rules ?? [],
      ...(rules === null && { areNatRulesUnread: true }),
    },
    readFailures,
  };
}

function countOomKills(containers: readonly ContainerDetails[]): EngineFacts['outOfMemoryKills'] {
  const kills = containers.map(({ container: { id, name }, pid }) => {
    return [name, pid === null ? 0 : (readOomKillCount(id, pid) ?? 0)] as const;
  });
  return Object.fromEntries(kills.filter(([, count]) => count > 0));
}

function nonEngineRoutes(networks: readonly EngineNetwork[]): EngineFacts['routes'] {
  const bridges = new Set(networks.map(({ bridge }) => bridge));
  return readLocalRoutes().filter(({ device }) => !bridges.has(device));
}

async function readDiskSpace(folder: string | null): Promise<{ freeBytes: number; totalBytes: number } | null> {
  if (folder === null) return null;
  const { bavail, blocks, bsize } = await statfs(folder).catch((cause: unknown) => {
    throw new StackError('not-permitted.data-directory', `cannot access ${folder}`, { cause });
  });
  return { freeBytes: bavail * bsize, totalBytes: blocks * bsize };
}

/** Finds TCP ports that a stopped service needs but another process holds. Without a stack, checks all services. */
async function findHeldPorts(dependencies: EngineFactsDependencies): Promise<EngineFacts['portsHeld']> {
  const { platform: engine, project, profile, all, containers } = dependencies;
  if (project === null) return [];

  const services = containers.length === 0 ? project.file.services : servicesInProfile(project.file, profile);
  const ours = all.filter(({ container }) => container.project === project.name);
  // Running and restarting containers hold their own ports.
  const active = ours.filter(({ pid, container }) => pid !== null || container.state === 'restarting');
  const holding = new Set(active.map(({ container }) => container.service));
  const wanted = services
    .filter(({ name }) => !holding.has(name))
    .flatMap(({ name, ports }) => ports.map((port) => ({ ...port, service: name })))
    .filter(({ isNotTcp }) => !isNotTcp);
  const held = wanted.map(async ({ hostPort, hostIp, service, variable }) => {
    // A container that is yet to be created gets a free port, unless the user has set one.
    const isAdjustable = variable !== null && project.addresses?.defaults[variable] !== undefined;
    if (isAdjustable && !ours.some(({ container }) => container.service === service)) return [];

    const container = findContainerPublishingPort(all, hostPort);
    if (container !== null) return [{ port: hostPort, service, heldBy: `container ${container}` }];
    if (!publishesOnThisMachine(engine) || (await isPortFree(hostIp, hostPort))) return [];
    return [{ port: hostPort, service, heldBy: findProcessListeningOn(hostPort) }];
  });
  // A service may publish one port twice, as for IPv4 and IPv6.
  const conflicts = (await Promise.all(held)).flat();
  return [...new Map(conflicts.map((conflict) => [`${conflict.service} ${conflict.port}`, conflict])).values()];
}
