import { guardProfilePlan } from '../../actions/project/guard.ts';
import type { PreparedProfileChange, ProfilePlan } from '../../actions/project/profile/plan.ts';
import { waitForUnblockedProfilePlan } from '../../actions/project/profile/ready.ts';
import { runProfileChange } from '../../actions/project/profile/run.ts';
import { type ErrorCode, StackError, shellExitCodes } from '../../base/errors.ts';
import { formatBytes } from '../../base/format.ts';
import { findRemoteName } from '../../platform/platform.ts';
import type { ProfileChangeStep } from '../../systems/contract/actions/scale-down.ts';
import type { ActionDependencies } from '../../systems/contract/actions/types.ts';
import { joinBlocks, type TextOptions, wrapWithHangingIndent } from '../../text/plain-table.ts';
import type { CommandDependencies } from '../command-dependencies.ts';
import { hasTerminal, isConfirmedByFlag, requireConsent } from '../consent.ts';
import { runUntilAborted } from '../until-aborted.ts';
import type { ProfileFlags } from './declaration.ts';
import { offerOpenSnapshot } from './offer-snapshot.ts';
import { askPlanQuestions } from './plan-questions.ts';
import { parseProfileRequest } from './profile-request.ts';
import { createProgressReporter } from './progress.ts';
import { openProjectDependencies } from './with-project.ts';

/** How long to wait for temporary blockers to clear, such as members that respond a little late. */
const readyTimeoutMs = 10_000;

/**
 * `paws-top profile NAME`: prints the plan, asks for confirmation, and switches profile with live progress on stderr.
 * Exits 0 on success, 1 on failure, 130 if interrupted. @throws StackError `usage`, `no-engine`
 */
export async function profileCommand(context: CommandDependencies<ProfileFlags>): Promise<number> {
  const { flags, stdout } = context;
  // A dry run changes nothing, so --read-only allows it.
  const signal = flags.dryRun ? new AbortController().signal : context.createMutationSignal();
  let close: () => unknown = () => {};

  try {
    const opened = await runUntilAborted(signal, () => openProjectDependencies(context));
    close = opened.close;
    const { dependencies } = opened;
    const compose = await dependencies.compose();
    const profile = parseProfileRequest(context, compose.project);
    const print = (text: string) => void context.stderr.write(`${text}\n`);

    const makePlan: PlanMaker = () =>
      runUntilAborted(signal, async () => {
        const waitOptions = { timeoutMs: readyTimeoutMs, signal, print };
        const unguarded = await waitForUnblockedProfilePlan(dependencies, profile, waitOptions);
        return { ...unguarded, plan: await guardProfilePlan(unguarded, dependencies, flags.allowDataLoss) };
      });

    /** Asks the open questions about the services that would start, and plans again with the answers. */
    async function askQuestions(proposed: PreparedProfileChange): Promise<PreparedProfileChange> {
      if (proposed.start === null || flags.yes || flags.yesRemote || flags.dryRun || !hasTerminal()) return proposed;
      const answered = await askPlanQuestions(proposed.start, { stderr: context.stderr, signal });
      return answered === proposed.start ? proposed : makePlan();
    }

    const change = await askQuestions(await makePlan());
    // `dialog` and `isExpected` are taken out, because they are no part of the printed plan.
    const { dialog: _, isExpected = false, ...plan } = change.plan;
    // `missing` lists the blockers. Outside a dry run, they are reported as an error instead of as part of the plan.
    if (!flags.json) await stdout.write(formatProfilePlan(flags.dryRun ? plan : { ...plan, missing: [] }, stdout));
    if (flags.dryRun) {
      if (flags.json) await stdout.write(`${JSON.stringify({ schema: 1, plan }, null, 2)}\n`);
      return plan.missing.length === 0 ? 0 : 1;
    }

    return await applyProfileChange({ ...context, ...change, dependencies, plan, isExpected, makePlan, signal });
  } catch (error) {
    if (!signal.aborted) throw error;
    context.stderr.write('interrupted; nothing was changed\n');
    return shellExitCodes.interrupted;
  } finally {
    await close();
  }
}

type PlanMaker = () => Promise<PreparedProfileChange>;
type ProfileChangeContext = CommandDependencies<ProfileFlags> &
  PreparedProfileChange & {
    readonly dependencies: ActionDependencies;
    /** The plan only starts what the user has named. */
    readonly isExpected: boolean;
    readonly makePlan: PlanMaker;
    readonly signal: AbortSignal;
  };
type StepTiming = Pick<ProfileChangeStep, 'kind' | 'names' | 'text'> & { readonly ms: number };

