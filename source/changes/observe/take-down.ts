/** Finds what a take-down removes, of a project or of some services, and which volumes it deletes on request. */

import { existsSync } from 'node:fs';
import { fallbackOnStackError, StackError } from '../../base/errors.ts';
import { formatFullList, sanitizeLine } from '../../base/format.ts';
import { retryOnce } from '../../base/wait.ts';
import type { ComposeProject } from '../../platform/compose/compose.ts';
import type { ResourceRemover } from '../../platform/compose/engine.ts';
import {
  type ComposeInput,
  type ProjectEngine,
  type ResolvedConfig,
  readResolvedConfig,
} from '../../platform/compose/project/config.ts';
import { findComposeProject, type ProjectQuery } from '../../platform/compose/project/find.ts';
import { readLastStart } from '../../platform/compose/project/last-start.ts';
import { type ProjectLaunch, readLaunch, toRemovalInput } from '../../platform/compose/project/launch.ts';
import { selectProject } from '../../platform/compose/project/select.ts';
import { isShippedFile } from '../../platform/compose/shipped.ts';
import type {
  ContainerDetails,
  ContainerSummary,
  ListedContainer,
  UninspectedContainer,
} from '../../platform/container.ts';
import { isSamePath } from '../../platform/host-paths.ts';
import { createInspectionError, listAllContainersOn, selectUninspected } from '../../platform/listing.ts';
import { describeFailedInspection, isFailedRequest, isInspected, isUninspected } from '../../platform/platform.ts';
import { openResourceRemover } from '../../platform/providers.ts';
import { isAnonymousVolume } from '../../platform/storage.ts';
import { recogniseContainerRole } from '../../systems/find/recognise.ts';
import {
  describeObservers,
  isStandIn,
  nameIncludedVolumes,
  ownsAllLabelled,
  type Stack,
} from '../included/take-down.ts';
import { listMovableSystems } from '../operable-systems.ts';
import type { DownRequest } from '../request.ts';
import type { Session } from '../session.ts';
import { nonCoreContainers, servicesInEveryProfile } from '../take-down/core-services.ts';
import { describeContainers, describeFolders, formatNames } from '../take-down/describe.ts';

type Containers = readonly ContainerDetails[];

type TakeDownQuery = Omit<ProjectQuery, 'containers' | 'env'> & {
  /** Only these services are removed, and the networks stay. */
  readonly services?: readonly string[] | undefined;
  readonly volumes?: boolean;
  /** Goes on after a failed read, unless that read decides which volumes are deleted. */
  readonly allowDataLoss?: boolean;
};

/** The files, variables and profiles with which Compose is run, and the configuration that it resolves from them. */
type ComposeSetup = {
  readonly input: ComposeInput;
  readonly profiles: readonly string[];
  readonly config: ResolvedConfig;
};

/** The project that is taken down, as it was found. */
type TakeDownSubject = Stack & {
  readonly remover: ResourceRemover;
  /** The containers whose inspection failed. They are removed too, which only `allowDataLoss` permits. */
  readonly uninspected: readonly UninspectedContainer[];
  /** The services of another folder's project that has the same name. They stay. */
  readonly strangers: readonly ListedContainer[];
  /** How the project was started; null if its files cannot be used. `setup` is then null too. */
  readonly launch: ProjectLaunch | null;
  readonly setup: ComposeSetup | null;
  /** True for the included stack: all containers and networks with its label go, even if Compose spares them. */
  readonly ownsLabel: boolean;
};

export type TakeDown = TakeDownSubject & {
  /** Compose's. */
  readonly args: readonly string[];
  /** The named volumes that are deleted. */
  readonly volumes: readonly string[];
  /** The members that stay or run in every profile, and that take over from the others first. */
  readonly successors: readonly string[];
  readonly isPartial: boolean;
  readonly effects: readonly string[];
  /** Those of the `effects` that say what is lost. */
  readonly losses: readonly string[];
  /** What must be said even if the plan is not shown. */
  readonly warnings: readonly string[];
};

export type DownObservation = TakeDown & { readonly kind: 'down'; readonly request: DownRequest };

/** @throws StackError */
export async function observeDown({ engine, project }: Session, request: DownRequest): Promise<DownObservation> {
  const { allowDataLoss = false, volumes = false } = request;
  const found = await readTakeDown(engine, { ...request, project, allowDataLoss });
  // Only an orchestrator's containers are replaceable. On a Docker engine, those are Swarm tasks.
  if (found.containers.some(({ origin }) => origin.isReplaceable))
    await found.remover.assertComposeProject(project, volumes);
  if (found.isPartial && found.ownsLabel)
    throw new StackError(
      'usage.conflicting-flags',
      '--service is for your own project; for the included stack, switch the profile',
    );
  return { ...found, kind: 'down', request };
}

