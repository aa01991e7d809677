/**
 * Plans and runs the removal of a project, or of some services: moves leadership, runs Compose, and deletes volumes on
 * request. The engine removes what Compose leaves of the plan, which is everything if the files are broken or gone.
 */

import { existsSync } from 'node:fs';
import { fallbackOnStackError, StackError } from '../../base/errors.ts';
import { formatFullList, plural, sanitizeLine } from '../../base/format.ts';
import { lastOutputLines } from '../../base/process/run.ts';
import { joinShellWords } from '../../base/quoting.ts';
import { retryOnce } from '../../base/wait.ts';
import { rememberLastRuns } from '../../guard/last-run.ts';
import { type ComposeProject, parseComposeProgressLine } from '../../platform/compose/compose.ts';
import type { ProjectResources, RemovalOptions, ResourceRemover } from '../../platform/compose/engine.ts';
import {
  type ComposeInput,
  createInputRedactor,
  createInputRunner,
  formatComposeCommand,
  type ProjectEngine,
  type ResolvedConfig,
  readResolvedConfig,
} from '../../platform/compose/project/config.ts';
import { parseComposeWarnings } from '../../platform/compose/project/dry-run.ts';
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
import {
  describeFailedInspection,
  isFailedRequest,
  isInspected,
  isUninspected,
  requireCapability,
} from '../../platform/platform.ts';
import { openResourceRemover } from '../../platform/providers.ts';
import { isAnonymousVolume } from '../../platform/storage.ts';
import { recogniseContainerRole } from '../../systems/find/recognise.ts';
import { listMovableSystems } from '../operable-systems.ts';
import { remember } from './apply.ts';
import { nonCoreContainers, servicesInEveryProfile } from './core-services.ts';
import {
  describeObservers,
  forgetStack,
  isStandIn,
  nameIncludedVolumes,
  ownsAllLabelled,
  removeObservers,
  type Stack,
  savePasswords,
} from './included/take-down.ts';
import type { ActionDependenciesOpener, LeadershipMover } from './leadership-mover.ts';
import { removalArgs } from './remove-services.ts';
import { describeContainers, describeFolders, formatNames, listNames, summariseRemoval } from './take-down-text.ts';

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

