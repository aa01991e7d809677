/** Waits for what Compose has started. */
import { formatList } from '../../base/format.ts';
import { type Finding, hasTrait, problemsOf } from '../../model/finding.ts';
import type { StackState } from '../../model/view.ts';
import { findContainer } from '../../stack/causes/place.ts';
import {
  createAnswerGoal,
  createQuorumGoal,
  type WaitContext,
  waitUntilReady,
} from '../../systems/contract/actions/ready.ts';
import {
  listAwaitedMembers,
  listClusterContainers,
  listQuorumSystems,
  listStartedMembers,
  type MemberService,
  startsWholeCluster,
} from '../compose/members.ts';
import type { PreparedChange } from '../compose/prepare.ts';
import { type ChangeProgress, OutputError } from '../progress.ts';
import { pollMembers, type Session, withMembers } from '../session.ts';
import { describeCause, lastingSummary, toDiagnosis } from './diagnosis.ts';
import { createPatience } from './log-progress.ts';
import { type AwaitedContainer, createAcceptanceCheck, waitUnlessFailing, waitUntilServing } from './readiness.ts';
import { waitForOkVerdict, waitUnlessLasting } from './stack-healthy.ts';

type Progress = ChangeProgress & { readonly signal: AbortSignal };

/**
 * Waits until these containers are healthy, their jobs have completed, and their servers answer. Returns the containers
 * whose ports cannot be read. @throws StackError
 */
export async function waitForStarted(
  session: Session,
  change: PreparedChange,
  awaited: readonly AwaitedContainer[],
  progress: Progress,
): Promise<readonly string[]> {
  const { platform } = session.engine;
  const clustered = listClusterContainers(change);
  const started = awaited.map((container) => ({ ...container, isJudgedByCluster: clustered.includes(container.name) }));
  const acceptance = createAcceptanceCheck(session);
  const members = listAwaitedMembers(change, started);
  if (members.length === 0 && listQuorumSystems(change).length === 0)
    return waitUntilServing(session, started, progress);

  const { signal } = progress;
  const patience = createPatience(session);
  return withMembers(session, (dependencies) => {
    async function wait(stopped: AbortSignal): Promise<readonly string[]> {
      const unread = await waitUntilServing(session, started, { ...progress, signal: stopped });
      await waitUnlessFailing(platform, started, acceptance, (failed) =>
        waitForMembers(
          change,
          members,
          { dependencies, patience, signal: AbortSignal.any([failed, stopped]) },
          progress,
        ),
      );
      return unread;
    }
    // A health check may take minutes to give up on a member that the verdict has already explained.
    return startsWholeCluster(change) ? waitUnlessLasting({ dependencies, signal }, wait) : wait(signal);
  });
}

/** Like `waitForStarted`, but also checks what ran already, or a second `up` would pass where the first has failed. */
export async function waitForRequested(
  session: Session,
  change: PreparedChange,
  started: readonly AwaitedContainer[],
  progress: Progress,
): Promise<readonly string[]> {
  await assertNoLastingCause(session, change);
  return waitForStarted(session, change, [...started, ...listUnchangedTargets(change)], progress);
}

/**
 * Fails on the clusters' lasting problems if none of their members has started. Nothing waits for a healthy verdict in
 * that case, and a success would be mistaken for a repair. @throws StackError
 */
async function assertNoLastingCause(session: Session, change: PreparedChange): Promise<void> {
  if (!startsWholeCluster(change) || listStartedMembers(change).length > 0) return;
  const state = await pollMembers(session, { inspects: true });
  if (state !== null) failOnLasting(problemsOf(state.report.verdict), state);
}

function failOnLasting(problems: readonly Finding[], state: StackState): void {
  const causes = toDiagnosis(problems, state).lastingCauses;
  if (causes.length > 0)
    throw new OutputError('precondition.lasting-cause', lastingSummary, causes.flatMap(describeCause));
}

/** Lists the requested containers that run already and do not change. */
function listUnchangedTargets({ launch, plan, request }: PreparedChange): readonly AwaitedContainer[] {
  const targets = launch.services.filter(({ declared }) => request.services?.includes(declared.name) ?? true);
  const all = targets.flatMap(({ containers, isJob }) =>
    containers.map(({ container }) => ({
      ...container,
      mustComplete: isJob,
      // A failing container gets time to recover, because this plan or its own pending restart may fix it.
      mayRecover: plan.changes.length > 0 || container.state === 'restarting',
    })),
  );
  return all.filter(
    ({ name, state }) =>
      ['running', 'restarting'].includes(state) && !plan.changes.some(({ container }) => container === name),
  );
}

/** Waits until the started servers answer, and until a cluster among them has recovered. @throws StackError `timeout` */
async function waitForMembers(
  change: PreparedChange,
  started: readonly MemberService[],
  context: WaitContext,
  { note, detail }: ChangeProgress,
): Promise<void> {
  const since = Date.now();
  const logging = { ...context, log: note };
  if (started.length > 0) detail(`waiting for ${formatList(started.map(({ service }) => service))}`);
  if (startsWholeCluster(change)) return waitForOkVerdict(logging, since);

  await context.dependencies.refresh();
  const goals = [createAnswerGoal(started), ...listQuorumSystems(change).map(createQuorumGoal)];
  for (const goal of goals) await waitUntilReady(logging, goal, { since });

  // A server may lack its peers, so an answer is enough, unless it says that the server rejects writes for good.
  const state = context.dependencies.stackState();
  if (state === null) return;
  const isOfStarted = (problem: Finding): boolean =>
    started.some(({ service }) => service === findContainer(problem, state.snapshot)?.service);
  const refusals = problemsOf(state.report.verdict).filter(
    (problem) => problem.level === 'down' && hasTrait(problem, 'lasting') && isOfStarted(problem),
  );
  failOnLasting(refusals, state);
}
