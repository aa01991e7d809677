/**
 * Puts the guard, which predicts data loss and split brain, in front of an action. In the preview, a harmful choice is
 * replaced by one whose id and label name the harm. `run` asks the guard again, and refuses any harm that the chosen id
 * does not name. An action that declares no `changes` is not guarded.
 */

import { isDeepStrictEqual } from 'node:util';
import { StackError } from '../base/errors.ts';
import { formatList } from '../base/format.ts';
import type { WipeCheck } from '../guard/wipe.ts';
import type { Danger, GuardAnswer, Harm, StackChange } from '../model/guard.ts';
import { cancelChoice, cancelledMessage, refusedPreview } from '../systems/contract/actions/preview.ts';
import type { Action, ActionChoice, ActionContext, ActionPreview } from '../systems/contract/actions/types.ts';
import { offerSnapshot } from './snapshots/offer.ts';

const listHarms = ({ dangers }: GuardAnswer): readonly Harm[] => [...new Set(dangers.map(({ harm }) => harm))].sort();

/** Such as `anyway+allow-data-loss`. */
const formatChoiceId = (choice: string, harms: readonly Harm[]): string =>
  [choice, ...harms.map((harm) => `allow-${harm}`)].join('+');

const isEmpty = ({ containers, dangers = [], doubts = [], movesLeader }: StackChange): boolean =>
  !movesLeader && containers.length + dangers.length + doubts.length === 0;

export const guardAction = (action: Action): Action => offerSnapshot(addGuard(action));

function addGuard(action: Action): Action {
  const { changes } = action;
  if (changes === undefined) return action;

  /** Returns the guard's answer for each of the choices, in their order. */
  async function askGuard(context: ActionContext, choices: readonly string[]): Promise<readonly GuardAnswer[]> {
    const { dependencies, stackState } = context;
    const planned = await Promise.all(choices.map(async (id) => (await changes?.(context, id)) ?? []));
    if (planned.flat().every(isEmpty)) return planned.map(() => ({ dangers: [], warnings: [] }));

    const [{ guardChanges }, { readStackStorage }, { addFailoverLosses }, containers, access] = await Promise.all([
      import('../guard/guard.ts'),
      import('../guard/storage.ts'),
      import('../guard/crash-losses.ts'),
      dependencies.containers(),
      dependencies.access(),
    ]);
    const storage = await readStackStorage(dependencies.platform, containers, access);
    const addLosses = (change: StackChange) => addFailoverLosses(change, access, async () => stackState);
    const completed = await Promise.all(planned.map((stackChanges) => Promise.all(stackChanges.map(addLosses))));
    return completed.map((stackChanges) => guardChanges(stackChanges, stackState, storage));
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
      return action.run({ ...context, choice, isAccepted, savedFirst: answer?.savedFirst });
    },
  };
}

/** Capitalises only "a", "an" and "cannot", because any other first word may be a member's name. */
const toSentence = (text: string): string =>
  `${text.replace(/^(an?|cannot) /, (word) => word[0]?.toUpperCase() + word.slice(1))}.`;

/** Adds the guard's findings to the preview, and lists harmful choices last. `answers[i]` is about `choices[i]`. */
function addAnswers(preview: ActionPreview, choices: readonly ActionChoice[], answers: readonly GuardAnswer[]) {
  const safe: ActionChoice[] = [];
  const harmful: ActionChoice[] = [];
  const dangers: string[] = [];
  const isAnySafe = answers.some((answer) => answer.dangers.length === 0);

  for (const [index, choice] of choices.entries()) {
    const answer = answers[index] ?? { dangers: [], warnings: [] };
    const harms = listHarms(answer);
    if (harms.length === 0) {
      safe.push(choice);
      continue;
    }

    const harmNames = harms.map((harm) => harm.replace('-', ' '));
    const label = `${choice.label}, and allow ${formatList(harmNames)}`;
    harmful.push({ id: formatChoiceId(choice.id, harms), label, isDestructive: true });
    dangers.push(...answer.dangers.map(({ text }) => (isAnySafe ? `With "${choice.label}", ${text}` : text)));
  }

  const warnings = answers.flatMap((answer) => answer.warnings);
  const effects = [...new Set([...dangers.map(toSentence), ...preview.effects, ...warnings.map(toSentence)])];
  const losses = [...dangers.map(toSentence), ...(preview.losses ?? []), ...warnings.map(toSentence)];
  const warned = losses.length === 0 ? { ...preview, effects } : { ...preview, effects, losses };
  if (harmful.length === 0) return warned;
  // Enter selects the first choice.
  const isCancelFirst = safe.length === 0 || preview.choices[0]?.id === cancelChoice.id;
  const reopeningChoices = preview.choices.filter(({ input }) => input !== undefined);
  return { ...warned, choices: [...(isCancelFirst ? [cancelChoice] : []), ...safe, ...harmful, ...reopeningChoices] };
}
