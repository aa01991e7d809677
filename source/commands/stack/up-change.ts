/**
 * Plans, confirms and applies the change that `up` asks for, once its project is known. `startProfile` starts a named
 * profile, as for the included stack. `startProject` starts the user's project, or some of its services.
 */

import { assertUnblocked } from '../../actions/project/apply.ts';
import { isHarmlessStart } from '../../actions/project/consent.ts';
import { summariseChanges } from '../../actions/project/describe.ts';
import { describeCause, lastingSummary, pollProject, toDiagnosis } from '../../actions/project/diagnosis.ts';
import { type AppliedChange, executeChanges, waitForChange } from '../../actions/project/execute.ts';
import { assertChangeIsSafe, isAllowed } from '../../actions/project/guard.ts';
import type { LeadershipMover } from '../../actions/project/leadership-mover.ts';
import { listStartedMembers, startsWholeCluster } from '../../actions/project/members.ts';
import { type PreparedChange, prepareChange } from '../../actions/project/prepare.ts';
import { OutputError } from '../../actions/project/progress.ts';
import { waitForContainers } from '../../actions/project/readiness.ts';
import { exists, isEnabled } from '../../actions/project/select.ts';
import type { ProjectRequest } from '../../actions/project/types.ts';
import { bringUp, countContainers, describeResult, planProfileStart } from '../../actions/project/up/bring-up.ts';
import type { UpContext } from '../../actions/project/up/context.ts';
import { toProjectEngine } from '../../actions/project/up/context.ts';
import {
  checkAddedServices,
  describeStart,
  listFailedJobs,
  listUnchangedTargets,
  requestServices,
} from '../../actions/project/up/plan-start.ts';
import { waitForStack } from '../../actions/project/up/stack-wait.ts';
import { StackError } from '../../base/errors.ts';
import { formatFullList, sanitizeLine } from '../../base/format.ts';
import { problemsOf } from '../../model/finding.ts';
import { listComposeProfiles, servicesInAnyProfile } from '../../platform/compose/compose-file.ts';
import type { FileChoice } from '../../platform/compose/project/definitions.ts';
import type { ContainerDetails } from '../../platform/container.ts';
import { findRemoteName } from '../../platform/platform.ts';
import { hasTerminal, isConfirmedByFlag, requireConsent } from '../consent.ts';
import { offerSnapshot } from './offer-snapshot.ts';
import type { UpOptions } from './options.ts';
import { askPlanQuestions } from './plan-questions.ts';
import { printPlan } from './print-plan.ts';

type Context = Omit<UpOptions, 'project'> &
  UpContext & {
    readonly files: FileChoice;
    readonly mover: LeadershipMover;
    readonly containers: readonly ContainerDetails[];
    /** `review` adds those that a person has accepted. */
    readonly acceptedDoubts: string[];
  };

/** Translates the flags of `up` into a request for the planner. */
function readRequestFlags(context: Context): Partial<ProjectRequest> {
  const { build = false, noCache = false, renewAnonVolumes = false, runJobs = false, pull, files } = context;
  return {
    builds: build,
    skipsCache: noCache,
    pull,
    renewsVolumes: renewAnonVolumes,
    runsJobs: runJobs,
    removesOrphans: context.removeOrphans === true,
    values: context.resetVariables ? 'reset' : 'update',
    files,
    leader: context.leader,
  };
}

const mayAsk = (context: Context): boolean =>
  !context.dryRun && !isConfirmedByFlag(context, findRemoteName(context.setup.platform));

/** `up` holds the stack's lock from its first check to its last, so the steps in between need none of their own. */
const lock = async () => async (): Promise<void> => {};

/** Prints the plan, has it checked and confirmed, and returns what was confirmed. @throws StackError */
async function review(context: Context, proposed: PreparedChange): Promise<PreparedChange> {
  const asksOnTerminal = mayAsk(context) && hasTerminal();
  const change = asksOnTerminal ? await askPlanQuestions(proposed, context) : proposed;
  const { plan } = change;
  const effects = await describeStart(change);
  if (context.dryRun) printPlan(context.stdout, effects, plan.commands);
  else printPlan(context.stderr, effects);
  assertUnblocked(plan);
  const { dangers } = await assertChangeIsSafe(change, { ...context, asksAboutDoubts: asksOnTerminal });
  if (!mayAsk(context)) return change;

  // Without the flag, any danger that has got this far is a doubt.
  const hasDoubts = dangers.length > 0 && !context.allowDataLoss;
  const needsConsent =
    hasDoubts || plan.departures.length > 0 || !isHarmlessStart(change) || (asksOnTerminal && needsAttention(change));
  // A harmless start goes ahead unasked. The user has then not agreed to `possibleChanges`, which would follow from a
  // new image, so they are left out of the confirmed plan.
  if (!needsConsent) return { ...change, plan: { ...plan, possibleChanges: [] } };

  const { platform } = context.setup;
  const losesData = dangers.length + plan.losses.length > 0;
  const saveSnapshot = losesData ? offerSnapshot(context, platform, plan.project) : undefined;
  const word = hasDoubts ? plan.project : undefined;
  await requireConsent(context, { remote: findRemoteName(platform), word, saveSnapshot, signal: context.signal });
  context.acceptedDoubts.push(...dangers.map(({ text }) => text));
  return change;
}

