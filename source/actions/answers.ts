/** Shows the guard's answers in a dialog. A harmful choice is replaced by one whose id and label name the harm. */
import { formatList } from '../base/format.ts';
import type { GuardAnswer, Harm } from '../model/guard.ts';
import { cancelChoice } from '../systems/contract/actions/preview.ts';
import type { ActionChoice, ActionPreview } from '../systems/contract/actions/types.ts';

const listHarms = ({ dangers }: GuardAnswer): readonly Harm[] => [...new Set(dangers.map(({ harm }) => harm))].sort();

/** Such as `anyway+allow-data-loss`. */
const formatChoiceId = (choice: string, harms: readonly Harm[]): string =>
  [choice, ...harms.map((harm) => `allow-${harm}`)].join('+');

/** The name of an anonymous volume would fill a line of the dialog, and its start finds it in `docker volume ls`. */
const shortenVolumeNames = (text: string): string => text.replace(/(?<=volume \([\da-f]{12})[\da-f]{52}/g, '…');

/** Capitalises only "a", "an" and "cannot", because any other first word may be a member's name. */
const toSentence = (text: string): string =>
  `${shortenVolumeNames(text).replace(/^(an?|cannot) /, (word) => word[0]?.toUpperCase() + word.slice(1))}.`;

/** Adds the guard's findings to the preview, and lists harmful choices last. `answers[i]` is about `choices[i]`. */
export function addAnswers(
  preview: ActionPreview,
  choices: readonly ActionChoice[],
  answers: readonly GuardAnswer[],
): ActionPreview {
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
    harmful.push({ ...choice, id: formatChoiceId(choice.id, harms), label, isDestructive: true });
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
