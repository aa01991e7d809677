/** Removes a project's containers and networks. It works from their labels, so the files may be broken or gone. */

import { fallbackOnStackError, StackError } from '../../base/errors.ts';
import { formatFullList, plural, sanitizeLine } from '../../base/format.ts';
import { lastOutputLines } from '../../base/run.ts';
import { type ComposeProject, parseComposeProgressLine } from '../../platform/compose/compose.ts';
import { listComposeProfiles } from '../../platform/compose/compose-file.ts';
import type { ProjectResources, RemovalOptions, ResourceRemover } from '../../platform/compose/engine.ts';
import { createInputRedactor, createInputRunner, type ProjectEngine } from '../../platform/compose/project/config.ts';
import { findComposeProject, type ProjectQuery } from '../../platform/compose/project/find.ts';
import { type ProjectLaunch, readLaunch } from '../../platform/compose/project/launch.ts';
import { ensureSecrets } from '../../platform/compose/secrets.ts';
import { isObservabilityContainer, observabilityLabel } from '../../platform/compose/shipped.ts';
import type { ContainerDetails } from '../../platform/container.ts';
import { openResourceRemover } from '../../platform/providers.ts';
import { observabilityProjectName } from '../../systems/find/dashboards.ts';
import { recogniseContainerRole } from '../../systems/find/recognise.ts';
import { listMovableSystems } from '../operable-systems.ts';
import { remember } from './apply.ts';
import { nonCoreContainers, servicesInEveryProfile } from './core-services.ts';
import { splitForSentences } from './describe.ts';
import type { LeadershipMover } from './leadership-mover.ts';

export const downArgs = ['down', '--remove-orphans'] as const;

export type TakeDownPlan = {
  readonly engine: ProjectEngine;
  readonly name: string;
  /** Null if there are no containers, or the files that created them can no longer be read. */
  readonly launch: ProjectLaunch | null;
  readonly containers: readonly ContainerDetails[];
  /** The members that run in every profile, and that take over from the others first. */
  readonly successors: readonly string[];
  /** Only some services are removed, and the networks stay. */
  readonly isPartial: boolean;
  readonly effects: readonly string[];
};

/** The engine's order varies, and a changed preview needs another confirmation. */
const formatNames = (containers: readonly ContainerDetails[]): string =>
  formatFullList(containers.map(({ container }) => container.name).sort());

export async function planTakeDown(
  engine: ProjectEngine,
  query: Pick<ProjectQuery, 'project' | 'composeFile' | 'folder'>,
  only: readonly string[] = [],
): Promise<TakeDownPlan> {
  const { env, mayFetch, platform } = engine;
  const all = await platform.list();
  const containers = all.filter(({ container }) => container.project === query.project);
  const services = containers.filter(({ origin }) => !origin.isOneOff);
  const oneOffs = containers.filter(({ origin }) => origin.isOneOff);
  const observers = all.filter(
    (details) =>
      details.container.project === observabilityProjectName(query.project) && isObservabilityContainer(details),
  );

  const read = async () =>
    readLaunch(engine, await findComposeProject({ ...query, containers, env, mayFetch }), containers);
  const launch = services.length === 0 ? null : await read().catch(fallbackOnStackError(null));
  if (only.length > 0) return planRemoval({ engine, name: query.project, launch }, services, only);

  const successors = launch === null ? [] : await findSuccessors(launch.project, services);
  const variables = new Set(launch?.services.flatMap(({ shellValues }) => Object.keys(shellValues)));
  const lostVariables = [...variables].filter((name) => env[name] === undefined);
  const byFolder = Map.groupBy(services, ({ origin }) => origin.folder);

  const effects: string[] = [];
  for (const names of splitForSentences(containers.map(({ container }) => container.name).sort()))
    effects.push(`Stops and removes ${plural(names.length, 'container')}: ${formatFullList(names)}.`);
  if (oneOffs.length > 0) effects.push(`That includes ${formatNames(oneOffs)}, which docker compose run has started.`);
  const [folder] = byFolder.keys();
  // A worktree's project may have the same name.
  if (byFolder.size === 1 && folder !== undefined && !services[0]?.origin.isShipped)
    effects.push(`The project was started from ${folder}.`);
  if (byFolder.size > 1)
    effects.push(...[...byFolder].map(([path, group]) => `${formatNames(group)} came from ${path}.`).sort());
  if (successors.length > 0)
    effects.push(`Leadership first moves to ${formatFullList(successors)}, so that any profile can be started later.`);
  if (observers.length > 0) effects.push(`Also removes ${formatNames(observers)}, which --observe has started.`);
  if (lostVariables.length > 0)
    effects.push(
      `Cannot keep the value of ${formatFullList(lostVariables)}, which came from the shell. Set it again for the next start.`,
    );
  return {
    engine,
    name: query.project,
    launch,
    containers,
    successors,
    isPartial: false,
    effects: effects.map(sanitizeLine),
  };
}

