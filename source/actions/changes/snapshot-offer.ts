/** Saves a snapshot before an action that overwrites data, and offers one in every other dialog about a loss. */
import { fallbackOnStackError, StackError } from '../../base/errors.ts';
import type { Proposal } from '../../changes/propose.ts';
import { finishBoth } from '../../changes/snapshots/finish-both.ts';
import { cancelChoice } from '../../systems/contract/actions/preview.ts';
import type { Action, ActionChoice, ActionContext, ActionPreview } from '../../systems/contract/actions/types.ts';

const suffix = '+after-snapshot';

async function addOffer({ danger }: Action, context: ActionContext, preview: ActionPreview): Promise<ActionPreview> {
  const runs = ({ id, input }: ActionChoice): boolean => id !== cancelChoice.id && input === undefined;
  const loss = preview.choices.find((choice) => runs(choice) && (danger === 'destroys' || choice.isDestructive));
  if (loss === undefined || preview.refused !== null || context.dependencies.platform.openVolumes === undefined)
    return preview;

  const { findGaps, surveyProject } = await import('../../changes/snapshots/survey.ts');
  const survey = await surveyProject(context.dependencies).catch(fallbackOnStackError(null));
  if (!survey?.sources.length) return preview;
  const gaps = findGaps(survey.omitted)?.split('\n');
  if (gaps !== undefined)
    return {
      ...preview,
      effects: [...preview.effects, ...gaps.map((gap) => `No snapshot can be saved first: ${gap}.`)],
    };
  const offer = { ...loss, id: `${loss.id}${suffix}`, label: `save a snapshot, then ${loss.label}` };
  const choices = [
    ...preview.choices.filter(({ input }) => input === undefined),
    offer,
    ...preview.choices.filter(({ input }) => input !== undefined),
  ];
  const { planSave } = await import('../../changes/snapshots/save-plan.ts');
  try {
    const { stop } = await planSave(context.dependencies, survey);
    const remarks = stop ? [`A snapshot stops the project for its copy, because ${stop.reason}.`] : [];
    return { ...preview, choices, effects: [...preview.effects, ...remarks] };
  } catch (error) {
    if (!(error instanceof StackError)) throw error;
    return { ...preview, effects: [...preview.effects, `Note: ${error.message.replaceAll('\n', '; ')}.`] };
  }
}

async function explainFailure(error: unknown): Promise<never> {
  if (!(error instanceof StackError) || error.code === 'precondition.busy') throw error;
  const { nameSetting } = await import('../../changes/snapshots/settings.ts');
  const advice = `to go on without a snapshot, list the server under ${nameSetting('exclude')}`;
  throw new StackError(error.code, `nothing was changed: ${error.message}; ${advice}`, { cause: error.cause });
}

const loadSaving = () => import('../../changes/save-first.ts');

/** Plans the snapshot that undoes an action, or returns why there can be none. */
async function planUndo({ system }: Action, { dependencies }: ActionContext): Promise<Proposal | string> {
  if (system === null || dependencies.platform.openVolumes === undefined) return 'snapshots need a single engine';
  try {
    const proposal = await (await loadSaving()).proposeSave(dependencies, system);
    return proposal.plans[0].judgement.dangers[0]?.text ?? proposal;
  } catch (error) {
    // An engine that has failed once has not shown that no snapshot can be saved.
    if (!(error instanceof StackError) || !['precondition', 'usage'].includes(error.kind)) return explainFailure(error);
    return error.message.replaceAll('\n', '; ');
  }
}

/** Saves a snapshot before an action that `overwritesData`, where that is possible. The preview says whether it is. */
export function saveSnapshotFirst(action: Action): Action {
  if (!action.overwritesData) return action;
  const plans = new WeakMap<ActionContext['targets'], Proposal | string>();
  return {
    ...action,
    async preview(context) {
      const [preview, undo] = await finishBoth([action.preview(context), planUndo(action, context)]);
      if (preview.refused !== null) return preview;
      plans.set(context.targets, undo);
      const effects = typeof undo === 'string' ? [`This cannot be undone: ${undo}.`] : undo.plans[0].effects;
      return { ...preview, effects: [...preview.effects, ...effects] };
    },
    async run(context) {
      const undo = plans.get(context.targets) ?? (await planUndo(action, context));
      if (typeof undo === 'string' || context.choice === cancelChoice.id) return action.run(context);
      const { command } = await (await loadSaving()).saveFirst(undo, context).catch((error: unknown) => {
        context.signal.throwIfAborted();
        return explainFailure(error);
      });
      const hint = `to undo this: ${command}`;
      context.log(`saved a snapshot; ${hint}`);
      return `${await action.run(context)}\n${hint}`;
    },
  };
}

export function offerSnapshot(action: Action): Action {
  if (action.id === 'stack.snapshots') return action;
  if (action.overwritesData) return saveSnapshotFirst(action);
  return {
    ...action,
    preview: async (context) => addOffer(action, context, await action.preview(context)),
    async run(context) {
      if (!context.choice.endsWith(suffix)) return action.run(context);
      const { proposeSave, saveFirst } = await loadSaving();
      const { text } = await saveFirst(await proposeSave(context.dependencies), context);
      context.log(text);
      return `${text}; ${await action.run({ ...context, choice: context.choice.slice(0, -suffix.length) })}`;
    },
  };
}
