import { createOutdatedError } from '../../actions/project/execute.ts';
import { assertRemovalIsSafe } from '../../actions/project/guard.ts';
import { createLeadershipMover, type LeadershipMover } from '../../actions/project/leadership-mover.ts';
import type { ProgressOutput, ProgressReporter } from '../../actions/project/progress.ts';
import {
  formatCommands,
  isSameTakeDown,
  planTakeDown,
  type TakeDownPlan,
  takeDown,
} from '../../actions/project/take-down.ts';
import { hasStore } from '../../actions/snapshots/store.ts';
import { plural } from '../../base/format.ts';
import { withStackLock } from '../../journal/stack-lock.ts';
import type { Danger } from '../../model/guard.ts';
import { openProjectEngine } from '../../platform/compose/project/config.ts';
import { connectPlatform } from '../../platform/connect.ts';
import { findRemoteName, type Platform } from '../../platform/platform.ts';
import { startsStatefulServer } from '../../systems/find/recognise.ts';
import { selectStack } from '../../systems/find/select-stack.ts';
import { hasTerminal, isConfirmedByFlag, requireConsent, requireDataLossFlag } from '../consent.ts';
import { conflictingFlagsError } from '../flags.ts';
import { stopMetricsProcess } from '../metrics/metrics-process.ts';
import { announceProject } from '../target/announce.ts';
import { listForSelection } from '../target/select.ts';
import { runStackCommand } from '../until-aborted.ts';
import { offerSnapshot } from './offer-snapshot.ts';
import type { StackCommandOptions } from './options.ts';
import { printPlan } from './print-plan.ts';
import { createProgressReporter } from './progress.ts';

export type DownOptions = StackCommandOptions & { readonly volumes: boolean };

/**
 * Removes a project's containers and network; with `volumes`, also its data and secrets. Returns 0 on success or if
 * nothing exists, 1 on failure, 130 if interrupted. @throws StackError `usage` (64), `no-engine` or `not-permitted` (69)
 */
export async function down(options: DownOptions): Promise<number> {
  const { env, stderr, signal, services = [] } = options;
  if (services.length > 0 && options.volumes)
    throw conflictingFlagsError('cannot use --volumes with --service, because services may share a volume');

  const progress = createProgressReporter({ output: stderr, env, color: options.color });
  const mover = createLeadershipMover({ ...options, progress });
  let platform: Platform | null = null;
  const interruptHint = 'run the command again to continue';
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
  const { env, stderr, progress, volumes } = context;
  const engine = openProjectEngine(platform, { ...context, mayFetch: true, startsServer: startsStatefulServer });
  const { name, folder } = await selectStack(await listForSelection(platform), {
    ...context,
    purpose: volumes ? 'delete' : 'change',
  });
  announceProject(stderr, name);

  const makePlan = () => planTakeDown(engine, { ...context, project: name, folder });
  const plan = await makePlan();
  const removal = {
    platform,
    project: name,
    omitsUninspected: context.allowDataLoss === true,
    isTakeDown: !plan.isPartial,
    select: () => plan.containers,
  };

  if (plan.isPartial && plan.ownsLabel)
    throw conflictingFlagsError('--service is for your own project; for the included stack, switch the profile');

  const changesAnything = plan.effects.length > 0;
  if (context.dryRun) printTakeDown(context.stdout, plan);
  else if (changesAnything) printTakeDown(stderr, plan);
  else for (const warning of plan.warnings) progress.note(warning);
  const asks = changesAnything && !context.dryRun && !isConfirmedByFlag(context, findRemoteName(platform));
  // The guard refuses to lose data. With `--volumes`, the user has asked for exactly that.
  const answer = volumes
    ? null
    : await assertRemovalIsSafe(removal, { ...context, asksAboutDoubts: asks && hasTerminal() });
  if (context.dryRun) return;
  if (volumes && changesAnything && !plan.ownsLabel) requireDataLossFlag(name, context);

  const acceptedDoubts = asks ? await confirm(context, platform, name, answer?.dangers ?? []) : [];
  await withStackLock(env, name, async () => {
    // Another change may have ended since the plan was made.
    if (!isSameTakeDown(plan, await makePlan())) throw createOutdatedError();
    // Check again, because a server that was empty may have received data while the prompt was open.
    const current =
      asks && !volumes
        ? await assertRemovalIsSafe(removal, { ...context, acceptedDoubts, progress: { note: () => {} } })
        : answer;
    await applyPlan(plan, context, current?.savedFirst);
  });
  if (volumes && (await hasStore(platform, name)))
    stderr.write('kept the snapshots, which `paws-top snapshot list` shows\n');
}

/** Returns the texts of the guard's doubts, which the person has then accepted. @throws StackError */
async function confirm(context: Context, platform: Platform, name: string, dangers: readonly Danger[]) {
  // Without the flag, any danger that has got this far is a doubt.
  const doubts = context.allowDataLoss ? [] : dangers.map(({ text }) => text);
  const losesData = context.volumes || context.allowDataLoss || doubts.length > 0;
  await requireConsent(context, {
    remote: findRemoteName(platform),
    word: doubts.length > 0 ? name : undefined,
    saveSnapshot: losesData ? offerSnapshot(context, platform, name) : undefined,
    signal: context.signal,
  });
  return doubts;
}

function printTakeDown(output: ProgressOutput, plan: TakeDownPlan): void {
  const { effects, warnings } = plan;
  if (effects.length === 0) printPlan(output, ['Changes nothing: the project has no containers.', ...warnings]);
  else printPlan(output, [...effects, ...warnings], formatCommands(plan));
}

async function applyPlan(plan: TakeDownPlan, context: Context, saved: readonly string[] | undefined): Promise<void> {
  if (!plan.isPartial) await stopMetricsProcess(context.env, plan.name);
  const { openDependencies, allowDataLoss = false } = context;
  const savedFirst = saved && { containers: saved, openDependencies, mayFail: allowDataLoss };
  const summary = await takeDown(plan, { ...context, savedFirst });
  if (summary !== null) return context.progress.done(summary);

  const { volumes } = await plan.remover.list(plan.name);
  const kept = volumes.length === 0 ? '' : `; kept ${plural(volumes.length, 'volume')}`;
  context.stderr.write(`nothing to remove for "${plan.name}"${kept}\n`);
}
