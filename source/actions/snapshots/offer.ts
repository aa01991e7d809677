/** Adds the choice "save a snapshot first" to every dialog that asks for consent to a loss. */
import { fallbackOnStackError } from '../../base/errors.ts';
import { formatFullList, sanitizeLine } from '../../base/format.ts';
import { cancelChoice } from '../../systems/contract/actions/preview.ts';
import type { Action, ActionChoice, ActionContext, ActionPreview } from '../../systems/contract/actions/types.ts';

const suffix = '+after-snapshot';

async function addOffer({ danger }: Action, context: ActionContext, preview: ActionPreview): Promise<ActionPreview> {
  const runs = ({ id, input }: ActionChoice): boolean => id !== cancelChoice.id && input === undefined;
  const loss = preview.choices.find((choice) => runs(choice) && (danger === 'destroys' || choice.isDestructive));
  if (loss === undefined || preview.refused !== null || context.dependencies.platform.openVolumes === undefined)
    return preview;

  const { surveyProject } = await import('./survey.ts');
  const survey = await surveyProject(context.dependencies).catch(fallbackOnStackError(null));
  if (!survey?.sources.length) return preview;
  const unsaved = survey.omitted.filter(({ isServerData }) => isServerData).map(({ name, why }) => `${name} (${why})`);
  const caveats = unsaved.length === 0 ? [] : [sanitizeLine(`A snapshot would leave out ${formatFullList(unsaved)}.`)];
  const offer = { ...loss, id: `${loss.id}${suffix}`, label: `save a snapshot, then ${loss.label}` };
  const choices = [
    ...preview.choices.filter(({ input }) => input === undefined),
    offer,
    ...preview.choices.filter(({ input }) => input !== undefined),
  ];
  return { ...preview, effects: [...preview.effects, ...caveats], choices };
}

export function offerSnapshot(action: Action): Action {
  if (action.id === 'stack.snapshots') return action;
  return {
    ...action,
    preview: async (context) => addOffer(action, context, await action.preview(context)),
    async run(context) {
      if (!context.choice.endsWith(suffix)) return action.run(context);
      const { planSnapshotChange } = await import('./request.ts');
      const saving = await planSnapshotChange(context.dependencies, 'save', undefined, context.signal);
      const { text } = await saving.run(context);
      context.log(text);
      return `${text}; ${await action.run({ ...context, choice: context.choice.slice(0, -suffix.length) })}`;
    },
  };
}
