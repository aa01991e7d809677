import type { ComposeProject } from '../platform/compose/compose.ts';
import type { ComposeService } from '../platform/compose/compose-file.ts';
import type { ComposeEngine } from '../platform/compose/engine.ts';
import type { StepProgress } from '../platform/deployment.ts';
import { assertUnblocked } from './blockers.ts';

type Start = {
  readonly project: ComposeProject;
  readonly profile: string | null;
  readonly progress: StepProgress;
  readonly setup: ComposeEngine;
};

/** Returns the project with its final addresses. @throws StackError `precondition` if the machine cannot run these services */
export async function checkMachineCanRun(
  { project, profile, progress, setup }: Start,
  services: readonly ComposeService[],
  { willBuild = false, summary = 'no problems found' } = {},
): Promise<ComposeProject> {
  progress.step('check');
  // The plan checks the ports of the user's project, because it knows the values that are kept.
  const checked = project.addresses === undefined ? services.map((service) => ({ ...service, ports: [] })) : services;
  const { project: prepared, problems } = await setup.prepareStart({ project, profile }, checked, willBuild);
  assertUnblocked({ blockers: problems });
  progress.done(summary);
  return prepared;
}
