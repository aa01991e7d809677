import type { RunSubprocess } from '../../../base/process/run.ts';
import type { ContainerRole } from '../../../base/topology.ts';
import { compareByName } from '../../../base/topology.ts';
import type { ComposeProject, RunCompose } from '../../../platform/compose/compose.ts';
import { requireZeroExitCode } from '../../../platform/compose/compose.ts';
import {
  createInputRunner,
  formatComposeCommand,
  type ProjectEngine,
} from '../../../platform/compose/project/config.ts';
import { readLaunch, toRemovalInput } from '../../../platform/compose/project/launch.ts';
import { traitsOf } from '../../../platform/compose/project/traits.ts';
import type { ContainerDetails } from '../../../platform/container.ts';
import { systemNames } from '../../../systems/by-system.ts';
import type { ProfileChangeStep } from '../../../systems/contract/actions/scale-down.ts';

export type DepartingContainer = {
  readonly name: string;
  readonly service: string;
  readonly role: ContainerRole;
  /** Whether it is a synchronous replica. Other members are removed first, so that commits do not stall twice. */
  readonly isSynchronous: boolean;
};

/** Returns the containers that a plan removes. */
export function findDeparting(
  { steps }: { readonly steps: readonly ProfileChangeStep[] },
  containers: readonly ContainerDetails[],
): readonly ContainerDetails[] {
  const departing = steps.filter(({ kind }) => kind === 'remove').flatMap(({ names }) => names);
  return containers.filter(({ container, origin }) => departing.includes(container.service ?? '') && !origin.isOneOff);
}

/** Returns the removals that make way for the start. */
export function listEarlyRemovals({
  steps,
}: {
  readonly steps: readonly ProfileChangeStep[];
}): readonly ProfileChangeStep[] {
  const startIndex = steps.findIndex(({ kind }) => kind === 'start');
  return steps.filter(({ kind }, index) => kind === 'remove' && index < startIndex);
}

export function sortInRemovalOrder<Item extends DepartingContainer>(containers: readonly Item[]): readonly Item[] {
  return containers.toSorted(
    (a, b) =>
      order.indexOf(a.role) - order.indexOf(b.role) ||
      Number(a.isSynchronous) - Number(b.isSynchronous) ||
      compareByName(b, a),
  );
}

/** Removal order: clients before servers, Sentinels before Redis (to avoid a failover), and etcd last. */
const order: readonly ContainerRole[] = [null, 'backend', ...systemNames.toReversed()];

/** Compose's `down SERVICE` would also remove the dependents. */
export const removalArgs = ['rm', '--stop', '--force'];

/** Returns the removal commands as shown in a plan. */
export const formatRemoveCommands = (project: ComposeProject, { name, service }: DepartingContainer): string =>
  traitsOf(project).hasUserFiles
    ? formatComposeCommand(project, [], [...removalArgs, service])
    : `docker stop ${name}; docker rm ${name}`;

/** A user's files may have stop hooks, which only Compose runs. */
export async function openRemovalRunner(
  engine: ProjectEngine,
  project: ComposeProject,
  containers: readonly ContainerDetails[],
): Promise<RunCompose | null> {
  if (!traitsOf(project).hasUserFiles) return null;
  const launch = await readLaunch(engine, project, containers);
  return createInputRunner(engine, toRemovalInput(launch), launch.profiles);
}

/**
 * Stops and removes the containers in the given order and keeps their volumes. Missing containers are ignored.
 * @throws StackError, or the signal's reason when aborted, which may leave the current container stopped
 */
export async function removeServiceContainers(options: {
  readonly cli: RunSubprocess;
  readonly compose?: RunCompose | null;
  readonly containers: readonly Pick<DepartingContainer, 'name' | 'service'>[];
  readonly onRemove?: (service: string) => void;
  readonly signal?: AbortSignal | undefined;
}): Promise<void> {
  const { cli, containers, onRemove = () => {}, signal } = options;
  for (const { name, service } of containers) {
    signal?.throwIfAborted();
    onRemove(service);
    if (options.compose) {
      const removal = await options.compose([...removalArgs, service], { signal, timeoutMs: removeTimeoutMs });
      requireZeroExitCode(removal, `removing ${service} with Compose`);
      continue;
    }
    for (const [verb, gerund] of Object.entries({ stop: 'stopping', rm: 'removing' })) {
      const result = await cli([verb, name], { signal, timeoutMs: removeTimeoutMs });
      if (!/no such container/i.test(result.stderr)) requireZeroExitCode(result, `${gerund} ${service}`);
    }
  }
}

/** Longer than any container's stop grace period. */
const removeTimeoutMs = 120_000;
