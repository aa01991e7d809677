import { nonCoreContainers, servicesInEveryProfile } from '../../actions/stack-core.ts';
import { ignoreError } from '../../base/debug.ts';
import { StackError } from '../../base/errors.ts';
import { plural } from '../../base/format.ts';
import { lastOutputLines, type RunSubprocess } from '../../base/run.ts';
import {
  type ComposeProject,
  createComposeRunner,
  findCompose,
  loadComposeProject,
  parseComposeProgressLine,
} from '../../platform/compose/compose.ts';
import { listComposeProfiles } from '../../platform/compose/compose-file.ts';
import type { ProjectResources, ResourceRemover } from '../../platform/compose/engine.ts';
import { findComposeProject } from '../../platform/compose/project/find.ts';
import { removeSavedAddresses } from '../../platform/compose/saved-addresses.ts';
import { ensureSecrets, removeSecrets } from '../../platform/compose/secrets.ts';
import { observabilityLabel } from '../../platform/compose/shipped.ts';
import { connectPlatform } from '../../platform/connect.ts';
import type { ContainerDetails } from '../../platform/container.ts';
import { createEngineCliRunners } from '../../platform/engine-cli.ts';
import type { Platform } from '../../platform/platform.ts';
import { openResourceRemover } from '../../platform/providers.ts';
import { observabilityProjectName } from '../../systems/find/dashboards.ts';
import { recogniseContainerRole } from '../../systems/find/recognise.ts';
import { stopMetricsProcess } from '../metrics/metrics-process.ts';
import { announceProject } from '../target/announce.ts';
import { runStackCommand } from '../until-aborted.ts';
import { assertRemovalIsSafe } from './guard-removal.ts';
import { createLeadershipMover, type LeadershipMover, listMovableSystems } from './leadership-mover.ts';
import { createProgressReporter, type ProgressReporter } from './progress.ts';
import type { StackCommandOptions } from './up.ts';

export type DownOptions = StackCommandOptions & {
  readonly volumes: boolean;
  /** Skips the confirmation that deleting the data on a cluster needs. */
  readonly yesRemote?: boolean;
};

/**
 * Removes a project's containers and network; with `volumes`, also its data and secrets. Uses Compose, or removes by
 * label if the containers' Compose file is gone. Returns 0 on success or if nothing exists, 1 on failure, 130 if
 * interrupted. @throws StackError `usage` (64), `no-engine` or `not-permitted` (69)
 */
export async function down(options: DownOptions): Promise<number> {
  const { env, stderr, signal } = options;
  const progress = createProgressReporter({ output: stderr, env, color: options.color });
  const mover = createLeadershipMover({ ...options, progress });
  let platform: Platform | null = null;
  const interruptHint = 'run `paws-top down` again to continue';
  return runStackCommand({ stderr, signal, progress, mover, interruptHint, failureKinds: ['rejected'] }, async () => {
    const connect = options.connect ?? connectPlatform;
    platform = await connect(options);
    return takeDown(options, platform, mover, progress);
  }).finally(() => platform?.close());
}

type Teardown = DownOptions & { readonly remover: ResourceRemover; readonly progress: ProgressReporter };

async function takeDown(
  options: DownOptions,
  platform: Platform,
  mover: LeadershipMover,
  progress: ProgressReporter,
): Promise<number> {
  const { env, stderr } = options;
  const tools = createEngineCliRunners(platform, options);
  const remover = await openResourceRemover(platform, tools.cli);
  const teardown = { ...options, remover, progress };
  // `target` is the project that the flags select. `project`, below, has the files that its containers were created
  // from.
  const target = await loadComposeProject(options);
  announceProject(stderr, target.name);
  if (!options.volumes) await assertRemovalIsSafe({ platform, project: target.name, select: (all) => all }, teardown);
  if (target.isShipped) await removeObservability(teardown, target.name);
  await remover.assertComposeProject(target.name, options.volumes);

  const listResources = () => remover.list(target.name);
  const before = await listResources();
  if (countResources(before, options.volumes) === 0) {
    if (options.volumes) await forgetStack(env, target.name, platform);
    const kept = before.volumes.length === 0 ? '' : `; kept ${plural(before.volumes.length, 'volume')}`;
    stderr.write(`nothing to remove for "${target.name}"${kept}\n`);
    return 0;
  }

  const containers = (await platform.list()).filter(({ container }) => container.project === target.name);
  // Null if the Compose files that created the containers can no longer be read.
  const project = await findComposeProject({ ...options, project: target.name, containers }).catch(
    ignoreError('read the Compose project', null),
  );

  // Leadership does not matter if the data is being deleted.
  if (project !== null && !options.volumes) {
    if (project.isShipped) await saveSecrets(env, platform, project, containers, before.volumes);
    await moveLeadersToCoreMembers({ project, containers, mover, progress, cli: tools.cli, signal: options.signal });
  }

  progress.step('down');
  const hasComposeSucceeded = project !== null && (await removeWithCompose(teardown, project, tools.run));
  const isAllRemoved = hasComposeSucceeded && countResources(await listResources(), options.volumes) === 0;
  // Whatever Compose could not remove is removed directly through the engine.
  if (!isAllRemoved) await remover.remove(await listResources(), teardown);
  if (options.volumes) await forgetStack(env, target.name, platform);
  progress.done(formatSummary(before, options.volumes));
  return 0;
}

