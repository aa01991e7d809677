/** The screen's dialog for taking a project down. */
import { StackError } from '../../base/errors.ts';
import { createActionPreview, refusedPreview } from '../../systems/contract/actions/preview.ts';
import type { ActionContext, ActionPreview, ActionRunContext } from '../../systems/contract/actions/types.ts';
import { createActionProgress } from './progress.ts';
import { createActionMover, createPlanStore, toExecution } from './run-action.ts';
import { formatCommands, planTakeDown, takeDown } from './take-down.ts';
import { tabulateContainers } from './take-down-text.ts';

/** The preview makes a plan with `renew`, and the run takes that same plan with `get`. */
const takeDownPlans = createPlanStore(async ({ dependencies }, _: null) => {
  const plan = await planTakeDown(dependencies.engine, { project: dependencies.project });
  if (plan.containers.some(({ origin }) => origin.isReplaceable))
    throw new StackError('precondition.swarm-stack', `"${plan.name}" is a Swarm stack, so Compose cannot change it`);
  return plan;
});

export async function previewTakeDown(context: ActionContext): Promise<ActionPreview> {
  const plan = await takeDownPlans.renew(context, null);
  if (plan.containers.length === 0) return refusedPreview('no container of this stack belongs to a Compose project');
  return createActionPreview({
    effects: plan.effects,
    losses: plan.losses,
    table: tabulateContainers(
      plan.containers,
      plan.containers.filter((details) => plan.launch?.orphans.includes(details)),
    ),
    commands: formatCommands(plan),
    choices: [{ id: 'go', label: 'take it down' }],
  });
}

export async function runTakeDown(running: ActionRunContext): Promise<string> {
  const plan = await takeDownPlans.get(running, null);
  const options = {
    volumes: false,
    progress: createActionProgress(running),
    mover: createActionMover(running),
    signal: running.signal,
    savedFirst: running.savedFirst && {
      containers: running.savedFirst,
      openDependencies: toExecution(running).openDependencies,
      mayFail: false,
    },
  };
  // The journal's lock keeps drills away. There is nothing to undo.
  const release = await running.dependencies.journalUndo(`removal of ${plan.name}`, []);
  return (await takeDown(plan, options).finally(release)) ?? 'nothing was left to remove';
}
