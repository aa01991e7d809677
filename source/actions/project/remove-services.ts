/** Stops and removes containers one by one, and keeps their named volumes. */
import { shell } from '../../base/quoting.ts';
import { type ComposeProject, type RunCompose, requireZeroExitCode } from '../../platform/compose/compose.ts';
import { createInputRunner, formatComposeCommand, type ProjectEngine } from '../../platform/compose/project/config.ts';
import { readLaunch, toRemovalInput } from '../../platform/compose/project/launch.ts';
import { traitsOf } from '../../platform/compose/project/traits.ts';
import type { Departure } from './types.ts';

type Container = Pick<Departure, 'name' | 'service'>;

/** Compose's `down SERVICE` would also remove the dependents. */
export const removalArgs = ['rm', '--stop', '--force'];

/** Returns the removal commands as shown in a plan. */
export const formatRemoveCommands = (project: ComposeProject, { name, service }: Container): string =>
  traitsOf(project).hasUserFiles
    ? formatComposeCommand(project, [], [...removalArgs, service])
    : shell`docker stop ${name}; docker rm ${name}`;

/** A user's files may have stop hooks, which only Compose runs. */
async function openRemovalRunner(engine: ProjectEngine, project: ComposeProject): Promise<RunCompose | null> {
  if (!traitsOf(project).hasUserFiles) return null;
  const launch = await readLaunch(engine, project, await engine.platform.list(project.name));
  return createInputRunner(engine, toRemovalInput(launch), launch.profiles);
}

/**
 * Keeps the given order. Missing containers are ignored.
 * @throws StackError, or the signal's reason when aborted, which may leave the current container stopped
 */
export async function removeServiceContainers(options: {
  readonly engine: ProjectEngine;
  readonly project: ComposeProject;
  readonly containers: readonly Container[];
  readonly onRemove?: ((service: string) => void) | undefined;
  readonly signal?: AbortSignal | undefined;
}): Promise<void> {
  const { engine, project, containers, onRemove, signal } = options;
  const compose = await openRemovalRunner(engine, project);
  for (const { name, service } of containers) {
    signal?.throwIfAborted();
    onRemove?.(service);
    if (compose !== null) {
      const removal = await compose([...removalArgs, service], { signal, timeoutMs: removeTimeoutMs });
      requireZeroExitCode(removal, `removing ${service} with Compose`);
      continue;
    }
    for (const [verb, gerund] of Object.entries({ stop: 'stopping', rm: 'removing' })) {
      const result = await engine.cli([verb, name], { signal, timeoutMs: removeTimeoutMs });
      if (!/no such container/i.test(result.stderr)) requireZeroExitCode(result, `${gerund} ${service}`);
    }
  }
}

/** Longer than any container's stop grace period. */
const removeTimeoutMs = 120_000;