/** Removes the state that belongs to a stack's data. */
async function forgetStack(env: NodeJS.ProcessEnv, stack: string, platform: Platform): Promise<void> {
  await removeSecrets(env, stack, platform);
  await removeSavedAddresses({ env, stack, engine: platform.address });
}

/** Removes the observability containers. This must run first, because they are attached to the stack's network. */
async function removeObservability(options: Teardown, stack: string): Promise<void> {
  const { remover, progress } = options;
  await stopMetricsProcess(options.env, stack);
  const resources = await remover.list(observabilityProjectName(stack), observabilityLabel);
  if (countResources(resources, options.volumes) === 0) return;

  progress.step('observe');
  await remover.remove(resources, options);
  progress.done(formatSummary(resources, options.volumes));
}

/** Saves the passwords that the kept volumes need. If another user started the stack, only the containers may have them. */
async function saveSecrets(
  env: NodeJS.ProcessEnv,
  platform: Platform,
  { file, name: project, variables: userVariables }: ComposeProject,
  containers: readonly ContainerDetails[],
  volumes: readonly string[],
): Promise<void> {
  const options = { file, project, env, platform, userVariables, containers, volumes: async () => volumes };
  await ensureSecrets(options).catch((error) => {
    if (!(error instanceof StackError)) throw error; // otherwise the passwords are already lost, which `up` reports
  });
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

async function removeWithCompose(options: Teardown, project: ComposeProject, run: RunSubprocess): Promise<boolean> {
  const { progress } = options;
  const composeCli = await findCompose(run);
  if (composeCli === null) return false;

  const profiles = listComposeProfiles(project.file);
  const compose = createComposeRunner(run, { command: composeCli.command, project, env: options.env, profiles });
  const result = await compose(['down', '--remove-orphans', ...(options.volumes ? ['--volumes'] : [])], {
    signal: options.signal,
    onLine: (line) => progress.detail(parseComposeProgressLine(line, project.name) ?? ''),
  });
  if (result.exitCode !== 0)
    progress.note(`Compose failed (${lastOutputLines(result, 1)}); removing the containers directly`);
  return result.exitCode === 0;
}

/**
 * Before shutdown, moves leadership to the core members (those in every profile) and stops the others, so that any
 * profile can start from the data. If the move fails, prints a note; `up` then starts the extra members it needs.
 */
export async function moveLeadersToCoreMembers(options: {
  readonly project: Pick<ComposeProject, 'name' | 'file'>;
  readonly containers: readonly ContainerDetails[];
  readonly mover: LeadershipMover;
  readonly progress: ProgressReporter;
  readonly cli: RunSubprocess;
  readonly signal?: AbortSignal | undefined;
}): Promise<void> {
  const { project, containers, mover, progress, cli, signal } = options;
  const core = servicesInEveryProfile(project);
  const nonCore = nonCoreContainers(containers, core);
  const nonCoreRoles = nonCore.map(recogniseContainerRole);
  const movableSystems = await listMovableSystems();
  if (!movableSystems.some((system) => nonCoreRoles.includes(system))) return;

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
  const stopping = `${plural(nonCore.length, 'container')} outside the smallest profile`;
  progress.detail(stopping);
  await cli(['stop', ...nonCore.map(({ container }) => container.id)], { signal });
  progress.done(stopping);
}
