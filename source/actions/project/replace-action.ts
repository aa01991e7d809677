/**
 * The actions Recreate and Rebuild. Like a restart, they take one service down at a time, and the leader last. The
 * parameter `builds` is true for Rebuild, which builds the image first.
 */

import type { StackChange } from '../../model/guard.ts';
import { cancelChoice, refusedPreview } from '../../systems/contract/actions/preview.ts';
import { containerRowOfTarget, formatTargetNames, memberOfTarget } from '../../systems/contract/actions/targets.ts';
import type {
  ActionContext,
  ActionPreview,
  ActionRunContext,
  ActionTarget,
} from '../../systems/contract/actions/types.ts';
import {
  type ContainerOperation,
  orderForShutdown,
  previewContainerOperation,
  runContainerOperation,
} from '../container-operation.ts';
import { summariseChanges } from './describe.ts';
import { createAcceptanceCheck } from './diagnosis.ts';
import { executeChanges } from './execute.ts';
import { describeToGuard } from './guard.ts';
import type { PreparedChange } from './prepare.ts';
import { waitForContainers } from './readiness.ts';
import { createPlanStore, prepareForTargets, toExecution } from './run-action.ts';
import { listOptionChoices } from './variants.ts';

type Replacements = ReadonlyMap<ActionTarget, PreparedChange>;

/**
 * Keeps the plans of the last preview (`renew`), so that the guard and the run use the same ones (`get`). Compose
 * replaces all replicas of a service together, so one target stands for each service.
 */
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

const toOperation = (replacements: Replacements, builds: boolean, apply = async () => {}): ContainerOperation => ({
  verb: 'recreate',
  isTemporary: true,
  isGraceful: true,
  waitsForContainer: true,
  commands: (target) => (replacements.get(target) as PreparedChange).plan.commands,
  apply,
  pastParticiple: builds ? 'rebuilt' : 'recreated',
});

/** Describes the planned changes to the guard. The dialog's `choice` is `handover` if a leader switches over first. */
export async function listReplacements(
  context: ActionContext,
  builds: boolean,
  choice: string,
): Promise<readonly StackChange[]> {
  const replacements = await plans.get(context, builds);
  const changes = await Promise.all([...replacements.values()].map(describeToGuard));
  return changes.map((change) => ({ ...change, switchesOverFirst: choice === 'handover' }));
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
  const losses = [...planned.flatMap((plan) => plan.losses), ...(preview.losses ?? [])];
  const table = {
    rows: planned.flatMap((plan) => plan.table.rows),
    sentences: planned.flatMap((plan) => plan.table.sentences),
  };
  const choices = preview.choices.map((choice) =>
    builds ? { ...choice, label: choice.label.replace('recreate', 'rebuild') } : choice,
  );
  choices.push(...listOptionChoices([...replacements.values()], context.input));

  // A switchover cannot help members that all go down together, so the default choice is then to cancel.
  const replacesSeveralMembers = planned.some(
    ({ changes }) =>
      changes.filter((change) => change.kind === 'replace' && memberOfTarget(change, context.stackState) !== null)
        .length > 1,
  );
  if (!replacesSeveralMembers) return { ...preview, effects, losses, table, choices };
  const outage = 'These members go down at the same time: Compose recreates all replicas of a service.';
  return {
    ...preview,
    effects: [...effects, outage],
    losses: [...losses, outage],
    table,
    choices: [cancelChoice, ...choices.filter(({ id }) => id !== cancelChoice.id)],
  };
}

export async function runReplacement(running: ActionRunContext, builds: boolean): Promise<string> {
  const replacements = await plans.get(running, builds);
  const targets = await orderForShutdown({ ...running, targets: [...replacements.keys()] });
  const execution = toExecution(running);
  // `executeChanges` makes all images first. Each replacement then runs as a container operation, which adds the
  // switchover before it and the wait for the member after it.
  const around = (index: number, apply: () => Promise<void>): Promise<string> =>
    runContainerOperation(toOperation(replacements, builds, apply), {
      ...running,
      targets: targets.slice(index, index + 1),
    });
  const acceptance = createAcceptanceCheck(running.dependencies.project, execution.openDependencies);
  const applied = await executeChanges(
    targets.map((target) => replacements.get(target) as PreparedChange),
    {
      ...execution,
      handover: { isChosen: running.choice === 'handover', around },
      // Only containers are awaited here, because `runContainerOperation` waits for a member's own health.
      wait: ({ started }) => waitForContainers(running.dependencies.platform, started, execution.progress, acceptance),
    },
  );

  const result = `${formatTargetNames(targets)} ${toOperation(replacements, builds).pastParticiple}`;
  const others = applied.flatMap(({ plan, request }) =>
    plan.changes.filter(({ service }) => !request.services?.includes(service)),
  );
  return others.length === 0 ? result : `${result}; ${summariseChanges(others)}`;
}
