import { formatList } from '../../base/format.ts';
import type { StackChange } from '../../model/guard.ts';
import { containerRowOfTarget } from '../../systems/kit/actions/targets.ts';
import { cancelChoice, createActionPreview, refusedPreview } from '../../systems/kit/preview.ts';
import type { ActionContext, ActionPreview, ActionRunContext } from '../../systems/kit/types.ts';
import { changeContainers, makeImages } from './apply.ts';
import { formatCalls, summariseChanges } from './describe.ts';
import { describeToGuard } from './guard.ts';
import { createLeadershipMover, type LeadershipMover } from './leadership-mover.ts';
import { describeInterruptions, moveLeadersAway, waitForMembers } from './members.ts';
import { type PreparedChange, prepareChange } from './prepare.ts';
import { createActionProgress } from './progress.ts';
import { waitForContainers } from './readiness.ts';
import type { ProjectRequest } from './types.ts';
import { findUnpreparedStack } from './up/included.ts';

type Request = Omit<ProjectRequest, 'services'>;

/**
 * Returns a store for the plan of each dialog, which its array of targets identifies. The guard and the run then get
 * the very plan that the last preview showed, and Compose is asked only once.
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
  { targets, stackState, dependencies }: ActionContext,
  request: Request,
): Promise<PreparedChange> {
  const names = targets.map((target) => containerRowOfTarget(target, stackState)?.service ?? target.name);
  const services = targets[0]?.container === null ? null : [...new Set(names)];
  const { project, containers, files } = await dependencies.compose();
  const change = await prepareChange(dependencies.engine, project, { ...request, services, files }, containers);
  const blockers = [...findUnpreparedStack(change), ...change.plan.blockers];
  return { ...change, plan: { ...change.plan, blockers } };
}

const plans = createPlanStore(prepareForTargets);

export async function previewChange(context: ActionContext, request: Request, label: string): Promise<ActionPreview> {
  const change = await plans.renew(context, request);
  const { changes, effects, blockers } = change.plan;
  if (blockers[0] !== undefined) return refusedPreview(blockers[0].message);
  if (changes.length === 0) {
    const choices = [{ ...cancelChoice, label: 'close' }];
    return createActionPreview({ effects: [`There is nothing to ${label}.`, ...effects], commands: [], choices });
  }
  return createActionPreview({
    effects: [...(await describeInterruptions(change)), ...effects],
    commands: formatCalls(change.plan),
    choices: [{ id: 'go', label }],
  });
}

export async function listStackChanges(context: ActionContext, request: Request): Promise<readonly StackChange[]> {
  return [describeToGuard(await plans.get(context, request))];
}

/** The journal's lock keeps drills and other processes of paws-top away. There is nothing to undo. */
export async function holdLock<T>({ dependencies, targets }: ActionRunContext, work: () => Promise<T>): Promise<T> {
  const release = await dependencies.journalUndo(`change of ${formatList(targets.map(({ name }) => name))}`, []);
  return work().finally(release);
}

export function createActionMover(running: ActionRunContext): LeadershipMover {
  const openDependencies = async () => ({ dependencies: running.dependencies, close: () => {} });
  return createLeadershipMover({ openDependencies, progress: createActionProgress(running), signal: running.signal });
}

export async function runChange(running: ActionRunContext, request: Request): Promise<string> {
  const change = await plans.get(running, request);
  const progress = createActionProgress(running);
  return holdLock(running, async () => {
    await makeImages(change, progress);
    await moveLeadersAway(change, createActionMover(running), progress);
    const started = await changeContainers(change, progress);
    await waitForContainers(change.engine.platform, started, progress);
    await waitForMembers(change, running, progress);
    return summariseChanges(change.plan.changes);
  });
}
