/** Applies the rule of `selectStack` for the commands, which have to list the engine's containers first. */
import { fallbackOnStackError, StackError } from '../../base/errors.ts';
import { plainStackName } from '../../base/topology.ts';
import { retryOnce } from '../../base/wait.ts';
import { startAddressPrefix } from '../../config/startup.ts';
import { parseEngineHostname } from '../../platform/address.ts';
import { publishesOnThisMachine } from '../../platform/compose/preflight.ts';
import { connectPlatform } from '../../platform/connect.ts';
import type { ContainerDetails, ContainerSummary, PartlyListedContainer } from '../../platform/container.ts';
import { listAllContainersOn } from '../../platform/listing.ts';
import { isInspected, type Platform } from '../../platform/platform.ts';
import { type StackQuery, selectStack } from '../../systems/find/select-stack.ts';
import { attachProcessLists } from '../../systems/find/stack-discovery.ts';
import type { CommandDependencies } from '../command-dependencies.ts';

type Options = Pick<CommandDependencies, 'flags' | 'env'>;
/** `engineHost` is null if the engine publishes its ports on this machine. */
export type EngineListing = { readonly all: readonly ContainerDetails[]; readonly engineHost: string | null };

async function withEngine<T>({ flags, env }: Options, read: (platform: Platform) => Promise<T>): Promise<T> {
  const platform = await connectPlatform({ host: flags.host ?? null, env });
  return read(platform).finally(() => platform.close());
}

/** Lists the containers of all stacks, except those that cannot be inspected. @throws StackError */
export const listEngine = (options: Options): Promise<EngineListing> =>
  withEngine(options, async (platform) => {
    const all = await attachProcessLists(platform, await platform.list([]), options.flags.project ?? null);
    const isHere = publishesOnThisMachine(platform);
    return { all, engineHost: isHere ? null : (parseEngineHostname(platform.address) ?? platform.machine.name) };
  });

/**
 * Lists what `selectStack` needs, and the details that the caller asks for. The engine's list names each container's
 * project. Only the details and processes of containers without a project show whether those are a stack.
 */
export async function listForSelection(
  platform: Platform,
  needsDetails: (summary: ContainerSummary) => boolean = () => false,
): Promise<readonly PartlyListedContainer[]> {
  const isNeeded = (summary: ContainerSummary): boolean => summary.container.project === null || needsDetails(summary);
  const listed = await retryOnce(() => platform.listPartly?.(isNeeded) ?? listAllContainersOn(platform));
  const inspected = await attachProcessLists(platform, listed.filter(isInspected), plainStackName);
  return [...inspected, ...listed.filter((entry) => !isInspected(entry))];
}

/** Lists the engine's containers for `selectStack`. @throws StackError */
export const listCandidates = (options: Options): Promise<readonly PartlyListedContainer[]> =>
  withEngine(options, listForSelection);

/** Whether the user has named the stack, or the addresses of its servers, so that there is nothing to select. */
export const isStackGiven = ({ project, config, host }: Options['flags']): boolean =>
  project !== undefined || config !== undefined || host?.startsWith(startAddressPrefix) === true;

/** Returns the stack's name; undefined for servers that are given by address, or if there is no stack. @throws StackError */
export async function selectStackName(options: Options, purpose: StackQuery['purpose']): Promise<string | undefined> {
  const { flags, env } = options;
  if (isStackGiven(flags)) return flags.project;

  const { name, isDefault } = await selectStack(await listCandidates(options), { purpose, project: null, env });
  return isDefault ? undefined : name;
}

/**
 * Every command that changes a stack, copies its data or prints its passwords begins with this. Returns dependencies in
 * which the stack is named, so that no later step selects another. @throws StackError
 */
export async function withStackToChange<Own>(context: CommandDependencies<Own>): Promise<CommandDependencies<Own>> {
  const project = await selectStackName(context, 'change');
  return {
    ...context,
    flags: { ...context.flags, project },
    openMonitor: (isContinuous) => context.openMonitor(isContinuous, project),
    openDrillMonitor: (other, scope) => context.openDrillMonitor(other ?? project, scope),
  };
}

/** For a command that leaves the selection to its monitor, and reports every other problem itself. @throws StackError */
export async function rejectAmbiguousStack(options: Options): Promise<void> {
  await selectStackName(options, 'watch').catch((error: unknown) => {
    if (!(error instanceof StackError) || error.code === 'usage.ambiguous-stack') throw error;
  });
}

/** Returns the project whose saved results are meant. They can be read without an engine. @throws StackError `usage` */
export async function findHistoryProject(options: Options): Promise<string> {
  const { flags, env } = options;
  const all = flags.project === undefined ? await listCandidates(options).catch(fallbackOnStackError([])) : [];
  return (await selectStack(all, { purpose: 'watch', project: flags.project ?? null, env })).name;
}
