/** Brings back the previous profiles after a start that has failed. */
import { formatFullList } from '../../../base/format.ts';
import { servicesInAnyProfile } from '../../../platform/compose/compose-file.ts';
import type { ProjectEngine } from '../../../platform/compose/project/config.ts';
import { listServiceContainers } from '../../../platform/compose/project/find.ts';
import { listConfiguredProfiles } from '../../../platform/compose/project/profiles.ts';
import type { ContainerDetails } from '../../../platform/container.ts';
import type { ActionDependencies, ComposeDependencies } from '../../../systems/contract/actions/types.ts';
import { remember } from '../apply.ts';
import { type Execution, executeChanges, waitForChange } from '../execute.ts';
import { assertRemovalIsSafe } from '../guard.ts';
import { isAlive } from '../select.ts';
import type { ProfilePlan } from './plan.ts';
import { prepareProfileStart } from './plan-input.ts';
import { findDeparting, listEarlyRemovals, openRemovalRunner, removeServiceContainers } from './remove-services.ts';

type FailedChange = {
  readonly dependencies: ActionDependencies;
  readonly engine: ProjectEngine;
  readonly plan: ProfilePlan;
  /** The project and its containers before the change. */
  readonly before: ComposeDependencies;
  readonly execution: Execution;
};

const listServices = (containers: readonly ContainerDetails[]): readonly string[] => [
  ...new Set(containers.map(({ container }) => container.service ?? '')),
];

/** Removes what only the new profiles have, and starts again what made way for it. @throws StackError */
export async function revertProfileChange(failed: FailedChange): Promise<void> {
  const { dependencies, engine, plan, before, execution } = failed;
  const profiles = plan.profiles.before;
  const profilesOff = listConfiguredProfiles(before.project).filter((name) => !profiles.includes(name));
  const rememberChoice = async () =>
    remember(engine, before, await dependencies.containers(), { profiles, profilesOff });

  const previous = listServiceContainers(before.containers, before.project.name);
  // A watcher must know that the profile is off before its containers go.
  await rememberChoice();
  await removeAddedServices(failed, previous);
  await rememberChoice();

  const removed = findDeparting({ steps: listEarlyRemovals(plan) }, previous);
  const names = listServices(removed.filter(({ container }) => isAlive(container)));
  if (names.length === 0) return;
  const containers = await dependencies.platform.list(before.project.name);
  const change = await prepareProfileStart({ engine }, { ...before, containers }, profiles, names);
  for (const loss of change.plan.losses) execution.progress.note(loss);
  for (const applied of await executeChanges([change], execution)) await waitForChange(applied, execution);
}

async function removeAddedServices(
  { dependencies, engine, plan, before: { project }, execution }: FailedChange,
  previous: readonly ContainerDetails[],
): Promise<void> {
  const { platform, cli } = dependencies;
  const enabled = servicesInAnyProfile(project.file, plan.profiles.before).map(({ name }) => name);
  const kept = [...enabled, ...listServices(previous)];
  const names = plan.starts.map(({ service }) => service).filter((name) => !kept.includes(name));
  const select = (all: readonly ContainerDetails[]) =>
    listServiceContainers(all, project.name).filter(({ container }) => names.includes(container.service ?? ''));

  const all = await dependencies.containers();
  const added = select(all);
  if (added.length === 0) return;
  await assertRemovalIsSafe({ platform, project: project.name, select }, execution);
  execution.progress.note(`removing ${formatFullList(listServices(added))} again`);
  const compose = await openRemovalRunner(engine, project, all);
  const containers = added.map(({ container }) => ({ name: container.name, service: container.service ?? '' }));
  await removeServiceContainers({ cli, compose, containers, signal: execution.progress.signal });
}
