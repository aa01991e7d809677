/**
 * Puts the guard in front of a system's own action, such as a switchover, which declares its `changes`. `run` asks the
 * guard again, and refuses any harm that the chosen id does not name. A plan is guarded by its runner instead.
 */

import { isDeepStrictEqual } from 'node:util';
import { StackError } from '../base/errors.ts';
import type { WipeCheck } from '../guard/wipe.ts';
import type { Danger, GuardAnswer } from '../model/guard.ts';
import { cancelChoice, cancelledMessage, refusedPreview } from '../systems/contract/actions/preview.ts';
import type { Action, ActionContext } from '../systems/contract/actions/types.ts';
import { addAnswers } from './answers.ts';
import { offerSnapshot } from './changes/snapshot-offer.ts';

export const guardAction = (action: Action): Action => offerSnapshot(addGuard(action));

function addGuard(action: Action): Action {
  const { changes } = action;
  if (changes === undefined) return action;

  /** Returns the guard's answer for each of the choices, in their order. */
  async function askGuard(context: ActionContext, choices: readonly string[]): Promise<readonly GuardAnswer[]> {
    const { dependencies, stackState } = context;
    const planned = await Promise.all(choices.map(async (id) => (await changes?.(context, id)) ?? []));
    const { askGuard: ask } = await import('../changes/ask-guard.ts');
    const connection = { ...dependencies, stackState: () => stackState };
    return ask(
      { ...dependencies, connection, openDependencies: async () => ({ dependencies, close: () => {} }) },
      planned,
    );
  }

  /** For an action that deletes a member's data on purpose, checks that the member could copy that data again. */
  async function checkCopies(context: ActionContext, choice: string): Promise<WipeCheck> {
    if (action.danger !== 'destroys') return { refusal: null, doubts: [] };

    const stackChanges = (await changes?.(context, choice)) ?? [];
    const { dependencies, stackState } = context;
    const [{ checkWipes }, containers, all] = await Promise.all([
      import('../guard/wipe.ts'),
      dependencies.containers(),
      dependencies.access(),
    ]);
    // Another system in the same container keeps its data.
    const access = all.filter(({ member }) => member.system === action.system);
    return checkWipes(stackChanges, {
      platform: dependencies.platform,
      containers,
      access,
      report: stackState.report,
    });
  }

  return {
    ...action,
    async preview(context) {
      const preview = await action.preview(context);
      if (preview.refused !== null) return preview;
      // A choice with an `input` changes nothing. It only opens the dialog again.
      const choices = preview.choices.filter(({ id, input }) => id !== cancelChoice.id && input === undefined);
      const ids = choices.map(({ id }) => id);
      const { refusal, doubts } = await checkCopies(context, ids[0] ?? '');
      if (refusal !== null) return refusedPreview(refusal);
      const answers = await askGuard(context, ids);
      return addAnswers(
        preview,
        choices,
        answers.map((answer) => ({ ...answer, dangers: [...answer.dangers, ...doubts] })),
      );
    },
    async run(context) {
      if (context.choice === cancelChoice.id) return cancelledMessage;
      const [choice = '', ...allowed] = context.choice.split('+');
      const [answer] = await askGuard(context, [choice]);
      const copies = await checkCopies(context, choice);
      const dangers = [...(answer?.dangers ?? []), ...copies.doubts];
      const refusal = copies.refusal ?? dangers.find(({ harm }) => !allowed.includes(`allow-${harm}`))?.text ?? null;
      if (refusal !== null) throw new StackError('precondition.action-refused', refusal);
      // Consent covers these very dangers. One that has changed in any detail since, such as in what is lost, is new.
      const isAccepted = (danger: Danger): boolean => dangers.some((accepted) => isDeepStrictEqual(accepted, danger));
      return action.run({ ...context, choice, isAccepted });
    },
  };
}
