/** `start`, `stop` and `restart`: selects the containers as Compose does, and builds the request that their keys do. */
import { fallbackOnStackError, StackError, shellExitCodes } from '../../base/errors.ts';
import type { ContainersRequest, Request } from '../../changes/request.ts';
import { toSession } from '../../changes/session.ts';
import { requestStartOfAll, toTarget } from '../../changes/start-all.ts';
import { listCommands } from '../../changes/steps/kinds.ts';
import type { Result } from '../../changes/steps/step.ts';
import { summariseResult } from '../../changes/summary.ts';
import type { ContainerRow } from '../../model/report.ts';
import { assertValidProjectFiles, describeMissingStack } from '../../model/snapshot.ts';
import type { StackState } from '../../model/view.ts';
import type { ActionDependencies } from '../../systems/contract/actions/types.ts';
import { confirm, propose } from '../change/confirm.ts';
import { exitCodeOfResult } from '../change/exit-codes.ts';
import { runAsOneStep } from '../change/run.ts';
import type { CommandDependencies } from '../command-dependencies.ts';
import { createProgressReporter } from '../stack/progress.ts';
import { openProjectDependencies } from '../stack/with-project.ts';
import { runUntilAborted } from '../until-aborted.ts';
import type { LifecycleFlags, RestartFlags } from './declaration.ts';
import { selectByName } from './open-stack.ts';

type Context = CommandDependencies<LifecycleFlags>;
type Open = Context & { readonly dependencies: ActionDependencies; readonly signal: AbortSignal };
type Stack = Open & {
  readonly state: StackState;
  /** The containers that the arguments name, or else all. */
  readonly rows: readonly ContainerRow[];
  readonly allRows: readonly ContainerRow[];
};

const isRunning = ({ state }: ContainerRow): boolean => state === 'running' || state === 'restarting';
const isStopped = (row: ContainerRow): boolean => !isRunning(row) && row.state !== 'paused';

/** Empty if the stack has no Compose files that can be read. */
async function listDeclaredServices(dependencies: ActionDependencies, state: StackState): Promise<readonly string[]> {
  const isCompose = state.report.containers.some(({ service }) => service !== null);
  const project = isCompose ? await dependencies.composeProject().catch(fallbackOnStackError(null)) : null;
  return project?.file.services.map(({ name }) => name) ?? [];
}

/** With `needsContainers`, a named service must have one, as in Compose's `start`. */
async function withStack(
  context: Context,
  use: (stack: Stack) => Promise<Outcome>,
  needsContainers = false,
): Promise<number> {
  const { flags, args, stderr } = context;
  const signal = flags.dryRun ? context.createInterruptSignal() : context.createMutationSignal();
  let close: () => unknown = () => {};
  try {
    const { dependencies, ...opened } = await runUntilAborted(signal, () => openProjectDependencies(context));
    close = opened.close;
    const state = dependencies.stackState();
    if (state === null || state.snapshot.engine.state !== 'connected')
      throw new StackError('no-engine.no-stack', describeMissingStack(state?.snapshot));
    assertValidProjectFiles(state.snapshot);

    const allRows = state.report.containers.filter((row) => row.state !== 'missing');
    const declared = needsContainers || args.length === 0 ? [] : await listDeclaredServices(dependencies, state);
    const select = (name: string): readonly ContainerRow[] =>
      declared.includes(name) ? allRows.filter(({ service }) => service === name) : selectByName(allRows, name);
    const rows = args.length === 0 ? allRows : [...new Set(args.flatMap(select))];
    const result = await use({ ...context, dependencies, signal, state, rows, allRows });
    return result === null ? 0 : exitCodeOfResult(result);
  } catch (error) {
    if (!signal.aborted) throw error;
    stderr.write(`${error instanceof StackError ? error.message : 'interrupted'}\n`);
    return shellExitCodes.interrupted;
  } finally {
    await close();
  }
}

type Outcome = Pick<Result, 'unread'> | null;

