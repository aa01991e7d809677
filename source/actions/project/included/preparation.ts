import { createComposeRunner } from '../../../platform/compose/compose.ts';
import type { ComposeService } from '../../../platform/compose/compose-file.ts';
import { checkMachineCanRun } from '../up/check.ts';
import type { UpContext } from '../up/context.ts';
import { assertNameIsFree } from './checks.ts';

/**
 * Checks that the machine can run the services. For the included stack, it also builds the images.
 * Returns the project with its final addresses, and a `cleanUp` to call once the stack is healthy.
 */
export async function prepareStart(
  context: UpContext,
  services: readonly ComposeService[],
): Promise<{ readonly project: UpContext['project']; cleanUp?(): Promise<void> }> {
  if (!context.project.isShipped) return { project: await checkMachineCanRun(context, services) };
  const { setup, profile, env } = context;
  await assertNameIsFree(context.project, setup.cli, env);
  const imageBuild = await setup.planImageBuild(context.project, services);
  const project = await checkMachineCanRun(context, services, { willBuild: imageBuild !== null });
  // The runner refers to the secrets file, which the check has written.
  const profiles = profile === null ? [] : [profile];
  await imageBuild?.run(createComposeRunner(setup.run, { command: setup.compose.command, project, env, profiles }));
  return { project, cleanUp: async () => (imageBuild === null ? undefined : setup.pruneReplacedImages()) };
}
