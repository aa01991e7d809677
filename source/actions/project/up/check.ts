import type { ComposeService } from '../../../platform/compose/compose-file.ts';
import { assertUnblocked } from '../apply.ts';
import type { UpContext } from './context.ts';

/** Returns the project with its final addresses. @throws StackError `precondition` if the machine cannot run these services */
export async function checkMachineCanRun(
  { project, profile, progress, setup }: UpContext,
  services: readonly ComposeService[],
  { willBuild = false, summary = 'no problems found' } = {},
): Promise<UpContext['project']> {
  progress.step('check');
  // The plan checks the ports of the user's project, because it knows the values that are kept.
  const checked = project.addresses === undefined ? services.map((service) => ({ ...service, ports: [] })) : services;
  const { project: prepared, problems } = await setup.prepareStart({ project, profile }, checked, willBuild);
  assertUnblocked({ blockers: problems });
  progress.done(summary);
  return prepared;
}
