import { createComposeRunner } from '../../../platform/compose/compose.ts';
import type { ComposeService } from '../../../platform/compose/compose-file.ts';
import { readServiceContainers } from '../../../platform/compose/project/find.ts';
import { removeServiceContainers } from '../remove-services.ts';
import { checkMachineCanRun } from '../up/check.ts';
import { toProjectEngine, type UpContext } from '../up/context.ts';
import { assertNameIsFree } from './checks.ts';

/**
 * Checks that the machine can run the services. For the included stack, it also builds the images and removes obsolete
 * services. Returns the project with its final addresses, and a `cleanUp` to call once the stack is healthy.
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
  await removeOrphans(context);
  return { project, cleanUp: async () => (imageBuild === null ? undefined : setup.pruneReplacedImages()) };
}

/** A service of an earlier release may hold an address that the file now gives to another. */
async function removeOrphans(context: UpContext): Promise<void> {
  const { project, setup, progress, signal } = context;
  const all = await readServiceContainers(setup.platform, project.name);
  const included = all
    .filter(({ origin }) => origin.isShipped)
    .map(({ container }) => ({ name: container.name, service: container.service ?? '' }));
  const containers = included.filter(({ service }) => !project.file.services.some(({ name }) => name === service));
  const onRemove = (service: string): void =>
    progress.note(`removing ${service}, which is no longer part of the stack`);
  await removeServiceContainers({ engine: toProjectEngine(context), project, containers, onRemove, signal });
}