/** @throws StackError `usage` for an unknown service */
async function planRemoval(
  project: Pick<TakeDownPlan, 'engine' | 'name' | 'launch'>,
  all: readonly ContainerDetails[],
  names: readonly string[],
): Promise<TakeDownPlan> {
  const declared = project.launch?.services.map((service) => service.declared) ?? [];
  const existing = all.map(({ container }) => container.service ?? '');
  const unknown = names.find((name) => !existing.includes(name) && !declared.some((service) => service.name === name));
  if (unknown !== undefined && all.length > 0)
    throw new StackError('usage.unknown-service', `"${project.name}" has no service "${unknown}"`);

  const containers = all.filter(({ container }) => names.includes(container.service ?? ''));
  const staying = all.filter((details) => !containers.includes(details));
  const movableSystems = await listMovableSystems(all.map(recogniseContainerRole));
  const roles = movableSystems.filter((system) => containers.map(recogniseContainerRole).includes(system));
  const hasPeers = staying.some((details) => roles.some((role) => role === recogniseContainerRole(details)));
  const successors = hasPeers ? staying.map(({ container }) => container.service ?? '') : [];
  const dependents = declared.filter(
    ({ name, dependsOn }) =>
      existing.includes(name) && !names.includes(name) && dependsOn.some(({ service }) => names.includes(service)),
  );

  const effects = containers.length === 0 ? [] : [`Stops and removes ${formatNames(containers)}.`];
  if (hasPeers) effects.push('Leadership first moves to the members that stay.');
  if (containers.length > 0 && dependents.length > 0)
    effects.push(`Leaves the dependent ${formatFullList(dependents.map(({ name }) => name))} in place.`);
  return { ...project, containers, successors, isPartial: true, effects: effects.map(sanitizeLine) };
}

async function findSuccessors(
  project: ComposeProject,
  containers: readonly ContainerDetails[],
): Promise<readonly string[]> {
  const core = servicesInEveryProfile(project);
  const nonCoreRoles = nonCoreContainers(containers, core).map(recogniseContainerRole);
  const movableSystems = await listMovableSystems(containers.map(recogniseContainerRole));
  const systems = movableSystems.filter((system) => nonCoreRoles.includes(system));
  const members = containers.filter((details) => systems.some((system) => system === recogniseContainerRole(details)));
  return [...core].filter((service) => members.some(({ container }) => container.service === service));
}

/** Adds what becomes of the data. `deletedVolumes` is null if the volumes are kept. */
export function describeTakeDown(
  { effects }: TakeDownPlan,
  deletedVolumes: readonly string[] | null,
): readonly string[] {
  if (deletedVolumes?.length) return [...effects, `Deletes the data in ${formatFullList(deletedVolumes)}.`];
  if (effects.length === 0) return [];
  return [...effects, deletedVolumes === null ? 'Named volumes are kept.' : 'Deletes their data.'];
}

type TakeDownOptions = RemovalOptions & { readonly mover: LeadershipMover };