/** Whether another project has services of the same names on its network, or it is created from files with a notice. */
function needsAttention({ plan, facts }: PreparedChange): boolean {
  if (plan.sharesNetwork) return true;
  return !facts.services.some(exists) && facts.notices.length > 0;
}

/** Like `review`, but ends the progress step first, because its redrawing would erase the question. */
async function reviewAgain(context: Context, change: PreparedChange): Promise<PreparedChange> {
  context.progress.done('');
  context.stderr.write('the plan has changed\n');
  const confirmed = await review(context, change);
  context.progress.step('start');
  return confirmed;
}

export async function startProfile(context: Context, profile: string): Promise<void> {
  const start = { ...context, profile, request: readRequestFlags(context) };
  if (context.dryRun) {
    await review(context, await planProfileStart(start));
    return;
  }

  const started = await bringUp({
    ...start,
    lock,
    review: mayAsk(context) ? (change) => review(context, change) : undefined,
    confirmAgain: mayAsk(context) ? (change) => reviewAgain(context, change) : undefined,
  });
  if (!context.observe) return;
  const { startObservability } = await import('./up-observe.ts');
  return startObservability({ ...context, project: started });
}

export async function startProject(context: Context): Promise<void> {
  const { project, progress, services = [], signal } = context;
  const request = requestServices(services, readRequestFlags(context));
  const proposed = await prepareChange(toProjectEngine(context), project, request, context.containers);
  assertAnyServiceIsOn(proposed);
  const change = await review(context, proposed);
  if (context.dryRun) return;

  await checkAddedServices(context, change);

  progress.step('start');
  // For a whole project, `up --compose-file` ends by waiting for a healthy verdict. `wait` then awaits only the jobs.
  const promisesVerdict = context.composeFile !== null && request.services === null;
  const waitOptions = { ...context, progress: { note: progress.note, detail: progress.detail, signal } };
  let unread: readonly string[] = [];
  async function wait(applied: AppliedChange): Promise<void> {
    const jobs = applied.started.filter(({ mustComplete }) => mustComplete);
    if (promisesVerdict) {
      await waitForContainers(context.setup.platform, jobs, waitOptions.progress);
      return;
    }
    await assertNoLastingCause(context, applied);
    const started = [...applied.started, ...listUnchangedTargets(applied)];
    unread = await waitForChange({ ...applied, started }, waitOptions);
  }

  const [applied = change] = await executeChanges([change], {
    ...waitOptions,
    lock,
    isUnattended: !mayAsk(context),
    isAccepted: (danger) => isAllowed(danger, context),
    confirmAgain: mayAsk(context) ? (next) => reviewAgain(context, next) : undefined,
    wait,
  });
  if (promisesVerdict) unread = await waitForVerdict(context, applied);
  else progress.done(summariseChanges(applied.plan.changes));
  await printResult(context, applied, unread);
}

/** Fails if no service is enabled, as Compose does with "no service selected". @throws StackError `precondition` */
function assertAnyServiceIsOn({ launch: { project }, facts, request }: PreparedChange): void {
  const profiles = listComposeProfiles(project.file);
  const isAnyOn = facts.services.some((service) => exists(service) || isEnabled(service, facts.profiles));
  if (request.services !== null || isAnyOn || profiles.length === 0) return;

  const problem = `nothing to start: every service has a profile, and none of ${formatFullList(profiles)} is on`;
  const hint = 'switch one on with `paws-top profile --add NAME`, or set COMPOSE_PROFILES in .env';
  throw new StackError('precondition.no-active-profile', sanitizeLine(`${problem}; ${hint}`));
}

/**
 * Fails on the clusters' lasting problems if `up` starts none of their members. `up` does not wait for a healthy
 * verdict in that case, and its success would be mistaken for a repair. @throws StackError
 */
async function assertNoLastingCause({ openDependencies }: Context, change: PreparedChange): Promise<void> {
  if (!startsWholeCluster(change) || listStartedMembers(change).length > 0) return;
  const state = await pollProject(change.plan.project, openDependencies, { inspects: true });
  const causes = state === null ? [] : toDiagnosis(problemsOf(state.report.verdict), state).lastingCauses;
  if (causes.length > 0)
    throw new OutputError('precondition.lasting-cause', lastingSummary, causes.flatMap(describeCause));
}

/** With `--compose-file`, `up` promises a healthy verdict and an acknowledged test write. */
function waitForVerdict(context: Context, change: PreparedChange): Promise<readonly string[]> {
  const { project, progress } = context;
  progress.done('');
  const services = servicesInAnyProfile(project.file, change.facts.profiles);
  return waitForStack({ ...context, services: services.filter(({ name }) => !change.plan.absentJobs.includes(name)) });
}

/** Prints the closing line, unless only some services were started. */
async function printResult(context: Context, change: PreparedChange, unread: readonly string[]): Promise<void> {
  const { facts, request } = change;
  if (request.services !== null) return;
  const amount = await countContainers(
    context,
    facts.services.map(({ name }) => name),
  );
  const failed = listFailedJobs(change);
  const caveat = failed.length === 0 ? '' : `, but the last run of ${formatFullList(failed)} failed`;
  context.stderr.write(`${context.project.name} ${describeResult(amount, unread)}${caveat}\n`);
}