/** Decides what is removed, and words that for the user. */
async function readTakeDown(engine: ProjectEngine, query: TakeDownQuery): Promise<TakeDown> {
  const all = await retryOnce(() => listAllContainersOn(engine.platform, query.project));
  const failed = selectUninspected(all, query.project);
  if (failed.length > 0 && !query.allowDataLoss) {
    // `--allow-data-loss` cannot help with a named service, because Compose must inspect its containers too.
    const isNamed = failed.some(({ container }) => query.services?.includes(container.service ?? ''));
    throw createInspectionError(
      failed,
      `nothing was removed; try again${isNamed ? '' : ', or pass --allow-data-loss'}`,
    );
  }

  const subject = await readSubject(engine, query, all);
  const { containers, uninspected, strangers, launch, name, ownsLabel } = subject;
  const serviceContainers = containers.filter(({ origin }) => !origin.isOneOff);
  if (query.services?.length) return readServiceRemoval(subject, serviceContainers, query.services);

  // Leadership does not matter if the data is being deleted, and cannot be moved among members that are not all known.
  const movesLeaders = launch !== null && !query.volumes && uninspected.length === 0;
  const successors = movesLeaders ? await findSuccessors(launch.project, serviceContainers) : [];
  const shellVariables = new Set(launch?.services.flatMap(({ shellValues }) => Object.keys(shellValues)));
  const lostVariables = [...shellVariables].filter((key) => engine.env[key] === undefined);

  const effects = [
    ...describeContainers(
      [...containers, ...uninspected],
      containers.filter((details) => launch?.orphans.includes(details)),
    ),
    ...describeFolders(ownsLabel ? [] : serviceContainers),
  ];
  if (successors.length > 0)
    effects.push(`Leadership first moves to ${formatFullList(successors)}, so that any profile can be started later.`);
  if (strangers.length > 0) effects.push(`Leaves ${formatNames(strangers)} alone, which came from another folder.`);
  effects.push(...describeObservers(all, name));
  const lostValues = `Cannot keep the value of ${formatFullList(lostVariables)}, which came from the shell. Set it again for the next start.`;
  const losses = lostVariables.length > 0 ? [lostValues] : [];
  effects.push(...losses);

  const deletion = query.volumes ? await readDeletion(subject, query) : null;
  if (deletion !== null) effects.push(...deletion.effects);
  else if (effects.length > 0) effects.push(volumesAreKept);
  return {
    ...subject,
    args: [
      'down',
      ...(strangers.length === 0 ? ['--remove-orphans'] : []),
      ...(deletion?.composeDeletesVolumes ? ['--volumes'] : []),
    ],
    volumes: deletion?.volumes ?? [],
    successors,
    isPartial: false,
    losses: [...losses, ...(deletion?.effects ?? [])].map(sanitizeLine),
    effects: effects.map(sanitizeLine),
    // The notices say how the files were chosen. That matters here, because the files decide which volumes go.
    warnings: [
      ...describeUninspected(uninspected),
      ...(deletion === null ? [] : [...(launch?.project.notices ?? []), ...deletion.warnings]),
    ],
  };
}

const describeUninspected = (containers: readonly UninspectedContainer[]): readonly string[] =>
  containers
    .map(({ container, failure }) => `Its data may be lost: ${describeFailedInspection(container.name, failure)}.`)
    .sort();

export const listRemoved = ({ containers, uninspected }: TakeDownSubject): readonly ListedContainer[] => [
  ...containers,
  ...uninspected,
];

/**
 * Runs a read of the project's files, and returns null if they cannot be used. A failed request to the engine says
 * nothing about the files, so it is tried once more, and then thrown unless `allowDataLoss` applies.
 */
async function readIfUsable<T>(read: () => Promise<T>, { allowDataLoss, volumes }: TakeDownQuery): Promise<T | null> {
  const retry = (error: unknown): Promise<T> => (isFailedRequest(error) ? read() : Promise.reject(error));
  return read()
    .catch(retry)
    .catch((error: unknown) => {
      if (isFailedRequest(error) && (volumes || !allowDataLoss)) throw error;
      return fallbackOnStackError(null)(error);
    });
}

