import { StackError } from '../../../base/errors.ts';
import { plural } from '../../../base/format.ts';
import type { ComposeProject } from '../../../platform/compose/compose.ts';
import type { ComposeService } from '../../../platform/compose/compose-file.ts';
import type { ContainerDetails } from '../../../platform/container.ts';
import type { ActionDependencies } from '../../../systems/contract/actions/types.ts';
import { recogniseContainerRole } from '../../../systems/find/recognise.ts';
import type { LeadershipMover } from '../leadership-mover.ts';
import { waitForUnblockedProfilePlan } from '../profile/ready.ts';
import {
  type DepartingContainer,
  openRemovalRunner,
  removeServiceContainers,
  sortInRemovalOrder,
} from '../profile/remove-services.ts';
import { runProfileChange } from '../profile/run.ts';
import type { UpContext } from './context.ts';
import { toProjectEngine } from './context.ts';

export type ContainerOutsideProfile = DepartingContainer & { readonly isRunning: boolean };

/** Returns the containers of services that are in the Compose file but not in the target profile, in removal order. */
export function findContainersOutsideProfile(
  project: Pick<ComposeProject, 'name' | 'file'>,
  staying: readonly ComposeService[],
  containers: readonly ContainerDetails[],
): readonly ContainerOutsideProfile[] {
  const declaredNames = new Set(project.file.services.map(({ name }) => name));
  const stayingNames = new Set(staying.map(({ name }) => name));

  const leaving: ContainerOutsideProfile[] = [];
  for (const details of containers.filter(({ origin }) => !origin.isOneOff)) {
    const { name, service, state, project: owner } = details.container;
    if (owner !== project.name || service === null || !declaredNames.has(service) || stayingNames.has(service))
      continue;
    const role = recogniseContainerRole(details);
    leaving.push({ name, service, role, isSynchronous: false, isRunning: state === 'running' });
  }

  return sortInRemovalOrder(leaving);
}

/**
 * Moves leadership to the remaining members, then stops and removes the containers outside the profile one by one,
 * keeping their volumes. Changes nothing if leadership cannot be moved. @throws StackError
 */
export async function removeContainersOutsideProfile(
  options: UpContext & { readonly leaving: readonly ContainerOutsideProfile[]; readonly mover: LeadershipMover },
): Promise<void> {
  const { setup, project, progress, leaving, mover, signal } = options;
  progress.step('remove');
  const names = leaving.map(({ service }) => service);
  progress.note(`removing containers that are not in the profile (named volumes are kept): ${names.join(', ')}`);

  // Only a running cluster member can be a leader; unrecognised containers (null) and the sample backend cannot. A
  // profile change moves leadership, and also removes the containers.
  const hasRunningMember = leaving.some(({ role, isRunning }) => isRunning && role !== null && role !== 'backend');
  if (hasRunningMember) {
    await mover.withDependencies(project.name, (dependencies) => changeProfile(dependencies, options));
  } else {
    let count = 0;
    const onRemove = (service: string): void => {
      count += 1;
      progress.detail(`${service} (${count} of ${leaving.length})`);
    };
    const compose = await openRemovalRunner(toProjectEngine(options), project, await setup.platform.list(project.name));
    await removeServiceContainers({ cli: setup.cli, compose, containers: leaving, onRemove, signal });
  }
  progress.done(`removed ${plural(leaving.length, 'container')}`);
}

/** How long a profile change waits to become possible: two lease periods plus the Sentinels' wait for a new master. */
const profileTimeoutMs = 60_000;

/** Switches to the profile once the remaining members can take over. @throws StackError with the blocking reason */
async function changeProfile(
  dependencies: ActionDependencies,
  { profile, progress, signal = new AbortController().signal }: UpContext,
): Promise<void> {
  const { note: log, detail: onDetail } = progress;
  onDetail('finding the current leaders');
  const plan = await waitForUnblockedProfilePlan(dependencies, profile ?? '', {
    timeoutMs: profileTimeoutMs,
    signal,
    print: log,
  });
  signal.throwIfAborted();
  if (plan.missing.length > 0) throw new StackError(plan.missingCodes[0] ?? 'precondition', plan.missing.join('\n'));
  await runProfileChange({ dependencies, plan, signal, log, onDetail, onStep: ({ text }) => onDetail(text) });
}