export type TakeDownPlan = TakeDownSubject & {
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

/** Decides what is removed, and words that for the user. It changes nothing. @throws StackError */
export async function planTakeDown(engine: ProjectEngine, query: TakeDownQuery): Promise<TakeDownPlan> {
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
  if (query.services?.length) return planServiceRemoval(subject, serviceContainers, query.services);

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

  const deletion = query.volumes ? await planDeletion(subject, query) : null;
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

const listRemoved = ({ containers, uninspected }: TakeDownSubject): readonly ListedContainer[] => [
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
async function planDeletion(
  subject: TakeDownSubject,
  query: TakeDownQuery,
): Promise<Pick<TakeDownPlan, 'volumes' | 'effects' | 'warnings'> & { readonly composeDeletesVolumes: boolean }> {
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

/** Plans the removal of only the named services. @throws StackError `usage` for an unknown service */
async function planServiceRemoval(
  project: TakeDownSubject,
  all: Containers,
  names: readonly string[],
): Promise<TakeDownPlan> {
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
    args: [...removalArgs, ...names],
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

export function formatCommands(plan: TakeDownPlan): readonly string[] {
  const { setup, args, volumes } = plan;
  const format = (...words: readonly string[]): string => joinShellWords(['docker', ...words]);
  if (setup !== null) return [formatComposeCommand(setup.input.project, setup.profiles, args)];

  const names = listNames(listRemoved(plan));
  const commands = names.length === 0 ? [] : [format('stop', ...names), format('rm', ...names)];
  return volumes.length === 0 ? commands : [...commands, format('volume rm', ...volumes)];
}

/** Whether both plans say the same to the user. */
export function isSameTakeDown(confirmed: TakeDownPlan, current: TakeDownPlan): boolean {
  const identify = (plan: TakeDownPlan): string => JSON.stringify([plan.effects, plan.warnings, formatCommands(plan)]);
  return identify(confirmed) === identify(current);
}

type TakeDownOptions = RemovalOptions & {
  readonly mover: LeadershipMover;
  /** Set if the guard wants a snapshot of these containers before they are removed. */
  readonly savedFirst?:
    | {
        readonly containers: readonly string[];
        readonly openDependencies: ActionDependenciesOpener;
        /** The removal goes on even if the snapshot fails. */
        readonly mayFail: boolean;
      }
    | undefined;
};

/** Returns what was removed, or null if nothing was. @throws StackError */
export function takeDown(plan: TakeDownPlan, options: TakeDownOptions): Promise<string | null> {
  const remove = plan.isPartial ? removeServices : removeEverything;
  return rememberLastRuns(plan.engine.platform, plan.containers, () => remove(plan, options));
}

async function removeEverything(plan: TakeDownPlan, options: TakeDownOptions): Promise<string | null> {
  const { remover, name } = plan;
  await removeObservers(remover, name, options);
  await remover.assertComposeProject(name, options.volumes);

  const before = await listResources(plan);
  const hasWork = before.containers.length + before.networks.length + plan.volumes.length > 0;
  const wayBack = hasWork ? await removeProject(plan, before, options) : null;
  const after = hasWork ? await listResources(plan) : before;
  // `forgetStack` deletes the stored passwords, so it must wait until no volume needs them. With `ownsLabel`, a volume
  // that the plan spares is that of another project with the same name, and does not count.
  const remaining = after.volumes.filter((volume) => !plan.ownsLabel || plan.volumes.includes(volume));
  if (options.volumes && remaining.length === 0) await forgetStack(plan);
  const summary = summariseRemoval(before, after);
  return wayBack === null ? summary : `${summary}; ${wayBack}`;
}

/**
 * Lists the project's containers, networks and volumes that exist now. In a user's project, only the planned containers
 * count, because a `docker run` container inherits the project's label from an image that Compose has built.
 */
async function listResources(plan: TakeDownPlan): Promise<ProjectResources> {
  const labelled = await plan.remover.list(plan.name);
  if (plan.ownsLabel) return labelled;
  const volumes = new Set([...labelled.volumes, ...(await plan.remover.findVolumes(plan.volumes))]);
  return { containers: await listRemainingIds(plan), networks: labelled.networks, volumes: [...volumes] };
}

async function listRemainingIds(plan: TakeDownPlan): Promise<readonly string[]> {
  const existing = (await listAllContainersOn(plan.engine.platform)).map(({ container }) => container.id);
  return listRemoved(plan)
    .map(({ container }) => container.id)
    .filter((id) => existing.includes(id));
}

/** Stops the project, and saves the data that only its containers have. Returns how to get that back. @throws StackError */
async function saveContainerData(plan: TakeDownPlan, options: TakeDownOptions): Promise<string | null> {
  const { savedFirst, progress, signal = new AbortController().signal } = options;
  if (savedFirst === undefined) return null;
  const { saveBeforeRemoval } = await import('../snapshots/automatic.ts');
  const { dependencies, close } = await savedFirst.openDependencies(plan.name);
  let hasStopped = false;
  async function stop(): Promise<void> {
    hasStopped = true;
    await runCompose({ ...plan, args: ['stop'] }, options);
    const control = requireCapability(plan.engine.platform, 'control');
    await Promise.all(savedFirst?.containers.map((name) => control.stop(name)) ?? []);
  }

  progress.step('snapshot');
  try {
    const command = await saveBeforeRemoval({ dependencies, log: progress.note, signal }, savedFirst.containers, stop);
    progress.done(command);
    return `to get the data of ${formatFullList(savedFirst.containers)} back: ${command}`;
  } catch (error) {
    if (signal.aborted || !(error instanceof StackError)) throw error;
    if (savedFirst.mayFail) return `no snapshot was saved: ${error.message}`;
    const state = hasStopped ? 'the containers are stopped, but not removed' : 'nothing was removed';
    const message = `${state}: ${error.message}; to go on without a snapshot, run \`paws-top down --allow-data-loss\``;
    throw new StackError('precondition.action-refused', message);
  } finally {
    await close();
  }
}

/** Returns how to get back what was saved first; null if nothing had to be. */
async function removeProject(plan: TakeDownPlan, before: ProjectResources, options: TakeDownOptions) {
  const { engine, remover, name, launch, containers, ownsLabel } = plan;
  if (launch !== null && containers.length > 0) {
    // `remember` saves how the project runs, for the plan of its next start.
    if (plan.uninspected.length === 0) await remember(engine, launch, containers);
    if (!options.volumes) await savePasswords(plan, launch.project, before.volumes);
    if (plan.successors.length > 0) await moveLeadersToCore(plan, launch.project, options);
  }

  options.signal?.throwIfAborted();
  const wayBack = await saveContainerData(plan, options);
  options.progress.step('down');
  const hasComposeRun = await runCompose(plan, options);
  // The engine removes what Compose has left, but not a network or volume that Compose has spared in a user's project.
  const sparesNetworks = hasComposeRun && !ownsLabel;
  const sparesVolumes = sparesNetworks && plan.args.includes('--volumes');
  const left = await listResources(plan);
  const networks = sparesNetworks ? [] : left.networks;
  const volumes = sparesVolumes ? [] : left.volumes.filter((volume) => plan.volumes.includes(volume));
  await remover.remove({ containers: left.containers, networks, volumes }, { ...options, sparesUsed: !ownsLabel });

  const spared = plan.strangers.map(({ container }) => container.id);
  const all = await listAllContainersOn(engine.platform);
  const remaining = all.filter(({ container }) => container.project === name && !spared.includes(container.id));
  if (remaining.length > 0)
    throw new StackError('rejected.containers-remain', `could not remove ${formatNames(remaining)}`);
  return wayBack;
}

async function removeServices(plan: TakeDownPlan, options: TakeDownOptions): Promise<string | null> {
  const { engine, remover, name, launch, successors } = plan;
  const containers = listRemoved(plan);
  const withVolumes = false;
  await remover.assertComposeProject(name, withVolumes);
  if (containers.length === 0) return null;
  options.progress.step('down');
  if (successors.length > 0) await options.mover.move(name, new Set(successors));
  await runCompose(plan, options);
  await remover.remove({ containers: await listRemainingIds(plan), networks: [], volumes: [] }, options);
  const remaining = await listAllContainersOn(engine.platform);
  const areAllInspected = plan.uninspected.length === 0 && selectUninspected(remaining, name).length === 0;
  if (launch !== null && areAllInspected) await remember(engine, launch, remaining.filter(isInspected));
  return `removed ${formatNames(containers)}`;
}

/**
 * Compose stops dependents first, and runs the services' stop hooks. Returns false if it cannot read the files.
 * @throws StackError if it fails, as it does to keep the data when a hook has failed
 */
async function runCompose(
  { engine, name, setup, args }: TakeDownPlan,
  { progress, signal }: RemovalOptions,
): Promise<boolean> {
  if (setup === null) return false;
  const redact = createInputRedactor(setup.input);
  const shown = new Set<string>();

  function onLine(line: string): void {
    progress.detail(parseComposeProgressLine(line, name) ?? '');
    // Compose reports what it spares as progress (pkg/compose/down.go).
    const [warning] = line.includes('still in use')
      ? [line.trim().replace(/\s+Resource/, '')]
      : parseComposeWarnings(line);
    if (warning === undefined || shown.has(warning)) return;
    shown.add(warning);
    progress.note(`warning: ${redact(warning)}`);
  }

  const compose = createInputRunner(engine, setup.input, setup.profiles);
  const result = await compose(args, { signal, onLine });
  if (result.exitCode === 0) return true;
  const hint = 'what it has not removed stays; correct the cause, and try again';
  throw new StackError('rejected.command-failed', `Compose failed: ${redact(lastOutputLines(result, 1))}; ${hint}`);
}

/**
 * Moves leadership to the members that are in every profile, and stops the others, so that any profile can start from
 * the data. If the move fails, `up` later starts the extra members that it needs.
 */
async function moveLeadersToCore(
  { engine, containers }: TakeDownPlan,
  project: ComposeProject,
  { mover, progress, signal }: TakeDownOptions,
): Promise<void> {
  const core = servicesInEveryProfile(project);
  progress.step('leaders');
  try {
    const count = await mover.move(project.name, core);
    const outcome = count === 0 ? 'already on' : `moved ${count} to`;
    progress.done(`${outcome} members that are in every profile`);
  } catch (error) {
    signal?.throwIfAborted();
    if (!(error instanceof StackError)) throw error;
    const consequence = 'if the next `up` uses a smaller profile, it will temporarily start extra members';
    progress.note(`cannot move the leaders (${error.message}); ${consequence}`);
    return;
  }

  progress.step('stop');
  const nonCore = nonCoreContainers(containers, core);
  const stopping = `${plural(nonCore.length, 'container')} outside the smallest profile`;
  progress.detail(stopping);
  await engine.cli(['stop', ...nonCore.map(({ container }) => container.id)], { signal });
  progress.done(stopping);
}
