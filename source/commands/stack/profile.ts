import process from 'node:process';
import { runProfile } from '../../actions/profile/run.ts';
import type { ProfilePlan } from '../../actions/profile/types.ts';
import { StackError } from '../../base/errors.ts';
import { profilesOf } from '../../engine/compose/compose-file.ts';
import { requireProfile } from '../../engine/compose/compose-roster.ts';
import type { ProfileStep } from '../../systems/kit/actions/scale-down.ts';
import type { ActionDependencies } from '../../systems/kit/types.ts';
import type { CommandDependencies } from '../command-dependencies.ts';
import { type Confirm, createTerminalPrompt } from '../drill/drill-confirm.ts';
import { untilAborted } from '../until-aborted.ts';
import { waitForReadyPlan } from './profile-ready.ts';
import { formatProfilePlan } from './profile-text.ts';
import { createProgress } from './progress.ts';
import { openProjectDependencies, resolveProjectName } from './with-project.ts';

/** How long to wait for temporary blockers to clear, such as members that respond a little late. */
const readyTimeoutMs = 10_000;

/**
 * `paws-top profile NAME`: prints the plan, asks for confirmation, and switches profile with live progress on stderr.
 * Exits 0 on success, 1 on failure, 130 if interrupted. @throws StackError `usage`, `no-engine`
 */
export async function profile(context: CommandDependencies): Promise<number> {
  const { flags, words, stdout } = context;
  // A dry run changes nothing, so --read-only allows it.
  const signal = flags.dryRun ? new AbortController().signal : context.interrupted();
  let close: () => unknown = () => {};
  try {
    const opened = await untilAborted(signal, async () =>
      openProjectDependencies(context, await resolveProjectName(context)),
    );
    close = opened.close;
    const { means } = opened;
    const { file } = (await means.compose()).project;
    const [wanted] = words;
    if (wanted === undefined) throw new StackError('usage', `say which profile: ${profilesOf(file).join(', ')}`);
    requireProfile(file, wanted);
    const say = (text: string) => void context.stderr.write(`${text}\n`);
    const look = () =>
      untilAborted(signal, () => waitForReadyPlan(means, wanted, { patienceMs: readyTimeoutMs, signal, say }));
    const plan = await look();
    // Outside a dry run, blockers are reported as an error instead of as part of the plan.
    if (!flags.json) await stdout.write(formatProfilePlan(flags.dryRun ? plan : { ...plan, missing: [] }, stdout));
    if (flags.dryRun) {
      if (flags.json) await stdout.write(`${JSON.stringify({ schema: 1, plan }, null, 2)}\n`);
      return plan.missing.length === 0 ? 0 : 1;
    }
    return await applyProfileChange({
      ...context,
      confirm: createTerminalPrompt(process.stdin, process.stderr, signal),
      means,
      plan,
      look,
      signal,
    });
  } catch (error) {
    if (signal.aborted) return reportInterrupted(context);
    throw error;
  } finally {
    await close();
  }
}

type ProfileChangeContext = CommandDependencies & {
  readonly means: ActionDependencies;
  readonly plan: ProfilePlan;
  /** Recomputes the plan from the current state. */
  readonly look: () => Promise<ProfilePlan>;
  readonly confirm: Confirm;
  readonly signal: AbortSignal;
};
type StepTiming = Pick<ProfileStep, 'kind' | 'names' | 'text'> & { readonly ms: number };

async function applyProfileChange(context: ProfileChangeContext): Promise<number> {
  const { flags, plan, stdout, stderr, signal } = context;
  const timings: StepTiming[] = [];
  const end = async (code: number, why: string | null): Promise<number> => {
    const result = { schema: 1, plan, done: code === 0, why, steps: timings };
    if (flags.json) await stdout.write(`${JSON.stringify(result, null, 2)}\n`);
    else if (why !== null) stderr.write(`${why}\n`);
    return code;
  };
  if (plan.missing.length > 0) return end(1, plan.missing.join('\n'));
  if (plan.steps.length === 0) return end(0, null);
  if (!(await confirmChange(context))) return end(signal.aborted ? 130 : 1, 'nothing was done');
  if (!flags.yes) {
    const now = await context.look();
    if (now.missing.length > 0) return end(1, now.missing.join('\n'));
    if (JSON.stringify(now.steps) !== JSON.stringify(plan.steps)) {
      return end(1, 'the stack has changed since, and with it these steps: nothing was done; look again');
    }
  }
  const progress = createProgress({ output: stderr, env: context.env, color: context.color });
  let step: { readonly now: ProfileStep; readonly since: number } | null = null;
  const finish = () => {
    if (step === null) return;
    const { kind, names, text } = step.now;
    timings.push({ kind, names, text, ms: Math.round(performance.now() - step.since) });
    progress.done(text);
    step = null;
  };
  try {
    await runProfile({
      ...context,
      say: progress.note,
      onDetail: progress.detail,
      onStep(now) {
        finish();
        step = { now, since: performance.now() };
        progress.step(now.kind);
        progress.detail(now.text);
      },
    });
    finish();
    progress.close('done');
    return await end(0, null);
  } catch (error) {
    progress.close('failed');
    if (signal.aborted) {
      await end(130, `interrupted; \`paws-top profile ${plan.to}\` goes on from here`);
      return 130;
    }
    if (!(error instanceof StackError) || error.kind === 'no-engine') throw error;
    return await end(1, `${error.message}\nstopped there; \`paws-top profile ${plan.to}\` goes on from here`);
  }
}

/** Asks the user to confirm, unless --yes is set. @throws StackError `usage` if there is no terminal to prompt on */
async function confirmChange({ flags, plan, confirm }: ProfileChangeContext): Promise<boolean> {
  if (flags.yes) return true;
  if (confirm === null) throw new StackError('usage', 'without a terminal to ask, a change of profile needs --yes');
  const answer = await confirm(`Change the profile to ${plan.to}? [y/N] `);
  return /^y(es)?$/i.test(answer.trim());
}

function reportInterrupted({ stderr }: CommandDependencies): number {
  stderr.write('interrupted; nothing was done\n');
  return 130;
}
