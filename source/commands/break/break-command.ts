import { constants } from 'node:os';
import type { CommandExit } from '../../application/workload/process.ts';
import { StackError, shellExitCodes, toProblem } from '../../base/errors.ts';
import { sanitizeLine } from '../../base/format.ts';
import { whenAborted } from '../../base/wait.ts';
import { parseSingleFault } from '../../drills/file/single-fault.ts';
import { startCommand } from '../../drills/measure/command.ts';
import { unmetPreconditionsOf } from '../../drills/plan/plan.ts';
import { listSubjects } from '../../drills/plan/subjects.ts';
import { planWhenReady, readyTimeoutMs, waitForFirstState } from '../../drills/plan/when-ready.ts';
import { holdFault, rejectIfBlocked } from '../../drills/run/held-fault.ts';
import { formatFault } from '../../systems/contract/drills/fault-kinds.ts';
import type { DrillPlan } from '../../systems/contract/drills/types.ts';
import type { CommandDependencies } from '../command-dependencies.ts';
import { createTerminalPrompt } from '../consent.ts';
import { promptToConfirmDrill } from '../drill/drill-confirm.ts';
import { openDrillContext } from '../drill/drill-context.ts';
import { limitHealingAfterInterrupt, listAllowedHarms } from '../drill/drill-safety.ts';
import { type OpenTarget, openTarget } from '../target/open-target.ts';
import { canWaitForInput, createOrphanSignal, waitForEndOfInput } from './caller.ts';
import type { BreakFlags } from './declaration.ts';

type BreakSession = CommandDependencies<BreakFlags> &
  OpenTarget & {
    /** `FAULT TARGET KEY=VALUE…` */
    readonly words: readonly string[];
    readonly signal: AbortSignal;
  };

/** Implements `paws-top break`. Returns the exit code, which is the user's command's unless paws-top itself failed. */
export async function breakCommand(dependencies: CommandDependencies<BreakFlags>): Promise<number> {
  const { flags, args: words, userCommand: argv, env, stderr } = dependencies;
  // Aborts on an interrupt, or when the parent process exits.
  const signal = AbortSignal.any([dependencies.createMutationSignal(), createOrphanSignal()]);
  const drill = parseSingleFault(words); // reports a usage error before any connection is opened
  const subjects = listSubjects([{ kind: 'drill', drill, limits: {} }]);

  // Stays null unless the user's command is started.
  let commandExit = null as Promise<CommandExit | null> | null;
  let wasInjected = false;
  /** Runs while the fault is in place. The fault is undone when this resolves. */
  async function waitForCaller(): Promise<unknown> {
    wasInjected = true;
    if (signal.aborted) return null;

    if (argv.length > 0) {
      const command = await startCommand({ argv, env, redirectsOutput: flags.json });
      commandExit = command.waitForExit(signal);
      return commandExit;
    }

    const waitsForInput = canWaitForInput();
    stderr.write(`holding the fault until ${waitsForInput ? 'the input closes or ' : ''}paws-top is interrupted\n`);
    return waitsForInput ? waitForEndOfInput() : whenAborted(signal);
  }

  // After an interrupt, this exits the process if undoing the fault takes too long.
  const cancelHealLimit = limitHealingAfterInterrupt(signal);
  let target: OpenTarget | undefined;
  try {
    target = await openTarget(dependencies, subjects, signal, 'inject a fault');
    await confirmAndHold({ ...dependencies, ...target, words, signal }, waitForCaller);
  } catch (error) {
    // After an interrupt, only a failed undo is rethrown, so that its exit code shows that the fault remains.
    if (!signal.aborted || toProblem(error).code === 'rejected.undo-failed') throw error;
    if (wasInjected && error instanceof StackError) await dependencies.printError(error);
  } finally {
    cancelHealLimit();
    await target?.monitor.stop();
    // If the user's command is still running after the fault has ended, let it finish and clean up.
    await commandExit;
  }
  return signal.aborted ? shellExitCodes.interrupted : toShellExitCode(await commandExit);
}

async function confirmAndHold(session: BreakSession, waitForCaller: () => Promise<unknown>): Promise<void> {
  const { flags, env, program, words, project, monitor, stderr, signal } = session;
  const state = await waitForFirstState(monitor, signal, 'inject a fault');
  const drill = parseSingleFault(words, state, session.aliases);

  const { runner, runnerOptions, close } = await openDrillContext({
    host: flags.host ?? null,
    cluster: session.cluster ?? null,
    containers: session.containers,
    env,
    project,
    program,
    allowed: listAllowedHarms(flags),
    stackState: monitor.latest,
    // `breakCommand` owns the monitor, so the drill must not stop it.
    openDrillMonitor: async () => ({ ...monitor, stop: async () => {} }),
  });
  try {
    const plan = await planWhenReady({ ...session, runner }, { kind: 'drill', drill, limits: {} }, readyTimeoutMs);
    rejectIfBlocked(unmetPreconditionsOf(plan));
    const confirm = createTerminalPrompt(signal);
    await promptToConfirmDrill({ flags, confirm, signal }, runner.facts(), plan);

    await holdFault({
      ...runnerOptions,
      plan,
      runner,
      monitor,
      signal,
      maxMs: flags.timeout,
      print: (line) => void stderr.write(`${sanitizeLine(line)}\n`),
      async whileHeld(injected) {
        await session.stdout.write(`${formatConfirmation(injected, project, session)}\n`);
        return waitForCaller();
      },
    });
  } finally {
    close();
  }
}

function formatConfirmation({ breaks, warnings = [] }: DrillPlan, stack: string, { flags }: BreakSession): string {
  const [plannedFault] = breaks;
  if (plannedFault === undefined) throw new Error('the plan has no fault');

  const { fault } = plannedFault;
  const targets = plannedFault.targets.map(({ name }) => name);
  if (!flags.json) return sanitizeLine(`injected ${formatFault(fault)}: ${targets.join(', ')}`);

  const now = Date.now();
  const confirmedAt = new Date(now).toISOString();
  const expiresAt = new Date(now + flags.timeout).toISOString();
  return JSON.stringify({ schema: 1, stack, fault: fault.kind, targets, confirmedAt, expiresAt, warnings });
}

/** As in a shell, a command that a signal ended counts as 128 plus the signal's number. */
function toShellExitCode(exit: CommandExit | null): number {
  if (exit === null) return 0;
  return exit.exitCode ?? 128 + constants.signals[exit.signal as NodeJS.Signals];
}
