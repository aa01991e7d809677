/** What a command may need to know about the engine's stacks without monitoring one. */
import { fallbackOnStackError } from '../../base/errors.ts';
import { parseEngineHostname } from '../../platform/address.ts';
import { publishesOnThisMachine } from '../../platform/compose/preflight.ts';
import { connectPlatform } from '../../platform/connect.ts';
import type { ContainerDetails, ListedContainer } from '../../platform/container.ts';
import { listAllContainersOn } from '../../platform/listing.ts';
import { isInspected, isUninspected } from '../../platform/platform.ts';
import { findOwnProject, listForStack } from '../../systems/find/intended-project.ts';
import { attachProcessLists } from '../../systems/find/stack-discovery.ts';
import type { CommandDependencies } from '../command-dependencies.ts';

type Options = Pick<CommandDependencies, 'flags' | 'env'>;
/** `engineHost` is null if the engine publishes its ports on this machine. */
export type EngineListing = { readonly all: readonly ContainerDetails[]; readonly engineHost: string | null };

/** Lists the containers of all stacks. @throws StackError `no-engine`, `precondition` */
export async function listEngine({ flags, env }: Options): Promise<EngineListing> {
  const platform = await connectPlatform({ host: flags.host ?? null, env });
  try {
    const all = await attachProcessLists(
      platform,
      await listForStack(platform, flags.project ?? null),
      flags.project ?? null,
    );
    const engineHost = publishesOnThisMachine(platform)
      ? null
      : (parseEngineHostname(platform.address) ?? platform.machine.name);
    return { all, engineHost };
  } finally {
    platform.close();
  }
}

/** Lists what the choice of a project needs, which includes the containers that cannot be inspected. @throws StackError */
export async function listForSelection({ flags, env }: Options): Promise<readonly ListedContainer[]> {
  const platform = await connectPlatform({ host: flags.host ?? null, env });
  try {
    const listed = await listAllContainersOn(platform);
    const inspected = await attachProcessLists(platform, listed.filter(isInspected), flags.project ?? null);
    return [...inspected, ...listed.filter(isUninspected)];
  } finally {
    platform.close();
  }
}

/** Returns the project whose saved results are meant. They can be read without an engine. */
export async function findHistoryProject(options: Options): Promise<string> {
  const named = options.flags.project ?? options.env.PAWS_PROJECT;
  if (named !== undefined) return named;

  const all = await listForSelection(options).catch(fallbackOnStackError([]));
  return (await findOwnProject(all, options.env)) ?? 'paws';
}
