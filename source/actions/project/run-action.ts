/** Previews and runs the screen's actions that apply one Compose plan, such as "Start service" and "Apply changes". */

import { formatList } from '../../base/format.ts';
import type { StackChange } from '../../model/guard.ts';
import { cancelChoice, createActionPreview, refusedPreview } from '../../systems/contract/actions/preview.ts';
import { containerRowOfTarget } from '../../systems/contract/actions/targets.ts';
import type { ActionContext, ActionPreview, ActionRunContext } from '../../systems/contract/actions/types.ts';
import { summariseChanges } from './describe.ts';
import { type Execution, executeChanges } from './execute.ts';
import { describeToGuard } from './guard.ts';
import { findUnpreparedStack } from './included/checks.ts';
import { describeStackInTheWay, listStacksInTheWay } from './included/in-the-way.ts';
import { createLeadershipMover, type LeadershipMover } from './leadership-mover.ts';
import { describeInterruptions } from './members.ts';
import { type PreparedChange, prepareChange } from './prepare.ts';
import { createActionProgress } from './progress.ts';
import type { ProjectRequest } from './types.ts';
import { listOptionChoices, orphansChoiceId, parseChosenOptions } from './variants.ts';

type Request = Omit<ProjectRequest, 'services'>;

/**
 * Returns a store for the plan of each open dialog. A preview calls `renew`, which makes a new plan. The guard and the run
 * call `get`, so they see the very plan that the last preview showed, and Compose is asked only once. A dialog is
 * identified by its array of targets, which is the same object in all these calls.
 */
export function createPlanStore<Argument, Plan>(
  makePlan: (context: ActionContext, argument: Argument) => Promise<Plan>,
) {
  const plans = new WeakMap<ActionContext['targets'], Plan>();
  async function renew(context: ActionContext, argument: Argument): Promise<Plan> {
    const plan = await makePlan(context, argument);
    plans.set(context.targets, plan);
    return plan;
  }
  return {
    renew,
    get: async (context: ActionContext, argument: Argument): Promise<Plan> =>
      plans.get(context.targets) ?? renew(context, argument),
  };
}

/** Plans a request for the services of the targets, or for the project if that is the target. @throws StackError */
export async function prepareForTargets(
  { targets, input, stackState, dependencies }: ActionContext,
  request: Request,
): Promise<PreparedChange> {
  const names = targets.map((target) => containerRowOfTarget(target, stackState)?.service ?? target.name);
  // A target without a container is the whole project, for which a request has null as its services.
  const services = targets[0]?.container === null ? null : [...new Set(names)];
  const { project, containers, files } = await dependencies.compose();
  const change = await prepareChange(
    dependencies.engine,
    project,
    { ...request, ...parseChosenOptions(input), services, files },
    containers,
  );
  const blockers = [...findUnpreparedStack(change), ...change.plan.blockers];
  return { ...change, plan: { ...change.plan, blockers } };
}

const plans = createPlanStore(prepareForTargets);

/** `label` names the change on the confirming choice, and completes the sentence "There is nothing to …". */
export async function previewChange(context: ActionContext, request: Request, label: string): Promise<ActionPreview> {
  const change = await plans.renew(context, request);
  const { calls, effects, losses, table, blockers } = change.plan;
  const inTheWay = listStacksInTheWay(blockers);
  const blocker = inTheWay.length === 0 ? blockers[0] : undefined;
  const optionChoices = listOptionChoices([change], context.input);
  // An orphan may be what blocks the plan, by holding a port or a volume.
  if (blocker && !optionChoices.some(({ id }) => id === orphansChoiceId)) return refusedPreview(blocker.message);
  if (blocker || calls.length === 0) {
    const summary = blocker ? `Cannot ${label}: ${blocker.message}` : `There is nothing to ${label}.`;
    const choices = [{ ...cancelChoice, label: 'close' }, ...optionChoices];
    return createActionPreview({ effects: [summary, ...effects], commands: [], choices, obstacle: blocker?.message });
  }
  return createActionPreview({
    effects: [...inTheWay.map(describeStackInTheWay), ...(await describeInterruptions(change)), ...effects],
    losses,
    table,
    commands: change.plan.commands,
    choices: [
      { id: 'go', label: inTheWay.length === 0 ? label : `stop the included stack, and ${label}` },
      ...optionChoices,
    ],
  });
}

export async function listStackChanges(context: ActionContext, request: Request): Promise<readonly StackChange[]> {
  return [await describeToGuard(await plans.get(context, request))];
}

export function toExecution(running: ActionRunContext): Execution {
  const { dependencies, targets, isAccepted = () => false } = running;
  return {
    progress: createActionProgress(running),
    openDependencies: async () => ({ dependencies, close: () => {} }),
    // There is nothing to undo. The journal's entry tells other processes who has the lock.
    lock: () => dependencies.journalUndo(`change of ${formatList(targets.map(({ name }) => name))}`, []),
    isAccepted,
  };
}

export function createActionMover(running: ActionRunContext): LeadershipMover {
  const { openDependencies } = toExecution(running);
  return createLeadershipMover({ openDependencies, progress: createActionProgress(running), signal: running.signal });
}

export async function runChange(running: ActionRunContext, request: Request): Promise<string> {
  const planned = await plans.get(running, request);
  const inTheWay = listStacksInTheWay(planned.plan.blockers);
  for (const name of inTheWay) {
    running.log(`stopping the included stack "${name}"`);
    await running.dependencies.stopIncludedStack?.(name, running.signal);
  }

  const change = inTheWay.length === 0 ? planned : { ...planned, plan: { ...planned.plan, blockers: [] } };
  const applied = await executeChanges([change], { ...toExecution(running), mover: createActionMover(running) });
  return summariseChanges(applied.flatMap(({ plan }) => plan.changes));
}