const volumesAreKept = 'Named volumes are kept.';
const hasOnlyProjectName = ({ folder, composeFile }: TakeDownQuery): boolean => !folder && !composeFile;

async function readSubject(
  engine: ProjectEngine,
  query: TakeDownQuery,
  all: readonly ListedContainer[],
): Promise<TakeDownSubject> {
  const { env, mayFetch, platform, cli } = engine;
  const listed = all.filter(({ container }) => container.project === query.project);
  const containers = listed.filter(isInspected);
  const stack = { engine, name: query.project, containers };

  async function read(): Promise<ProjectLaunch | null> {
    const project = await findComposeProject({ ...query, containers: listed, env, mayFetch });
    // If no files are found for a name, the included stack's stand in for them. Those must not decide what is removed.
    return hasOnlyProjectName(query) && isStandIn(stack, project) ? null : readLaunch(engine, project, containers);
  }
  const launch = await readIfUsable(read, query);
  const isStranger = ({ container, origin }: ContainerSummary): boolean =>
    launch !== null &&
    // The runner of a hook names no folder.
    !origin.isHookRunner &&
    !isSamePath(origin.folder, launch.project.folder) &&
    !launch.project.file.services.some(({ name }) => name === container.service);
  const ownsLabel = ownsAllLabelled(stack, launch?.project);
  const strangers = ownsLabel ? [] : listed.filter(isStranger);
  return {
    ...stack,
    containers: containers.filter((details) => !strangers.includes(details)),
    uninspected: listed.filter(isUninspected).filter((container) => !strangers.includes(container)),
    strangers,
    remover: await openResourceRemover(platform, cli),
    launch,
    setup: launch && (await readIfUsable(() => readComposeSetup(engine, launch), query)),
    ownsLabel,
  };
}

/** Compose ignores a disabled profile and its volumes, so a profile is enabled for each service with a container. */
async function readComposeSetup(engine: ProjectEngine, launch: ProjectLaunch): Promise<ComposeSetup> {
  const input = toRemovalInput(launch);
  const profiles = [...launch.profiles];
  for (const { declared } of launch.services.filter(({ containers }) => containers.length > 0)) {
    if (!declared.profiles.some((name) => profiles.includes(name))) profiles.push(...declared.profiles.slice(0, 1));
  }
  return { input, profiles, config: await readResolvedConfig(engine, input, profiles) };
}

/**
 * Chooses the volumes to delete. The project's label is no proof of ownership: projects in equally named folders share
 * it, and a volume that became external keeps it.
 */
async function readDeletion(
  subject: TakeDownSubject,
  query: TakeDownQuery,
): Promise<Pick<TakeDown, 'volumes' | 'effects' | 'warnings'> & { readonly composeDeletesVolumes: boolean }> {
  const { engine, remover, name, containers, setup, ownsLabel } = subject;
  const labelled = (await remover.list(name)).volumes.toSorted();
  const mounted = containers.flatMap(({ mounts = [] }) => mounts.map((mount) => mount.name ?? ''));

  async function select(): Promise<readonly string[]> {
    const declared = Object.values(setup?.config.volumes ?? {}).filter(({ external }) => !external);
    const declaredNames = declared.map((volume) => volume.name ?? '');
    if (ownsLabel) {
      const own = [...(await nameIncludedVolumes(subject)).all, ...declaredNames];
      return labelled.filter((volume) => own.includes(volume));
    }
    if (setup !== null) return remover.findVolumes(declaredNames);

    if (labelled.length === 0) return [];

    // Compose goes by the label if it is given only a name (pkg/compose/down.go), and fails on files that it cannot read.
    const files = (await selectProject({ project: name, containers, env: engine.env }))?.files;
    if (!hasOnlyProjectName(query) || (files && !isShippedFile(files.path) && existsSync(files.path)))
      throw new StackError(
        'precondition.invalid-compose-file',
        'cannot tell which volumes to delete, because the files or the engine could not be read; correct the files and try again, or leave out --volumes',
      );
    if (containers.length > 0) return labelled.filter((volume) => mounted.includes(volume));
    return selectOwnVolumes(subject, labelled);
  }

  const selected = await select();
  // Files that were only inferred from a name must not reach a volume that another project has created.
  const volumes = hasOnlyProjectName(query) ? selected.filter((volume) => labelled.includes(volume)) : selected;
  // Compose's `--volumes` would delete all of `selected`, so it is not passed if one of them must stay.
  const composeDeletesVolumes = volumes.length === selected.length;
  const effects = volumes.length === 0 ? [] : [`Deletes the data in ${formatFullList(volumes)}.`];
  if (setup !== null && composeDeletesVolumes && mounted.some(isAnonymousVolume))
    effects.push("Deletes the services' anonymous volumes.");
  if (effects.length === 0 && containers.length > 0) effects.push('Deletes the data inside the containers.');

  const kept = labelled.filter((volume) => !volumes.includes(volume));
  const why =
    setup === null
      ? "which may be external or another project's; Compose cannot read the files that would tell"
      : 'which the files mark as external, or which no active service uses';
  const warning = `Keeps ${formatFullList(kept)}, ${why}.`;
  return { volumes, effects, composeDeletesVolumes, warnings: kept.length === 0 ? [] : [sanitizeLine(warning)] };
}

