import { statfs } from 'node:fs/promises';
import { StackError, toProblem } from '../base/errors.ts';
import { outOfMemoryKills } from '../engine/cgroup.ts';
import { type ComposeProject, findCompose } from '../engine/compose/compose.ts';
import { servicesOf } from '../engine/compose/compose-file.ts';
import { canListen, publisherOf } from '../engine/compose/preflight.ts';
import { listenerOn } from '../engine/compose/preflight-listener.ts';
import { type EngineNetwork, hostRoutes, parseNetworks } from '../engine/compose/preflight-network.ts';
import { lastLines, type Run } from '../engine/run.ts';
import { readStaleRules } from '../engine/stale-rules.ts';
import type { ContainerDetails, Engine } from '../engine/types.ts';
import { readDrift, readStaleImages } from './facts-engine-images.ts';
import { subnetsOf } from './facts-engine-networks.ts';
import type { EngineFacts } from './facts-types.ts';

export type EngineMeans = {
  readonly engine: Engine;
  /** `run` runs any program; `cli` runs `docker` or `podman`. Both are configured for this engine. */
  readonly run: Run;
  readonly cli: Run;
  readonly env: NodeJS.ProcessEnv;
  /** The active Compose profile. */
  readonly profile: string | null;
  /** `all` is every container on the engine; `containers` are those of the stack. */
  readonly all: readonly ContainerDetails[];
  readonly containers: readonly ContainerDetails[];
  readonly project: ComposeProject | null;
};

/** An idle machine responds within a second; the rest is margin for a busy one. */
const deadlineMs = 5_000;

/** Wraps `run` to throw on timeout, so that the partial output of a killed program never becomes a finding. */
const answering =
  (run: Run): Run =>
  async (argv, options) => {
    const result = await run(argv, { timeoutMs: deadlineMs, ...options });
    if (result.exitCode !== 124) return result;
    throw new StackError('timeout', `no answer within ${(options?.timeoutMs ?? deadlineMs) / 1_000} s`);
  };

/** Reads facts about the engine and its host concurrently. Never throws: failures are listed in `unread`. */
export async function readEngineFacts(
  means: EngineMeans,
): Promise<{ readonly engine: EngineFacts; readonly unread: readonly string[] }> {
  const { engine, env, project, containers } = means;
  const [run, cli] = [answering(means.run), answering(means.cli)];
  const unread: string[] = [];
  const reading = async <T>(what: string, read: Promise<T>, otherwise: T): Promise<T> =>
    read.catch((error: unknown) => {
      unread.push(`${what}: ${toProblem(error).message}`);
      return otherwise;
    });

  const compose = findCompose((argv) => run(argv));
  const drift = async () =>
    project === null ? [] : readDrift({ run, env, compose: await compose, project, containers });
  const [version, info, skew, networks, portsHeld, staleImages, drifted, found] = await Promise.all([
    reading('the engine’s version', engine.version(), ''),
    reading('what the engine says of itself', infoOf(cli), unknownInfo),
    reading('the engine’s clock', engine.skew(), null),
    reading('networks of the engine', networksOf(cli), []),
    reading('ports', portsOf(means), []),
    reading('images', readStaleImages(cli, project, containers), []),
    reading('whether the containers are what the compose file says', drift(), []),
    reading('Compose', compose, undefined),
  ]);
  const own = subnetsOf(networks, containers);
  const [disk, rules] = await Promise.all([
    reading('free room where the engine keeps its data', engine.local ? diskOf(info.dataFolder) : nothing(), null),
    engine.local ? reading('address rewriting rules', readStaleRules(run, own), []) : [],
  ]);
  if (rules === null) unread.push('address rewriting rules of this machine: only root may read them (iptables-save)');
  return {
    engine: {
      version,
      local: engine.local,
      compose: found === undefined ? undefined : (found?.version ?? null),
      cgroup: info.cgroup,
      dataFolder: info.dataFolder,
      diskFreeBytes: disk?.freeBytes ?? null,
      diskTotalBytes: disk?.totalBytes ?? null,
      skewMs: skew === null ? null : Math.round(skew.ms),
      networks: networks.map(({ name, project: of, subnets }) => ({ name, project: of, subnets })),
      routes: engine.local ? routesBeside(networks) : [],
      outOfMemoryKills: engine.local ? killsAmong(containers) : {},
      portsHeld,
      staleImages,
      // A replaced image also makes Compose recreate a container, but that is reported as a stale image.
      drifted: drifted.filter(({ container }) => !ofImages(staleImages, containers).has(container)),
      staleRules: rules ?? [],
    },
    unread,
  };
}

