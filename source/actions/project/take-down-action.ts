/** The screen's dialog for taking a project down. */
import { StackError } from '../../base/errors.ts';
import { createActionPreview, refusedPreview } from '../../systems/kit/preview.ts';
import type { ActionContext, ActionPreview, ActionRunContext } from '../../systems/kit/types.ts';
import { createActionProgress } from './progress.ts';
import { createActionMover, createPlanStore } from './run-action.ts';
import { describeTakeDown, downArgs, planTakeDown, takeDown } from './take-down.ts';

const takeDownPlans = createPlanStore(async ({ dependencies }, _: null) => {
  const plan = await planTakeDown(dependencies.engine, { project: dependencies.project });
  if (plan.containers.some(({ origin }) => origin.isReplaceable))
    throw new StackError('precondition.swarm-stack', `"${plan.name}" is a Swarm stack, so Compose cannot change it`);
  return plan;
});

export async function previewTakeDown(context: ActionContext): Promise<ActionPreview> {
  const plan = await takeDownPlans.renew(context, null);
  const { launch, containers } = plan;
  if (containers.length === 0) return refusedPreview('no container of this stack belongs to a Compose project');
  const names = containers.map(({ container }) => container.name).sort();
  const commands =
    launch === null
      ? [
          ['stop', ...names],
          ['rm', ...names],
        ]
      : [['compose', ...downArgs]];
  return createActionPreview({
    effects: describeTakeDown(plan, null),
    commands: commands.map((args) => `docker ${args.join(' ')}`),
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
  };
  return (await takeDown(plan, options)) ?? 'nothing was left to remove';
}
