/** Recreate and Rebuild. Like a restart, they take one service down at a time, and the leader last. */
import type { StackChange } from '../../model/guard.ts';
import { containerRowOfTarget, memberOfTarget } from '../../systems/kit/actions/targets.ts';
import { cancelChoice, refusedPreview } from '../../systems/kit/preview.ts';
import type { ActionContext, ActionPreview, ActionRunContext, ActionTarget } from '../../systems/kit/types.ts';
import { type ContainerOperation, previewContainerOperation, runContainerOperation } from '../container-operation.ts';
import { changeContainers, makeImages } from './apply.ts';
import { formatCalls } from './describe.ts';
import { describeToGuard } from './guard.ts';
import type { PreparedChange } from './prepare.ts';
import { createActionProgress } from './progress.ts';
import { waitForContainers } from './readiness.ts';
import { createPlanStore, holdLock, prepareForTargets } from './run-action.ts';

type Replacements = ReadonlyMap<ActionTarget, PreparedChange>;

/** Compose replaces all replicas of a service together, so one target stands for each service. */
const plans = createPlanStore(async (context, builds: boolean): Promise<Replacements> => {
  const byService = new Map(
    context.targets.map((target) => [containerRowOfTarget(target, context.stackState)?.service, target]),
  );
  const request = { starts: 'all', replaces: 'all', builds, repeatsJobs: true } as const;
  const replacements = new Map<ActionTarget, PreparedChange>();
  for (const target of byService.values())
    replacements.set(target, await prepareForTargets({ ...context, targets: [target] }, request));
  return replacements;
});

const toOperation = (replacements: Replacements, builds: boolean): ContainerOperation => ({
  verb: 'recreate',
  isTemporary: true,
  isGraceful: true,
  waitsForContainer: true,
  commands: (target) => formatCalls((replacements.get(target) as PreparedChange).plan),
  async apply(target, running) {
    const progress = createActionProgress(running);
    const started = await changeContainers(replacements.get(target) as PreparedChange, progress);
    await waitForContainers(running.dependencies.platform, started, progress);
  },
  pastParticiple: builds ? 'rebuilt' : 'recreated',
});

export async function listReplacements(
  context: ActionContext,
  builds: boolean,
  choice: string,
): Promise<readonly StackChange[]> {
  const replacements = await plans.get(context, builds);
  return [...replacements.values()].map((change) => ({
    ...describeToGuard(change),
    switchesOverFirst: choice === 'handover',
  }));
}

export async function previewReplacement(context: ActionContext, builds: boolean): Promise<ActionPreview> {
  const replacements = await plans.renew(context, builds);
  for (const [{ name }, { plan, facts, request }] of replacements) {
    if (plan.blockers[0] !== undefined) return refusedPreview(plan.blockers[0].message);
    const isBuilt = facts.services.some((service) => request.services?.includes(service.name) && service.image.isBuilt);
    if (builds && !isBuilt)
      return refusedPreview(`${name} has no build section; use Recreate to replace its container`);
  }

  const preview = await previewContainerOperation(toOperation(replacements, builds), {
    ...context,
    targets: [...replacements.keys()],
  });
  const planned = [...replacements.values()].map(({ plan }) => plan);
  const effects = [...new Set([...planned.flatMap((plan) => plan.effects), ...preview.effects])];
  const choices = preview.choices.map((choice) =>
    builds ? { ...choice, label: choice.label.replace('recreate', 'rebuild') } : choice,
  );

  // A switchover cannot help members that all go down together, so Enter does not confirm that.
  const replacesSeveralMembers = planned.some(
    ({ changes }) =>
      changes.filter((change) => change.kind === 'replace' && memberOfTarget(change, context.stackState) !== null)
        .length > 1,
  );
  if (!replacesSeveralMembers) return { ...preview, effects, choices };
  return {
    ...preview,
    effects: [...effects, 'These members go down at the same time: Compose recreates all replicas of a service.'],
    choices: [cancelChoice, ...choices.filter(({ id }) => id !== cancelChoice.id)],
  };
}

export async function runReplacement(running: ActionRunContext, builds: boolean): Promise<string> {
  const replacements = await plans.get(running, builds);
  return holdLock(running, async () => {
    for (const change of replacements.values()) await makeImages(change, createActionProgress(running));
    return runContainerOperation(toOperation(replacements, builds), { ...running, targets: [...replacements.keys()] });
  });
}
