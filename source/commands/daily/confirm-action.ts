/** Takes one of the screen's actions through its dialog on the command line: plan, choice, consent and run. */
import { checkPreconditions } from '../../actions/actions.ts';
import { guardAction } from '../../actions/guarded.ts';
import { StackError } from '../../base/errors.ts';
import { withStackLock } from '../../journal/stack-lock.ts';
import { findRemoteName } from '../../platform/platform.ts';
import { cancelChoice } from '../../systems/contract/actions/preview.ts';
import type {
  Action,
  ActionChoice,
  ActionDependencies,
  ActionPreview,
  ActionTarget,
} from '../../systems/contract/actions/types.ts';
import type { CommandDependencies } from '../command-dependencies.ts';
import { requireConsent } from '../consent.ts';
import { listAllowedHarms } from '../drill/drill-safety.ts';
import { offerOpenSnapshot } from '../stack/offer-snapshot.ts';
import { printPlan } from '../stack/print-plan.ts';
import { createProgressReporter } from '../stack/progress.ts';
import { runUntilAborted } from '../until-aborted.ts';
import type { LifecycleFlags } from './declaration.ts';

export type ActionSession = CommandDependencies<LifecycleFlags> & {
  readonly dependencies: ActionDependencies;
  readonly signal: AbortSignal;
};

/** `confirm` prints the plan. Both throw StackError. */
type PlannedAction = { readonly choiceId: string; confirm(): Promise<void>; run(): Promise<void> };

/** Returns null if the action has nothing to do. @throws StackError */
export async function planAction(
  session: ActionSession,
  unguarded: Action,
  targets: readonly ActionTarget[],
): Promise<PlannedAction | null> {
  const { flags, env, dependencies, signal, stdout, stderr, color } = session;
  const action = guardAction(unguarded);
  const stackState = dependencies.stackState();
  if (stackState === null)
    throw new StackError('precondition.not-polled', 'the stack has not been polled yet; try again');
  const preview = await runUntilAborted(signal, () => action.preview({ targets, input: '', stackState, dependencies }));
  const refusal = preview.refused ?? preview.obstacle;
  if (refusal !== undefined) throw new StackError('precondition.action-refused', refusal);
  if (preview.commands.length === 0 && !preview.isQuestion) return null;

  const verb = action.label.split(' ')[0]?.toLowerCase() ?? '';
  function printEffects(choice?: ActionChoice): void {
    const rows = preview.table?.sentences.length === 0 ? preview.table.rows.map(({ service }) => service) : [];
    const summary = choice && rows.length > 0 ? [`${rows.join(', ')}: ${choice.label.replace(' anyway', '')}.`] : [];
    printPlan(
      flags.dryRun ? stdout.stream : stderr,
      [...summary, ...preview.effects],
      flags.dryRun ? preview.commands : [],
    );
  }

  const choice = await Promise.resolve()
    .then(() => choose(preview, flags))
    .catch((error: unknown) => {
      printEffects();
      throw error;
    });
  return {
    choiceId: choice.id,
    async confirm() {
      printEffects(choice);
      // As with `up`, a start that does nothing else and loses nothing goes ahead unasked.
      const isHarmless = action.danger === 'safe' && choice.label === verb && !preview.losses?.length;
      if (flags.dryRun || isHarmless) return;
      const saveSnapshot = choice.isDestructive && offerOpenSnapshot(session, dependencies);
      await requireConsent(flags, { remote: findRemoteName(dependencies.platform), saveSnapshot, signal });
    },
    async run() {
      if (flags.dryRun) return;
      const progress = createProgressReporter({ output: stderr, env, color });
      const hooks = { findBlocker: async () => (await dependencies.pendingChanges())[0] ?? null, updateProgress() {} };
      await withStackLock(env, dependencies.project, async () => {
        const confirmed = { targets, input: '', choice: choice.id, preview };
        const context = await checkPreconditions(dependencies, action, confirmed, hooks);
        progress.step(verb);
        progress.done(
          await action.run({ ...context, choice: choice.id, signal, log: progress.note, showOutput: progress.detail }),
        );
      }).then(
        () => progress.close('done'),
        (error: unknown) => {
          progress.close('failed');
          throw error;
        },
      );
    },
  };
}

/** Takes the dialog's safest choice that does the work. One that the guard calls harmful needs its flag. */
function choose({ choices, isQuestion }: ActionPreview, flags: LifecycleFlags): ActionChoice {
  const allowed = listAllowedHarms(flags).map((harm) => `allow-${harm}`);
  const listMissing = ({ id }: ActionChoice) =>
    id
      .split('+')
      .slice(1)
      .filter((harm) => !allowed.includes(harm));
  const running = choices.filter(({ id, input, prompt }) => id !== cancelChoice.id && (input ?? prompt) === undefined);
  const [first] = running;
  if (first === undefined || isQuestion)
    throw new StackError(
      'precondition.action-refused',
      'nothing was changed: this start needs an answer; run `paws-top up`',
    );

  const choice = running.find((candidate) => listMissing(candidate).length === 0);
  if (choice !== undefined) return choice;
  const missing = listMissing(first);
  throw new StackError(
    missing.includes('allow-data-loss') ? 'precondition.volatile-data' : 'precondition.split-brain',
    `nothing was changed: this plan requires ${missing.map((harm) => `--${harm}`).join(' and ')}`,
  );
}