/** Returns null if there was nothing to do. @throws StackError */
async function perform(open: Open, verb: string, request: Request | undefined): Promise<Outcome> {
  if (request === undefined) return null;
  const { flags, env, color, stderr, signal } = open;
  const progress = createProgressReporter({ output: stderr, env, color });
  const command = {
    session: { ...toSession(open.dependencies), waitTimeoutMs: flags.waitTimeout },
    flags,
    stdout: open.stdout.stream,
    stderr,
    progress,
    signal,
  };
  const proposal = await runUntilAborted(signal, () => propose(command, request));
  const [plan] = proposal.plans;
  if (plan.blockers.length + plan.judgement.dangers.length + listCommands(plan.steps).length === 0) return null;

  const consent = await confirm(command, plan);
  if (flags.dryRun) return { unread: [] };
  const result = await runAsOneStep(command, verb, proposal, consent);
  progress.done(summariseResult(request, plan, result));
  progress.close('done');
  return result;
}

const requestServices = (services: readonly string[], repeatsJobs: boolean) =>
  ({
    kind: 'services',
    services,
    options: { starts: 'all', replaces: 'none', repeatsJobs },
    awaits: 'started',
  }) as const;

/** Asks to start these containers and what they depend on, or without arguments the stack. */
async function requestStart(stack: Stack, rows: readonly ContainerRow[]): Promise<ContainersRequest['startsFirst']> {
  const { args, allRows, dependencies, state } = stack;
  if (allRows.length === 0)
    throw new StackError('precondition.no-container', 'the stack has no containers; `paws-top up` creates them');
  if (args.length === 0) {
    const request = allRows.every(isRunning) ? undefined : await requestStartOfAll(dependencies, state);
    return request?.kind === 'profile' ? undefined : request;
  }

  const names = [...new Set(rows.map(({ service }) => service ?? ''))];
  if (names.length === 0) return undefined;
  const declared = await listDeclaredServices(dependencies, state);
  if (names.every((name) => declared.includes(name))) return requestServices(names, true);
  const targets = rows.filter((row) => !isRunning(row)).map(toTarget);
  return targets.length === 0 ? undefined : { kind: 'resume', targets, awaits: 'targets' };
}

async function startSelected(stack: Stack): Promise<Outcome> {
  const outcome = await perform(stack, 'start', await requestStart(stack, stack.rows));
  if (outcome === null) stack.stderr.write('nothing to start\n');
  return outcome;
}

export const startCommand = (context: Context): Promise<number> => withStack(context, startSelected, true);

export const stopCommand = (context: Context): Promise<number> =>
  withStack(context, async (stack) => {
    const targets = stack.rows.filter((row) => !isStopped(row)).map(toTarget);
    if (targets.length > 0) return perform(stack, 'stop', { kind: 'containers', verb: 'stop', targets });
    context.stderr.write('nothing to stop\n');
    return null;
  });

async function restartSelected(stack: Stack, followsDependents: boolean): Promise<Outcome> {
  const { rows } = stack;
  const targets = rows.filter((row) => !isStopped(row)).map(toTarget);
  const startsFirst = await requestStart(
    stack,
    rows.filter((row) => !isRunning(row)),
  );
  if (targets.length === 0) return perform(stack, 'start', startsFirst);
  return perform(stack, 'restart', { kind: 'containers', verb: 'restart', targets, startsFirst, followsDependents });
}

export const restartCommand = (context: CommandDependencies<RestartFlags>): Promise<number> =>
  withStack(context, (stack) => restartSelected(stack, context.flags.deps), true);

/** Starts what a one-off container depends on. A finished job runs again only as in any start. @throws StackError */
export async function startDependencies(
  context: Context,
  services: readonly string[],
  signal: AbortSignal,
): Promise<void> {
  const quiet = { ...context, stderr: { write: () => {} } }; // The project has been announced.
  const { dependencies, close } = await runUntilAborted(signal, () => openProjectDependencies(quiet));
  await perform({ ...context, dependencies, signal }, 'start', requestServices(services, false)).finally(close);
}