/** With `volumes`, also deletes the data. Returns what was removed, or null if nothing existed. @throws StackError */
export async function takeDown(plan: TakeDownPlan, options: TakeDownOptions): Promise<string | null> {
  const { engine, name, launch, containers } = plan;
  const { volumes, progress } = options;
  const remover = await openResourceRemover(engine.platform, engine.cli);
  if (plan.isPartial) return removeServices(plan, remover, options);
  await removeObservability(remover, name, options);
  await remover.assertComposeProject(name, volumes);

  const before = await remover.list(name);
  if (countResources(before, volumes) === 0) return null;
  if (launch !== null) await remember(engine, launch, containers);
  // Leadership and passwords do not matter if the data is being deleted.
  if (launch !== null && !volumes) {
    if (launch.project.isShipped) await saveSecrets(plan, launch.project, before.volumes);
    if (plan.successors.length > 0) await moveLeadersToCore(plan, launch.project, options);
  }

  options.signal?.throwIfAborted();
  progress.step('down');
  if (launch !== null) await removeWithCompose(engine, launch, options);
  // Whatever Compose could not remove is removed directly through the engine.
  await remover.remove(await remover.list(name), options);

  const remaining = (await engine.platform.list()).filter(({ container }) => container.project === name);
  if (remaining.length > 0)
    throw new StackError('rejected.containers-remain', `could not remove ${formatNames(remaining)}`);
  return formatSummary(before, volumes);
}

async function removeServices(
  { engine, name, launch, containers, successors }: TakeDownPlan,
  remover: ResourceRemover,
  options: TakeDownOptions,
): Promise<string | null> {
  await remover.assertComposeProject(name, false);
  if (containers.length === 0) return null;
  options.progress.step('down');
  if (successors.length > 0) await options.mover.move(name, new Set(successors));
  await remover.remove(
    { containers: containers.map(({ container }) => container.id), networks: [], volumes: [] },
    options,
  );
  if (launch !== null) await remember(engine, launch, await engine.platform.list());
  return `removed ${formatNames(containers)}`;
}

/** This must run first, because these containers are attached to the stack's network. */
async function removeObservability(remover: ResourceRemover, stack: string, options: RemovalOptions): Promise<void> {
  const resources = await remover.list(observabilityProjectName(stack), observabilityLabel);
  if (countResources(resources, options.volumes) === 0) return;

  options.progress.step('observe');
  await remover.remove(resources, options);
  options.progress.done(formatSummary(resources, options.volumes));
}

/** Saves the passwords that the kept volumes need. If another user started the stack, only the containers may have them. */
async function saveSecrets(
  { engine, name, containers }: TakeDownPlan,
  { file, variables }: ComposeProject,
  volumes: readonly string[],
): Promise<void> {
  const { env, platform } = engine;
  const options = {
    file,
    project: name,
    env,
    platform,
    userVariables: variables,
    containers,
    volumes: async () => volumes,
  };
  // After a failure, the passwords were already lost, which `up` reports.
  await ensureSecrets(options).catch(fallbackOnStackError(null));
}

function countResources({ containers, networks, volumes }: ProjectResources, withVolumes: boolean): number {
  return containers.length + networks.length + (withVolumes ? volumes.length : 0);
}

function formatSummary({ containers, networks, volumes }: ProjectResources, withVolumes: boolean): string {
  const removed = `removed ${plural(containers.length, 'container')}, ${plural(networks.length, 'network')}`;
  if (volumes.length === 0) return removed;

  const volumeCount = plural(volumes.length, 'volume');
  return withVolumes ? `${removed}, ${volumeCount}` : `${removed}; kept ${volumeCount}`;
}

/** Compose stops dependents first, and runs the services' stop hooks. */
async function removeWithCompose(
  engine: ProjectEngine,
  { project, services }: ProjectLaunch,
  { volumes, progress, signal }: RemovalOptions,
): Promise<void> {
  const isInstalled = await engine.compose().then(Boolean, fallbackOnStackError(false));
  if (!isInstalled) return;

  const input = { project, values: Object.assign({}, ...services.map(({ shellValues }) => shellValues)) };
  const compose = createInputRunner(engine, input, listComposeProfiles(project.file));
  const onLine = (line: string): void => progress.detail(parseComposeProgressLine(line, project.name) ?? '');
  const result = await compose([...downArgs, ...(volumes ? ['--volumes'] : [])], { signal, onLine });
  if (result.exitCode === 0) return;
  const reason = createInputRedactor(input)(lastOutputLines(result, 1));
  progress.note(`Compose failed (${reason}); removing the containers directly`);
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