/**
 * For a project without files or containers, narrows the volumes with its label to those of its last start, or else to
 * those of the included stack, if it has the `core` volumes that every profile of that stack creates. @throws StackError
 */
async function selectOwnVolumes(stack: Stack, labelled: readonly string[]): Promise<readonly string[]> {
  const lastStart = readLastStart(stack.engine.env, stack.name);
  if (lastStart !== null)
    return labelled.filter((volume) => lastStart.services.some(({ volumes }) => volumes.includes(volume)));

  const { all, core } = await nameIncludedVolumes(stack);
  const hasIncludedStack = core.every((volume) => labelled.includes(volume));
  return hasIncludedStack ? labelled.filter((volume) => all.includes(volume)) : labelled;
}

/** Describes the removal of only the named services. @throws StackError `usage` for an unknown service */
async function readServiceRemoval(
  project: TakeDownSubject,
  all: Containers,
  names: readonly string[],
): Promise<TakeDown> {
  const declared = project.launch?.services.map((service) => service.declared) ?? [];
  const existing = [...all, ...project.uninspected].map(({ container }) => container.service ?? '');
  const unknownName = names.find(
    (name) => !existing.includes(name) && !declared.some((service) => service.name === name),
  );
  if (unknownName !== undefined && all.length > 0)
    throw new StackError('usage.unknown-service', `"${project.name}" has no service "${unknownName}"`);

  const containers = all.filter(({ container }) => names.includes(container.service ?? ''));
  const uninspected = project.uninspected.filter(({ container }) => names.includes(container.service ?? ''));
  const removed = [...containers, ...uninspected];
  const staying = all.filter((details) => !containers.includes(details));
  const peers = await listPeers(containers, all);
  // Leadership cannot be moved among members that are not all known.
  const hasPeers = project.uninspected.length === 0 && staying.some((details) => peers.includes(details));
  const successors = hasPeers ? staying.map(({ container }) => container.service ?? '') : [];
  const dependents = declared.filter(
    ({ name, dependsOn }) =>
      existing.includes(name) && !names.includes(name) && dependsOn.some(({ service }) => names.includes(service)),
  );

  const effects = removed.length === 0 ? [] : [`Stops and removes ${formatNames(removed)}.`];
  if (hasPeers) effects.push('Leadership first moves to the members that stay.');
  if (removed.length > 0 && dependents.length > 0)
    effects.push(`Leaves the dependent ${formatFullList(dependents.map(({ name }) => name))} in place.`);
  if (removed.length > 0) effects.push(volumesAreKept);
  return {
    ...project,
    containers,
    uninspected,
    setup: names.every((name) => project.setup?.config.services[name] !== undefined) ? project.setup : null,
    args: ['rm', '--stop', '--force', ...names],
    volumes: [],
    successors,
    isPartial: true,
    losses: [],
    effects: effects.map(sanitizeLine),
    warnings: describeUninspected(uninspected),
  };
}

/** Returns the members of each system that has one among the `leaving`, and whose leader can move. */
async function listPeers(leaving: Containers, all: Containers): Promise<Containers> {
  const movableSystems = await listMovableSystems(all.map(recogniseContainerRole));
  const systems = movableSystems.filter((system) => leaving.map(recogniseContainerRole).includes(system));
  return all.filter((details) => systems.some((system) => system === recogniseContainerRole(details)));
}

/** Lists the members that run in every profile, and that can take over from a member that runs only in some. */
async function findSuccessors(project: ComposeProject, containers: Containers): Promise<readonly string[]> {
  const core = servicesInEveryProfile(project);
  const members = await listPeers(nonCoreContainers(containers, core), containers);
  return [...core].filter((service) => members.some(({ container }) => container.service === service));
}