/** Has the plan confirmed, checks that it is still current, and runs it step by step. Returns the exit code. */
async function applyProfileChange(context: ProfileChangeContext): Promise<number> {
  const { flags, plan, stdout, stderr, signal } = context;
  const timings: StepTiming[] = [];

  const printResult = async (why: string | null, code: ErrorCode | null): Promise<void> => {
    const result = { schema: 1, plan, done: why === null, why, code, steps: timings };
    if (flags.json) await stdout.write(`${JSON.stringify(result, null, 2)}\n`);
  };

  const succeed = () => printResult(null, null).then(() => 0);

  const fail = async (code: ErrorCode, why: string, exitCode = 1): Promise<number> => {
    await printResult(why, code);
    if (flags.json) await context.printError(new StackError(code, why));
    else stderr.write(`${why}\n`);
    return exitCode;
  };

  const failBlocked = ({ missing, missingCodes }: ProfilePlan) =>
    fail(missingCodes[0] ?? 'precondition', missing.join('\n'));
  if (plan.missing.length > 0) return failBlocked(plan);

  const remote = findRemoteName(context.dependencies.platform);
  const isConfirmed = isConfirmedByFlag(flags, remote);
  if (!isConfirmed && !context.isExpected && plan.steps.length > 0) {
    const saveSnapshot = flags.allowDataLoss ? offerOpenSnapshot(context, context.dependencies) : undefined;
    const refusal = await requireConsent(flags, { remote, saveSnapshot, signal }).catch(toRefusal);
    if (refusal) return fail(refusal.code, refusal.message, signal.aborted ? shellExitCodes.interrupted : 1);
    // The stack may have changed while the prompt was open.
    const { plan: latest } = await context.makePlan();
    if (latest.missing.length > 0) return failBlocked(latest);
    const outdated = 'the plan is out of date and was not applied; run the command again to get a new plan';
    if (JSON.stringify(latest.steps) !== JSON.stringify(plan.steps)) return fail('precondition.plan-changed', outdated);
  }

  const progress = createProgressReporter({ output: stderr, env: context.env, color: context.color });
  let step: (ProfileChangeStep & { readonly since: number }) | null = null;

  const finishStep = () => {
    if (step === null) return;
    const { kind, names, text } = step;
    timings.push({ kind, names, text, ms: Math.round(performance.now() - step.since) });
    progress.done(text);
    step = null;
  };

  const hint = 'run the command again to continue';
  // What a failure leaves behind. It is replaced if the change is reverted.
  let outcome = `the change is incomplete; ${hint}`;
  try {
    await runProfileChange({
      ...context,
      isAccepted: () => flags.allowDataLoss,
      isUnattended: isConfirmed,
      log: progress.note,
      onDetail: progress.detail,
      onReverted(text) {
        outcome = text;
      },
      onStep(next) {
        finishStep();
        step = { ...next, since: performance.now() };
        progress.step(next.kind);
        progress.detail(next.text);
      },
    });
    finishStep();
    progress.close('done');
    return await succeed();
  } catch (error) {
    progress.close('failed');
    if (signal.aborted)
      return await fail('precondition.interrupted', `interrupted; ${hint}`, shellExitCodes.interrupted);
    if (!(error instanceof StackError) || error.kind === 'no-engine') throw error;
    return await fail(error.code, `${error.message}\n${outcome}`);
  }
}

/** A person's no is a result of the command. A missing flag stays a usage error. */
function toRefusal(error: unknown): StackError {
  if (error instanceof StackError && error.kind !== 'usage') return error;
  throw error;
}

/** Formats a profile change: its effects, then each step with its exact request or command. Ends with a newline. */
export function formatProfilePlan(plan: ProfilePlan, options: TextOptions): string {
  const width = Math.max(40, options.width);
  const formatProfiles = (names: readonly string[]): string => names.toSorted().join(', ') || 'no profile';
  const before = formatProfiles(plan.profiles.before);
  const after = formatProfiles(plan.profiles.after);
  const isAlreadyActive = before === after && plan.steps.length === 0;
  const unchanged = plan.to === '' ? 'no profile is active' : `profile ${plan.to} is already active`;
  const heading = isAlreadyActive ? `${unchanged}: nothing to do` : `${before} → ${after}`;
  const bullet = (text: string) => wrapWithHangingIndent('  - ', text, width);
  const unpredictableEffects = plan.changesMembers ? plan.unknown : [];
  const effects = [...plan.effects, formatMemory(plan.memory), ...unpredictableEffects].filter((text) => text !== '');
  const lines = [heading, ...effects.flatMap(bullet)];

  const steps: string[] = [];
  for (const [index, { text, literal }] of plan.steps.entries()) {
    const number = `${index + 1}. `.padStart(5);
    steps.push(...wrapWithHangingIndent(number, text, width));
    // Not wrapped, so that it can be copied.
    if (literal !== '') steps.push(`       ${literal}`);
  }

  if (steps.length > 0) lines.push('steps', ...steps);
  if (plan.missing.length > 0) lines.push('cannot run now', ...plan.missing.flatMap(bullet));
  return `${joinBlocks([lines], options)}\n`;
}

function formatMemory({ needsBytes, freesBytes, measured, availableBytes }: ProfilePlan['memory']): string {
  const parts: string[] = [];
  const accuracy = measured ? '(measured)' : 'at most';
  if (needsBytes > 0) parts.push(`needs ${formatBytes(needsBytes)} ${accuracy}`);
  if (freesBytes > 0) parts.push(`frees ${formatBytes(freesBytes)}`);
  if (parts.length === 0) return '';

  const available = availableBytes === null ? '' : `; this machine has ${formatBytes(availableBytes)} available`;
  return `memory: ${parts.join(', ')}${available}`;
}