function killsAmong(containers: readonly ContainerDetails[]): EngineFacts['outOfMemoryKills'] {
  const kills = containers.map(({ container: { id, name }, pid }) => {
    return [name, pid === null ? 0 : (outOfMemoryKills(id, pid) ?? 0)] as const;
  });
  return Object.fromEntries(kills.filter(([, count]) => count > 0));
}

const ofImages = (images: EngineFacts['staleImages'], containers: readonly ContainerDetails[]): ReadonlySet<string> => {
  const stale = new Set(images.map(({ image }) => image));
  return new Set(containers.flatMap(({ container }) => (stale.has(container.image) ? [container.name] : [])));
};

const nothing = async (): Promise<null> => null;

type Info = { readonly cgroup: string | null; readonly dataFolder: string | null };
const unknownInfo: Info = { cgroup: null, dataFolder: null };

async function infoOf(cli: Run): Promise<Info> {
  const info = await cli(['info', '--format', '{{json .}}']);
  if (info.exitCode !== 0) throw new StackError('rejected', lastLines(info, 1));
  return parseInfo(info.stdout);
}

/** Parses the JSON output of `docker info` or `podman info`. */
function parseInfo(json: string): Info {
  const info: {
    CgroupVersion?: string;
    DockerRootDir?: string;
    host?: { cgroupVersion?: string };
    store?: { graphRoot?: string };
  } = JSON.parse(json);
  const cgroup = info.CgroupVersion ?? info.host?.cgroupVersion?.replace(/^v/, '');
  return { cgroup: cgroup || null, dataFolder: info.DockerRootDir || info.store?.graphRoot || null };
}

async function networksOf(cli: Run): Promise<readonly EngineNetwork[]> {
  const ids = (await cli(['network', 'ls', '--quiet'])).stdout.split(/\s+/).filter(Boolean);
  const inspected = await cli(['network', 'inspect', ...ids]);
  if (inspected.exitCode !== 0 && inspected.stdout === '') throw new StackError('rejected', lastLines(inspected, 1));
  return parseNetworks(inspected.stdout);
}

function routesBeside(networks: readonly EngineNetwork[]): EngineFacts['routes'] {
  const bridges = new Set(networks.map(({ bridge }) => bridge));
  return hostRoutes().filter(({ device }) => !bridges.has(device));
}

async function diskOf(folder: string | null): Promise<{ freeBytes: number; totalBytes: number } | null> {
  if (folder === null) return null;
  const { bavail, blocks, bsize } = await statfs(folder).catch((cause: unknown) => {
    throw new StackError('not-permitted', `${folder} cannot be looked at`, { cause });
  });
  return { freeBytes: bavail * bsize, totalBytes: blocks * bsize };
}

/**
 * Finds published ports that another process holds, for the profile's services that are not running. Running and
 * restarting containers are skipped, as they hold their own ports. Without a stack, checks all services.
 */
async function portsOf({ engine, project, profile, all, containers }: EngineMeans): Promise<EngineFacts['portsHeld']> {
  if (project === null) return [];
  const services = containers.length === 0 ? project.file.services : servicesOf(project.file, profile);
  const ours = all.filter(({ container }) => container.project === project.name);
  const starting = ours.filter(({ pid, container }) => pid !== null || container.state === 'restarting');
  const holding = new Set(starting.map(({ container }) => container.service));
  const wanted = services
    .filter(({ name }) => !holding.has(name))
    .flatMap(({ name, ports }) => ports.map((port) => ({ ...port, service: name })));
  const held = wanted.map(async ({ hostPort, hostIp, service }) => {
    const container = publisherOf(all, hostPort);
    if (container !== null) return [{ port: hostPort, service, by: `container ${container}` }];
    if (!engine.local || (await canListen(hostIp, hostPort))) return [];
    return [{ port: hostPort, service, by: listenerOn(hostPort) }];
  });
  return (await Promise.all(held)).flat();
}
