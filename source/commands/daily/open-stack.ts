/** What `exec`, `run` and the clients share. They start no monitor, so that they are as quick as Compose. */
import process from 'node:process';
import type { SessionDependencies, SessionOptions } from '../../actions/console-session.ts';
import { StackError, shellExitCodes } from '../../base/errors.ts';
import { formatFullList, sanitizeLine } from '../../base/format.ts';
import { displayName } from '../../base/replicas.ts';
import type { Container } from '../../base/topology.ts';
import { startAddressPrefix } from '../../config/startup.ts';
import { connectPlatform } from '../../platform/connect.ts';
import type { ContainerDetails, ContainerSummary } from '../../platform/container.ts';
import { isInspected, isUninspected, type Platform } from '../../platform/platform.ts';
import { selectStack } from '../../systems/find/select-stack.ts';
import type { CommandDependencies } from '../command-dependencies.ts';
import { createSessionDependencies } from '../console-dependencies.ts';
import { announceProject } from '../target/announce.ts';
import { listForSelection } from '../target/select.ts';
import { runUntilAborted } from '../until-aborted.ts';
import type { ProcessFlags } from './declaration.ts';

export type OpenStack = SessionDependencies & {
  readonly platform: Platform;
  /** Null for servers that are given by address. */
  readonly project: string | null;
  /** The containers of the whole engine, or at least those of the service that the command names. */
  readonly all: readonly ContainerDetails[];
  readonly signal: AbortSignal;
};

/** Selects the stack, and returns the exit code of `use`. Name the `service` if no other is needed. @throws StackError */
export async function withStack(
  context: CommandDependencies,
  use: (stack: OpenStack) => Promise<number>,
  service?: string,
): Promise<number> {
  const { flags, env, program, stderr } = context;
  const { host = null } = flags;
  // A program in a container can change anything.
  const signal = context.createMutationSignal();
  const exitCode = await runUntilAborted(signal, async () => {
    const platform = await connectPlatform({ host, env });
    const isNeeded = ({ container }: ContainerSummary): boolean =>
      service === undefined || [container.service, container.name].includes(service);
    const listed = await listForSelection(platform, isNeeded);
    const isByAddress = flags.config !== undefined || host?.startsWith(startAddressPrefix) === true;
    const query = { purpose: 'change', project: flags.project ?? null, env } as const;
    const project = isByAddress ? query.project : (await selectStack(listed, query)).name;
    announceProject(stderr, project ?? '');
    const session = createSessionDependencies(platform, { host, env, program, project: () => project });
    const inspected = listed.filter(isInspected);
    const hasService = inspected.some(
      ({ container, origin }) => container.project === project && container.service === service && !origin.isOneOff,
    );
    // Without the details of one of the stack's containers, the wrong one could be chosen.
    const isEnough = inspected.length === listed.length || (hasService && !listed.some(isUninspected));
    const all = isEnough ? inspected : await platform.list(project ?? []);
    return { ...session, platform, project, all, signal };
  })
    .then((stack) => use(stack).finally(() => stack.platform.close()))
    .catch((error: unknown) => (signal.aborted ? 0 : Promise.reject(error)));
  return signal.aborted ? shellExitCodes.interrupted : exitCode;
}

type Named = Pick<Container, 'name' | 'service' | 'replica'>;

/** Returns the containers of a service, or the one of this name. @throws StackError, with Compose's exit code 1 */
export function selectByName<Row extends Named>(rows: readonly Row[], name: string): readonly Row[] {
  const selected = rows.filter((row) => [row.service, row.name, displayName(row)].includes(name));
  if (selected.length > 0) return selected;

  const known = [...new Set(rows.map((row) => row.service ?? row.name))].sort();
  const hint = known.length === 0 ? 'the stack has no containers' : `these have one: ${formatFullList(known)}`;
  const message = `"${name}" has no container; ${hint}; \`paws-top up\` creates the missing ones`;
  throw new StackError('precondition.no-container', sanitizeLine(message));
}

/** As in Compose, a program gets a terminal only if no pipe is involved, because a terminal would alter the bytes. */
export const hasTerminal = (flags?: ProcessFlags): boolean =>
  process.stdin.isTTY === true &&
  process.stdout.isTTY === true &&
  flags?.tty !== false &&
  !flags?.withoutTty &&
  !flags?.detach;

/** Translates the flags that `docker exec` and `docker compose run` both have. */
export function toSessionOptions(flags: ProcessFlags): SessionOptions & { readonly engineFlags: readonly string[] } {
  const engineFlags = [
    ...flags.env.map((variable) => `--env=${variable}`),
    ...(flags.user === undefined ? [] : [`--user=${flags.user}`]),
    ...(flags.workdir === undefined ? [] : [`--workdir=${flags.workdir}`]),
    ...(flags.interactive ? [] : ['--interactive=false']),
    ...(flags.detach ? ['--detach'] : []),
  ];
  return { engineFlags, hasTerminal: hasTerminal(flags), isDetached: flags.detach };
}
