/** What a command may need to know about the engine's stacks without monitoring one. */
import { fallbackOnStackError } from '../../base/errors.ts';
import { parseEngineHostname } from '../../platform/address.ts';
import { publishesOnThisMachine } from '../../platform/compose/preflight.ts';
import { connectPlatform } from '../../platform/connect.ts';
import type { ContainerDetails } from '../../platform/container.ts';
import { findOwnProject, listForStack } from '../../systems/find/intended-project.ts';
import { attachProcessLists } from '../../systems/find/stack-discovery.ts';
import type { CommandDependencies } from '../command-dependencies.ts';

type Options = Pick<CommandDependencies, 'flags' | 'env'>;
/** `engineHost` is null if the engine publishes its ports on this machine. */
export type EngineListing = { readonly all: readonly ContainerDetails[]; readonly engineHost: string | null };

/** Lists the containers of all stacks. @throws StackError `no-engine` */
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

/** Returns the project whose saved results are meant. They can be read without an engine. */
export async function findHistoryProject(options: Options): Promise<string> {
  const named = options.flags.project ?? options.env.PAWS_PROJECT;
  if (named !== undefined) return named;

  const { all } = await listEngine(options).catch(fallbackOnStackError({ all: [] }));
  return (await findOwnProject(all, options.env)) ?? 'paws';
}
