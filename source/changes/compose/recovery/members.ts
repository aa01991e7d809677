/**
 * Finds the order in which a plan must start a cluster's members, so that one with older data does not overwrite the
 * newest. The systems decide that. This file describes each member to them, even one that has only its volumes left.
 */

import { StackError } from '../../../base/errors.ts';
import { describeStoredMember, findSystem, type MemberSource, maxStateBytes } from '../../../guard/start-order.ts';
import type { MemberAccess } from '../../../model/access.ts';
import type { ResolvedLaunchService } from '../../../platform/compose/project/compare.ts';
import type { ProjectEngine } from '../../../platform/compose/project/config.ts';
import { findPlace, listNextMounts } from '../../../platform/compose/project/mounts.ts';
import type { ContainerDetails } from '../../../platform/container.ts';
import type { Platform } from '../../../platform/platform.ts';
import { openEngineInventory } from '../../../platform/providers.ts';
import { assignReplicaNames } from '../../../platform/replicas.ts';
import { anyOrder, type StartOrder, type StoredMember } from '../../../systems/contract/actions/start-order.ts';
import { runStackDiscovery } from '../../../systems/find/stack-discovery.ts';
import { type Policy, withOrigin } from '../../included/policy.ts';
import { openStartJournal } from '../../start-journal.ts';
import { isImageCall } from '../calls.ts';
import { createNextReader, predictStartup } from '../next-container.ts';
import type { PlannedChange, ProjectPlan, ProjectRequest } from '../types.ts';

type Project = {
  readonly engine: ProjectEngine;
  readonly services: readonly ResolvedLaunchService[];
  /** All containers of the engine. */
  readonly containers: readonly ContainerDetails[];
  readonly plan: ProjectPlan;
  readonly policy: Policy;
};

/** Returns `anyOrder` if the order does not matter, or if the plan will be made again before it starts anything. @throws StackError */
export async function orderPlannedStart(project: Project, request: ProjectRequest): Promise<StartOrder> {
  const leader = request.leader ?? null;
  const { engine, plan, containers } = project;
  const services = project.services.filter(
    (service) => !service.isJob && findSystem(service.containers[0] ?? predictStartup(service)) !== undefined,
  );
  assertIsMember(leader, services);
  const changes = plan.changes.filter(
    ({ service, outcome }) => outcome === 'runs' && services.some(({ declared }) => declared.name === service),
  );
  const memberCount = services.reduce((sum, service) => sum + Math.max(1, service.containers.length), 0);
  if (memberCount < 2 || engine.platform.openFiles === undefined) return anyOrder;

  // A member that waits for its role runs already, so it may need an order although the plan starts nothing.
  const journal = await openStartJournal({ ...engine, project: plan.project });
  const awaited = listAwaitedContainers(services, request, journal.isInterrupted || project.policy.isManaged);
  const needsOrder = changes.length === 0 ? awaited.length > 0 : isAnyMemberDown(services, changes);
  if (leader === null && !needsOrder) return anyOrder;

  // A volume is read through its service's image. The plan is made again once that has been pulled or built.
  const lacksImage = services.some(({ containers, image }) => containers.length === 0 && image === null);
  if (lacksImage && plan.calls.some(isImageCall)) return anyOrder;

  let discovery: Promise<readonly MemberAccess[]> | undefined;
  const discover = async () => (await runStackDiscovery(engine.platform, containers, { project: plan.project })).access;
  const access = () => (discovery ??= discover());
  const hasAllContainers = services.every((service) => service.containers.length > 0);
  const volumes = hasAllContainers ? [] : await (await openEngineInventory(engine.cli)).listAllVolumes();
  const list = (platform: Platform): readonly StoredMember[] =>
    services
      .flatMap((service) => listMembers({ platform, access }, service, changes, volumes))
      .map((member) => ({ ...member, isAwaited: awaited.includes(member.container) }));
  return journal.order(list, leader);
}

/** No order is needed if all members run: they replicate, and the plan moves their leaders before replacing them. */
const isAnyMemberDown = (services: readonly ResolvedLaunchService[], changes: readonly PlannedChange[]): boolean =>
  changes.some(({ kind }) => kind !== 'replace' && kind !== 'restart') ||
  services.some(({ containers }) => containers.some(({ container }) => container.state !== 'running'));

/**
 * Lists the running containers that may lack their roles: all after an interrupted start, and otherwise the included
 * stack's, whose start scripts may be waiting for `--leader`.
 */
function listAwaitedContainers(
  services: readonly ResolvedLaunchService[],
  request: ProjectRequest,
  mayLackRoles: boolean,
): readonly string[] {
  if (request.starts !== 'all' || !mayLackRoles) return [];
  return services
    .filter(({ declared }) => request.services?.includes(declared.name) ?? true)
    .flatMap(({ containers }) => containers)
    .filter(({ container }) => container.state === 'running')
    .map(({ container }) => container.name);
}

