/** Brings in the edits that were made while nothing watched, as `up --build` would for the watched services. */
import { makeImages } from '../actions/project/apply.ts';
import { executeChanges } from '../actions/project/execute.ts';
import type { ActionDependenciesOpener } from '../actions/project/leadership-mover.ts';
import { type PreparedChange, prepareChange } from '../actions/project/prepare.ts';
import { OutputError } from '../actions/project/progress.ts';
import { StackError } from '../base/errors.ts';
import { harmCodes } from '../guard/guard.ts';
import type { ActivityLog } from './activity.ts';

type CatchUpContext = {
  readonly activities: ActivityLog;
  readonly openDependencies: ActionDependenciesOpener;
  readonly lock: () => Promise<() => Promise<void>>;
  /** Ends the build. A replacement that has begun goes on. */
  readonly signal: AbortSignal;
};

/**
 * Builds the watched services, and replaces those whose image has changed. These stay marked as `replacing`, because the
 * session waits for them. The build takes no lock, so that it holds up no other change. A failed build or start is only
 * recorded in `activities`, because the next save may repair it.
 * @throws StackError `precondition.busy`, the guard's refusal, or the signal's reason
 */
export async function applyEarlierEdits(change: PreparedChange, context: CatchUpContext): Promise<void> {
  const { activities, openDependencies, lock, signal } = context;
  const { engine, launch, request } = change;
  const services = request.services ?? [];
  const progress = { note: () => {}, detail: () => {} };
  let failedActivity: 'build-failed' | 'start-failed' = 'build-failed';

  try {
    activities.set(services, 'building');
    await makeImages(change, { ...progress, signal });
    failedActivity = 'start-failed';
    const built = await prepareChange(engine, launch.project, { ...request, hasImages: true });
    signal.throwIfAborted();

    const { changes } = built.plan;
    // The replacement of a stopped service is not started, so there is no start to wait for.
    const isReplaced = (name: string): boolean =>
      changes.some(({ service, kind, outcome }) => service === name && kind === 'replace' && outcome !== 'stopped');
    for (const name of services) activities.set([name], isReplaced(name) ? 'replacing' : 'watching');
    // The plan also repeats the jobs. They have nothing to do if the build has changed nothing.
    const onlyRepeatsJobs = changes.every(({ kind, outcome }) => kind === 'start' && outcome === 'completes');
    if (onlyRepeatsJobs) return;
    await executeChanges([built], { progress, openDependencies, lock, isUnattended: true, wait: async () => {} });
  } catch (error) {
    if (!(error instanceof StackError) || error.code === 'precondition.busy' || signal.aborted) throw error;
    // The guard's refusal ends the watch. Otherwise Compose would make the refused replacement at the next save.
    if (Object.values<string>(harmCodes).includes(error.code)) throw error;
    const { summary, output } = error instanceof OutputError ? error : { summary: error.message, output: [] };
    activities.fail(services, { activity: failedActivity, error: summary, output });
  }
}
