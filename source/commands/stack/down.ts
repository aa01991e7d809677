import { createOutdatedError } from '../../actions/project/execute.ts';
import { assertRemovalIsSafe } from '../../actions/project/guard.ts';
import { assertNameIsFree } from '../../actions/project/included/checks.ts';
import { meansIncludedStack, selectProjectName, suggestFolder } from '../../actions/project/intended-project.ts';
import { createLeadershipMover, type LeadershipMover } from '../../actions/project/leadership-mover.ts';
import type { ProgressOutput, ProgressReporter } from '../../actions/project/progress.ts';
import {
  formatCommands,
  isSameTakeDown,
  planTakeDown,
  type TakeDownPlan,
  takeDown,
} from '../../actions/project/take-down.ts';
import { plural } from '../../base/format.ts';
import { retryOnce } from '../../base/wait.ts';
import { lockStack } from '../../journal/stack-lock.ts';
import { loadComposeProject } from '../../platform/compose/compose.ts';
import { openProjectEngine } from '../../platform/compose/project/config.ts';
import { connectPlatform } from '../../platform/connect.ts';
import { listAllContainersOn } from '../../platform/listing.ts';
import type { Platform } from '../../platform/platform.ts';
import { startsStatefulServer } from '../../systems/find/recognise.ts';
import { conflictingFlagsError } from '../flags.ts';
import { stopMetricsProcess } from '../metrics/metrics-process.ts';
import { announceProject } from '../target/announce.ts';
import { runStackCommand } from '../until-aborted.ts';
import { printPlan, requireConsent } from './confirm.ts';
import type { StackCommandOptions } from './options.ts';
import { createProgressReporter } from './progress.ts';

export type DownOptions = StackCommandOptions & {
  readonly volumes: boolean;
  /** Skips the confirmation for deleting data on a Kubernetes cluster. */
  readonly yesRemote?: boolean;
};

/**
 * Removes a project's containers and network; with `volumes`, also its data and secrets. Returns 0 on success or if
 * nothing exists, 1 on failure, 130 if interrupted. @throws StackError `usage` (64), `no-engine` or `not-permitted` (69)
 */
export async function down(options: DownOptions): Promise<number> {
  const { env, stderr, signal, services = [] } = options;
  if (services.length > 0 && options.volumes)
    throw conflictingFlagsError('cannot use --volumes with --service, because services may share a volume');
  if (services.length > 0 && meansIncludedStack(options))
    throw conflictingFlagsError(
      '--service is for your own project; name its folder, as in `paws-top down . --service NAME`',
    );

  const progress = createProgressReporter({ output: stderr, env, color: options.color });
  const mover = createLeadershipMover({ ...options, progress });
  let platform: Platform | null = null;
  const interruptHint = `run ${options.folder ? 'the command' : '`paws-top down`'} again to continue`;
  return runStackCommand({ stderr, signal, progress, mover, interruptHint, failureKinds: ['rejected'] }, async () => {
    const connect = options.connect ?? connectPlatform;
    platform = await connect(options);
    await remove({ ...options, mover, progress }, platform);
    return 0;
  }).finally(() => platform?.close());
}

type Context = DownOptions & { readonly mover: LeadershipMover; readonly progress: ProgressReporter };

/** Plans the removal, has it checked by the guard and confirmed by the user, and applies it. */
async function remove(context: Context, platform: Platform): Promise<void> {
  const { env, stderr, progress, volumes, services = [] } = context;
  const engine = openProjectEngine(platform, { ...context, mayFetch: true, startsServer: startsStatefulServer });
  const name = await selectProjectName('down', context, await retryOnce(() => listAllContainersOn(platform)));
  announceProject(stderr, name);
  stderr.write(await suggestFolder('down', context));
  // Refuse to delete the volumes of another project that has the included stack's name.
  if (volumes && meansIncludedStack(context))
    await assertNameIsFree(await loadComposeProject(context), engine.cli, env);

  const makePlan = () => planTakeDown(engine, { ...context, project: name });
  const plan = await makePlan();
  const removal = {
    platform,
    project: name,
    omitsUninspected: context.allowDataLoss === true,
    isTakeDown: !plan.isPartial,
    select: () => plan.containers,
  };

  // Only `down DIR` and `down --service` show the plan, ask for consent and lock the stack. Scripts use the other forms
  // to clean up.
  const needsReview = (Boolean(context.folder) || services.length > 0) && plan.effects.length > 0;
  if (context.dryRun) printTakeDown(context.stdout, plan);
  else if (needsReview) printTakeDown(stderr, plan);
  else for (const warning of plan.warnings) progress.note(warning);
  // The guard refuses to lose data. With `--volumes`, the user has asked for exactly that.
  if (!volumes) await assertRemovalIsSafe(removal, context);
  if (context.dryRun) return;
  if (needsReview && !context.yes && !context.yesRemote) {
    await requireConsent('Apply this plan?', context.signal);
    if (!isSameTakeDown(plan, await makePlan())) throw createOutdatedError();
    // Check again, because a server that was empty may have received data while the prompt was open.
    if (!volumes) await assertRemovalIsSafe(removal, { ...context, progress: { note: () => {} } });
  }

  const lock = needsReview ? await lockStack(env, name) : null;
  await applyPlan(plan, context).finally(() => lock?.release());
}

function printTakeDown(output: ProgressOutput, plan: TakeDownPlan): void {
  const { effects, warnings } = plan;
  if (effects.length === 0) printPlan(output, ['Changes nothing: the project has no containers.', ...warnings]);
  else printPlan(output, [...effects, ...warnings], formatCommands(plan));
}

async function applyPlan(plan: TakeDownPlan, context: Context): Promise<void> {
  if (!plan.isPartial) await stopMetricsProcess(context.env, plan.name);
  const summary = await takeDown(plan, context);
  if (summary !== null) return context.progress.done(summary);

  const { volumes } = await plan.remover.list(plan.name);
  const kept = volumes.length === 0 ? '' : `; kept ${plural(volumes.length, 'volume')}`;
  context.stderr.write(`nothing to remove for "${plan.name}"${kept}\n`);
}
