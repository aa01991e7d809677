/** Brings in the edits that were made while nothing watched, as `up --build` would for the watched services. */

import { StackError } from '../base/errors.ts';
import { assertUnblocked } from '../changes/blockers.ts';
import type { PreparedChange } from '../changes/compose/prepare.ts';
import { createActionProgress, OutputError, toRunProgress } from '../changes/progress.ts';
import { proposeChange } from '../changes/propose.ts';
import type { ServicesRequest } from '../changes/request.ts';
import { runChange } from '../changes/run.ts';
import { type ActionDependenciesOpener, type Session, withMembers } from '../changes/session.ts';
import { makeImages } from '../changes/steps/compose-calls.ts';
import { harmCodes } from '../guard/guard.ts';
import type { ActivityLog } from './activity.ts';

type CatchUpContext = {
  readonly activities: ActivityLog;
  readonly openDependencies: ActionDependenciesOpener;
  /** Runs a change under the stack's lock, which the watch must know to be its own. */
  readonly withLock: (change: () => Promise<unknown>) => Promise<unknown>;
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
  const { activities, withLock, signal } = context;
  const services = change.request.services ?? [];
  const progress = toRunProgress(createActionProgress({ log: () => {}, signal }));
  const session = openSession(change, context);
  let failedActivity: 'build-failed' | 'start-failed' = 'build-failed';

  try {
    activities.set(services, 'building');
    assertUnblocked(change.plan);
    await makeImages(change, { ...progress, signal });
    failedActivity = 'start-failed';
    const options = { ...change.request, hasImages: true };
    const request: ServicesRequest = { kind: 'services', services, options, awaits: 'nothing' };
    const proposal = await proposeChange(session, request);
    signal.throwIfAborted();

    const changes = proposal.observed.kind === 'services' ? proposal.observed.start.change.plan.changes : [];
    // The replacement of a stopped service is not started, so there is no start to wait for.
    const isReplaced = (name: string): boolean =>
      changes.some(({ service, kind, outcome }) => service === name && kind === 'replace' && outcome !== 'stopped');
    for (const name of services) activities.set([name], isReplaced(name) ? 'replacing' : 'watching');
    // The plan also repeats the jobs. They have nothing to do if the build has changed nothing.
    const onlyRepeatsJobs = changes.every(({ kind, outcome }) => kind === 'start' && outcome === 'completes');
    if (onlyRepeatsJobs) return;
    const consent = { plan: proposal.plans[0], by: 'flag', accepts: () => false } as const;
    await withLock(() => runChange(proposal, consent, { session, progress, signal: new AbortController().signal }));
  } catch (error) {
    if (!(error instanceof StackError) || error.code === 'precondition.busy' || signal.aborted) throw error;
    // The guard's refusal ends the watch. Otherwise Compose would make the refused replacement at the next save.
    if (Object.values<string>(harmCodes).includes(error.code)) throw error;
    const { summary, output } = error instanceof OutputError ? error : { summary: error.message, output: [] };
    activities.fail(services, { activity: failedActivity, error: summary, output });
  }
}

function openSession(
  { engine, launch: { project }, request }: PreparedChange,
  { openDependencies }: CatchUpContext,
): Session {
  const members = { project: project.name, openDependencies };
  return {
    ...members,
    engine,
    compose: async () => ({
      project,
      containers: await engine.platform.list(project.name),
      files: request.files ?? 'labels',
    }),
    assertMayChange: () => withMembers(members, (dependencies) => dependencies.assertMayChange()),
    connection: null,
  };
}
