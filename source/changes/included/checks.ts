/** What sets the included stack apart from other projects: `up` first prepares its images, addresses and passwords. */

import { existsSync } from 'node:fs';
import { StackError } from '../../base/errors.ts';
import { formatList } from '../../base/format.ts';
import type { RunSubprocess } from '../../base/process/run.ts';
import { joinShellWords } from '../../base/quoting.ts';
import type { ComposeProject } from '../../platform/compose/compose.ts';
import { secretsFilePath } from '../../platform/compose/secrets.ts';
import { openEngineInventory } from '../../platform/providers.ts';
import type { Blocker } from '../blockers.ts';
import { isImageCall } from '../compose/calls.ts';
import { makesContainer } from '../compose/changes.ts';
import type { PreparedChange } from '../compose/prepare.ts';

/** Returns why a change of the included stack needs `up` first. Any other project needs nothing. */
export function findUnpreparedStack({ plan, launch, facts, engine, policy }: PreparedChange): readonly Blocker[] {
  const { name, file, variables } = launch.project;
  if (!policy.isManaged) return [];

  const command = joinShellWords(['paws-top', 'up', ...facts.profiles, '--project', name]);
  const built = plan.calls.filter(isImageCall).flatMap(({ services }) => services);
  const images = new Set(
    facts.services.filter((service) => built.includes(service.name)).map(({ image }) => image.name),
  );
  const blockers: Blocker[] = [...images].map((image) => ({
    code: 'precondition.missing-image',
    message: `cannot build the image ${image} from here; run ${command} to build it`,
  }));

  const lacksPasswords =
    !existsSync(secretsFilePath(engine.env, name)) &&
    file.requiredVariables.some((variable) => variables[variable] === undefined);
  if (lacksPasswords && plan.changes.some(makesContainer))
    blockers.push({
      code: 'precondition.missing-passwords',
      message: `the passwords of "${name}" are not stored on this machine; run ${command} to recover them`,
    });
  return blockers;
}

/**
 * Checks that no other project has the included stack's name. A project that is down leaves only its volumes, so this
 * looks for any that the included Compose file does not define. The check is skipped if passwords are stored for the
 * name. @throws StackError `precondition`
 */
export async function assertNameIsFree(
  { name, file }: ComposeProject,
  cli: RunSubprocess,
  env: NodeJS.ProcessEnv,
): Promise<void> {
  if (existsSync(secretsFilePath(env, name))) return;
  const inventory = await openEngineInventory(cli);
  const volumes = await inventory.listVolumes(name);
  const ownKeys = file.services.flatMap((service) => service.volumes.map((volume) => volume.name));
  const foreign = [...volumes].filter(([key]) => !ownKeys.includes(key)).map(([, volume]) => volume);
  if (foreign.length === 0) return;

  const hint = 'run `paws-top up` in its folder, or give the included stack another name with --project';
  throw new StackError(
    'precondition.foreign-project',
    `"${name}" is another project, which has data in ${formatList(foreign)}; ${hint}`,
  );
}
