import { StackError } from '../../base/errors.ts';
import { warnOnce } from '../../base/warnings.ts';
import type { ComposeProject } from '../../platform/compose/compose.ts';
import type { ComposeInput, ProjectEngine } from '../../platform/compose/project/config.ts';
import { type LaunchedService, type ProjectLaunch, readLaunch } from '../../platform/compose/project/launch.ts';
import { listConfiguredProfiles } from '../../platform/compose/project/profiles.ts';
import { type LaunchChoice, rememberLaunch } from '../../platform/compose/project/remember.ts';
import type { ContainerDetails } from '../../platform/container.ts';
import { policyOf } from '../included/policy.ts';

/**
 * Saves how a user's project now runs, for the next plan. `inputs` are those with which Compose has run. The change has
 * been made, so a failure is only a warning.
 */
export async function remember(
  engine: ProjectEngine,
  { project }: Pick<ProjectLaunch, 'project'>,
  containers: readonly ContainerDetails[],
  choice?: LaunchChoice,
  inputs: readonly ComposeInput[] = [],
): Promise<void> {
  if (!policyOf(project).hasUserFiles) return;
  try {
    const given = inputs.map(({ values }) => values);
    const launch = await readLaunch(engine, project, containers, 'labels', given);
    await rememberLaunch(engine.env, launch, choice);
  } catch (error) {
    if (!(error instanceof StackError)) throw error;
    warnOnce(`cannot remember how "${project.name}" was started: ${error.message}`);
  }
}

/**
 * Stores which profiles are active. Call it both before and after a removal, because a screen that watches the stack must
 * know that a profile is off before its containers disappear. After a rollback, `undone` has the services as they were
 * before the failed start, so that the containers of that start are not remembered.
 */
export async function rememberProfiles(
  engine: ProjectEngine,
  project: ComposeProject,
  profiles: readonly string[],
  undone: readonly LaunchedService[] = [],
): Promise<void> {
  const profilesOff = listConfiguredProfiles(project).filter((name) => !profiles.includes(name));
  await remember(engine, { project }, await engine.platform.list(project.name), { profiles, profilesOff, undone });
}