function assertIsMember(leader: string | null, services: readonly ResolvedLaunchService[]): void {
  const replicas = services.flatMap(({ containers }) => assignReplicaNames(containers));
  const names = [
    ...services.map(({ declared }) => declared.name),
    ...replicas.map(({ container }) => container.replica),
  ];
  if (leader === null || names.includes(leader)) return;
  throw new StackError('usage.unknown-service', `--leader names "${leader}", which is not a member of this stack`);
}

/** Describes a member for each container of the service. `volumes` names the volumes that exist on the engine. */
function listMembers(
  source: MemberSource,
  service: ResolvedLaunchService,
  changes: readonly PlannedChange[],
  volumes: readonly string[],
): readonly StoredMember[] {
  const own = changes.filter((change) => change.service === service.declared.name);
  if (service.containers.length === 0) {
    const member = describeAbsentMember(source, service, own[0], volumes);
    return member === null ? [] : [member];
  }

  const members: StoredMember[] = [];
  for (const details of assignReplicaNames(service.containers)) {
    const change = own.find(({ container }) => container === details.container.name);
    const member = describeStoredMember(source, details, change !== undefined);
    if (member === null) continue;
    const aliases = [...member.aliases, ...listDeclaredNames(service)];
    members.push({ ...member, aliases, state: findStateAtStart(member, change) });
  }
  return members;
}

function findStateAtStart({ state }: StoredMember, change: PlannedChange | undefined): StoredMember['state'] {
  if (change?.kind === 'replace' || change?.kind === 'restart') return 'stopped';
  // A container to reconnect counts as cut off, although it may seem to run because it has another network.
  return change?.kind === 'reconnect' ? 'suspended' : state;
}

const listDeclaredNames = ({ declared }: ResolvedLaunchService): readonly string[] =>
  [declared.name, ...declared.aliases, ...declared.networks.flatMap(({ aliases }) => aliases)].map((name) =>
    name.toLowerCase(),
  );

/** Describes a member that has no container. Returns null if it has never been started, and is not started now. */
function describeAbsentMember(
  { platform }: MemberSource,
  service: ResolvedLaunchService,
  change: PlannedChange | undefined,
  volumes: readonly string[],
): StoredMember | null {
  const { resolved, config, image, declared, project } = service;
  const startup = withOrigin(predictStartup(service), project);
  const system = findSystem(startup);
  const mounts = listNextMounts(resolved, config, new Map(), { imageVolumes: image?.volumes ?? [] });
  const named = [...mounts.values()].filter(({ type, source }) => type === 'volume' && source !== '');
  const hasNoVolume = named.every(({ source }) => !volumes.includes(source));
  // If none of its named volumes exists, the member counts as empty. The first one's name stands for them all.
  const missingVolume = hasNoVolume ? (named[0]?.source ?? null) : null;
  const isNeverStarted = missingVolume !== null && change === undefined;
  if (system === undefined || isNeverStarted) return null;

  const readFiles: StoredMember['readFiles'] = async (paths, reading = maxStateBytes) => {
    // A new container has no earlier data outside its mounts.
    const places = paths.map((path) => findPlace(path, mounts));
    const stored = places.filter((place) => place !== null);
    const mounted = stored.filter(({ type, source }) => type !== 'volume' || volumes.includes(source));
    if (mounted.length === 0) return paths.map(() => null);
    if (image === null) throw new StackError('precondition.missing-image', `the image of ${declared.name} is missing`);
    const entries = await (await platform.openFiles?.())?.readInStorage(image, mounted, reading);
    // `entries` has one entry for each of `mounted`, and the result needs one for each of `paths`.
    return places.map((place) => (place === null ? null : (entries?.[mounted.indexOf(place)] ?? null)));
  };
  const readOnly = (resolved.volumes ?? []).filter((volume) => volume.read_only).map(({ target }) => target);
  async function hasMountedFiles(): Promise<boolean> {
    // A folder that the command names holds a script or settings, so its files are no sign of earlier data.
    const words = startup.argv.flatMap((arg) => arg.split(/\s+/));
    const isProgramFolder = (path: string): boolean =>
      mounts.get(path)?.type === 'bind' && words.some((word) => word.startsWith(`${path}/`));
    const entries = await readFiles(
      [...mounts.keys()].filter((path) => !readOnly.includes(path) && !isProgramFolder(path)),
    );
    return entries.some((entry) => entry?.kind === 'folder' && !entry.isEmpty);
  }
  return {
    name: declared.name,
    container: change?.container ?? `${project.name}-${declared.name}-1`,
    project: project.name,
    system,
    aliases: listDeclaredNames(service),
    state: 'stopped',
    isStarted: change !== undefined,
    startup,
    run: null,
    missingVolume,
    mountPaths: [...mounts.keys()].filter((path) => !readOnly.includes(path)),
    readSettings: createNextReader(platform, service, mounts, undefined, { mayUseHelper: true }),
    readFiles,
    hasMountedFiles,
    findAccess: async () => null,
  };
}
