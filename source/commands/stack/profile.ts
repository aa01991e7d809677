import { type ErrorCode, StackError, shellExitCodes } from '../../base/errors.ts';
import { sanitizeLine } from '../../base/format.ts';
import { type Line, type RunProgress, toRunProgress } from '../../changes/progress.ts';
import type { Proposal } from '../../changes/propose.ts';
import { runChange } from '../../changes/run.ts';
import { toSession } from '../../changes/session.ts';
import { type ChangeCommand, confirmPrinted, mayAccept, propose } from '../change/confirm.ts';
import { exitCodeOfFailure, exitCodeOfResult } from '../change/exit-codes.ts';
import type { CommandDependencies } from '../command-dependencies.ts';
import { runUntilAborted } from '../until-aborted.ts';
import type { ProfileFlags } from './declaration.ts';
import { parseProfileRequest } from './profile-request.ts';
import { formatProfilePlan, type ProfilePlan, toProfilePlan } from './profile-text.ts';
import { createProgressReporter } from './progress.ts';
import { openProjectDependencies } from './with-project.ts';

/** How long to wait for temporary blockers to clear, such as members that respond a little late. */
const patienceMs = 10_000;

/**
 * `paws-top profile NAME`: prints the plan, asks for confirmation, and switches profile with live progress on stderr.
 * Exits 0 on success, 1 on failure, 3 if ports were not checked, 130 if interrupted. @throws StackError `usage`, `no-engine`
 */
export async function profileCommand(context: CommandDependencies<ProfileFlags>): Promise<number> {
  const { flags, stdout, stderr, env, color } = context;
  // A dry run changes nothing, so --read-only allows it.
  const signal = flags.dryRun ? new AbortController().signal : context.createMutationSignal();
  let close: () => unknown = () => {};

  try {
    const opened = await runUntilAborted(signal, () => openProjectDependencies(context));
    close = opened.close;
    const profile = parseProfileRequest(context, await opened.dependencies.composeProject());
    const progress = createProgressReporter({ output: stderr, env, color });
    const session = { ...toSession(opened.dependencies), waitTimeoutMs: flags.waitTimeout };
    const command = { session, flags, stdout: stdout.stream, stderr, progress, signal, patienceMs };
    const proposal = await runUntilAborted(signal, () => propose(command, { kind: 'profile', profile, options: {} }));
    const plan = toProfilePlan(proposal.plans[0], (danger) => mayAccept(command, danger));
    // `missing` lists the blockers. Outside a dry run, they are reported as an error instead of as part of the plan.
    if (!flags.json) await stdout.write(formatProfilePlan(flags.dryRun ? plan : { ...plan, missing: [] }, stdout));
    if (!flags.dryRun) return await apply(context, command, proposal, plan);

    if (flags.json) await stdout.write(`${JSON.stringify({ schema: 1, plan }, null, 2)}\n`);
    return plan.missing.length === 0 ? 0 : 1;
  } catch (error) {
    if (!signal.aborted) throw error;
    stderr.write('interrupted; nothing was changed\n');
    return shellExitCodes.interrupted;
  } finally {
    await close();
  }
}

type StepTiming = Omit<Line, 'commands'> & { readonly ms: number };

/** Shows each line of the plan as a step, and times it. `left` is what a failure has left behind. */
function timeLines({ progress }: ChangeCommand) {
  const timings: StepTiming[] = [];
  const outcome: string[] = [];
  let current: (Line & { readonly since: number }) | null = null;
  function finish(): void {
    if (current === null) return;
    const { kind, names, text, since } = current;
    timings.push({ kind, names, text, ms: Math.round(performance.now() - since) });
    progress.done(text);
    current = null;
  }
  const lines: RunProgress = {
    ...toRunProgress(progress),
    step: () => {},
    done: () => {},
    close(result) {
      if (result === 'done') finish();
      current = null;
      progress.close(result);
    },
    left: (text) => void outcome.push(text),
    begin(line) {
      finish();
      current = { ...line, since: performance.now() };
      progress.step(line.kind);
      progress.detail(line.text);
    },
  };
  return { lines, timings, outcome };
}

/** Has the plan confirmed, and runs it. Returns the exit code. */
async function apply(
  context: CommandDependencies<ProfileFlags>,
  command: ChangeCommand,
  proposal: Proposal,
  plan: ProfilePlan,
): Promise<number> {
  const { flags, stdout, stderr } = context;
  const { progress, signal } = command;
  const { lines, timings, outcome } = timeLines(command);

  async function printResult(why: string | null, code: ErrorCode | null): Promise<void> {
    const result = { schema: 1, plan, done: why === null, why, code, steps: timings };
    if (flags.json) await stdout.write(`${JSON.stringify(result, null, 2)}\n`);
  }
  async function fail(code: ErrorCode, why: string): Promise<number> {
    await printResult(why, code);
    if (flags.json) await context.printError(new StackError(code, why));
    else stderr.write(`${why}\n`);
    return signal.aborted ? shellExitCodes.interrupted : exitCodeOfFailure(code);
  }

  if (plan.missing.length > 0) return fail(plan.missingCodes[0] ?? 'precondition', plan.missing.join('\n'));
  try {
    const consent = await confirmPrinted(command, proposal.plans[0], true);
    const result = await runChange(proposal, consent, { ...command, progress: lines });
    lines.close('done');
    if (timings.length > 0 && !flags.json) stderr.write(`${sanitizeLine(proposal.plans[0].summary ?? '')}\n`);
    await printResult(null, null);
    return exitCodeOfResult(result);
  } catch (error) {
    progress.close('failed');
    // A person's no is a result of the command. A missing flag stays a usage error.
    if (!(error instanceof StackError) || error.kind === 'no-engine' || error.kind === 'usage') throw error;
    return fail(error.code, [flags.json ? error.message : error.wholeMessage, ...outcome].join('\n'));
  }
}
