/** Plans, confirms and applies the change that `up` asks for, once its project is known. */
import { assertUnblocked, changeContainers, makeImages } from '../../actions/project/apply.ts';
import { formatCalls, summariseChanges } from '../../actions/project/describe.ts';
import { assertChangeIsSafe } from '../../actions/project/guard.ts';
import type { LeadershipMover } from '../../actions/project/leadership-mover.ts';
import {
  describeInterruptions,
  listStartedMembers,
  moveLeadersAway,
  waitForMembers,
} from '../../actions/project/members.ts';
import { type PreparedChange, prepareChange } from '../../actions/project/prepare.ts';
import { type AwaitedContainer, waitForContainers } from '../../actions/project/readiness.ts';
import type { ProjectRequest } from '../../actions/project/types.ts';
import {
  bringUp,
  checkStart,
  countContainers,
  requestProfile,
  toProjectEngine,
} from '../../actions/project/up/bring-up.ts';
import type { UpContext } from '../../actions/project/up/context.ts';
import { findContainersOutsideProfile } from '../../actions/project/up/remove.ts';
import { waitForHealthyServices } from '../../actions/project/up/wait.ts';
import { formatFullList } from '../../base/format.ts';
import { servicesInAnyProfile } from '../../platform/compose/compose-file.ts';
import type { FileChoice } from '../../platform/compose/project/definitions.ts';
import type { ContainerDetails } from '../../platform/container.ts';
import { lockStack } from '../action-journal.ts';
import { printPlan, requireConsent } from './confirm.ts';
import type { UpOptions } from './options.ts';

type Context = Omit<UpOptions, 'project'> &
  UpContext & {
    readonly files: FileChoice;
    readonly mover: LeadershipMover;
    readonly containers: readonly ContainerDetails[];
  };

function readRequestFlags({
  build = false,
  resetVariables,
  files,
}: Context): Pick<ProjectRequest, 'builds' | 'values' | 'files'> {
  return { builds: build, values: resetVariables ? 'reset' : 'update', files };
}

/** Scripts run `up --compose-file` and the included stack's `up` without `--yes`, so those never ask. */
const mayAsk = ({ yes, composeFile, project }: Context): boolean => !yes && composeFile === null && !project.isShipped;

/** Prints the plan, and has it checked and confirmed. One that only starts services needs no answer. @throws StackError */
async function review(context: Context, change: PreparedChange, removed: readonly string[] = []): Promise<void> {
  const { plan } = change;
  const effects = [...plan.effects, ...(await describeInterruptions(change))];
  if (removed.length > 0)
    effects.push(`Stops and removes ${formatFullList(removed)}, which the profile does not have.`);
  else if (plan.changes.length === 0) effects.unshift('Changes no container.');

  if (context.dryRun) printPlan(context.stdout, effects, formatCalls(plan));
  else printPlan(context.stderr, effects);
  assertUnblocked(plan);
  await assertChangeIsSafe(change, context);

  const isHarmless =
    !plan.hasWarnings &&
    removed.length === 0 &&
    plan.changes.every(({ kind, outcome }) => kind === 'create' || (kind === 'start' && outcome === 'runs'));
  if (!context.dryRun && !isHarmless && mayAsk(context)) await requireConsent('Apply this plan?', context.signal);
}

export async function startProfile(context: Context, profile: string): Promise<boolean> {
  const { project, containers } = context;
  const profileContext = { ...context, profile, request: readRequestFlags(context) };
  if (context.dryRun || mayAsk(context)) {
    const request = requestProfile(profileContext);
    const leaving = findContainersOutsideProfile(
      project,
      servicesInAnyProfile(project.file, request.profiles),
      containers,
    );
    await review(
      context,
      await prepareChange(toProjectEngine(context), project, request, containers),
      leaving.map(({ name }) => name),
    );
    if (context.dryRun) return true;
  }

  const started = await bringUp(profileContext);
  if (started === null || !context.observe) return started !== null;
  const { startObservability } = await import('./up-observe.ts');
  return startObservability({ ...context, project: started });
}

export async function startProject(context: Context): Promise<boolean> {
  const { project, progress, setup, services = [], signal } = context;
  const named = services.length > 0 ? services : null;
  const request = {
    ...readRequestFlags(context),
    services: named,
    starts: 'all',
    replaces: 'changed',
    repeatsJobs: named !== null,
  } as const;
  const change = await prepareChange(toProjectEngine(context), project, request, context.containers);
  await review(context, change);
  if (context.dryRun) return true;

  const { changes } = change.plan;
  const added = project.file.services.filter(({ name }) =>
    changes.some(({ kind, service }) => kind === 'create' && service === name),
  );
  if (added.length > 0) await checkStart(context, added, false);

  progress.step('start');
  const changeProgress = { note: progress.note, detail: progress.detail, signal };
  await makeImages(change, changeProgress);
  await moveLeadersAway(change, context.mover, changeProgress);
  // `up --compose-file` is also used to repair a stack while a fault is held.
  const lock = context.composeFile === null && changes.length > 0 ? await lockStack(context.env, project.name) : null;
  const started = await changeContainers(change, changeProgress).finally(() => lock?.release());
  if (context.composeFile !== null && named === null) return waitForVerdict(context, change);

  await waitForContainers(setup.platform, [...started, ...listUnchangedTargets(change)], changeProgress);
  if (listStartedMembers(change).length > 0) {
    const { dependencies, close } = await context.openDependencies(project.name);
    await waitForMembers(
      change,
      { dependencies, signal: signal ?? new AbortController().signal },
      changeProgress,
    ).finally(close);
  }
  progress.done(summariseChanges(changes));
  await printResult(context, change);
  return true;
}

/** "Is up" also speaks for the containers that were running already. */
function listUnchangedTargets({ launch, plan, request }: PreparedChange): readonly AwaitedContainer[] {
  const targets = launch.services.filter(({ declared }) => request.services?.includes(declared.name) ?? true);
  const all = targets.flatMap(({ containers, isJob }) =>
    containers.map(({ container }) => ({
      ...container,
      mustComplete: isJob,
      // One that waits for its restart has not yet met what the user has just repaired.
      mayRecover: plan.changes.length > 0 || container.state === 'restarting',
    })),
  );
  return all.filter(
    ({ name, state }) =>
      ['running', 'restarting'].includes(state) && !plan.changes.some(({ container }) => container === name),
  );
}

/** With `--compose-file`, `up` promises a healthy verdict and an acknowledged test write. */
async function waitForVerdict(context: Context, change: PreparedChange): Promise<boolean> {
  const { project, setup, progress } = context;
  progress.done('');
  const services = servicesInAnyProfile(project.file, change.facts.profiles);
  const isHealthy = await waitForHealthyServices({ ...context, platform: setup.platform, cli: setup.cli, services });
  if (isHealthy) await printResult(context, change);
  return isHealthy;
}

async function printResult(context: Context, { facts, request, plan }: PreparedChange): Promise<void> {
  if (request.services !== null) return;
  const amount = await countContainers(
    context,
    facts.services.map(({ name }) => name),
  );
  const unchanged = facts.services.filter(({ name }) => !plan.changes.some(({ service }) => service === name));
  const failed = unchanged.filter(
    ({ isJob, containers }) => isJob && containers.some(({ exitCode }) => Boolean(exitCode)),
  );
  const caveat =
    failed.length === 0 ? '' : `, but the last run of ${formatFullList(failed.map(({ name }) => name))} failed`;
  context.stderr.write(`${context.project.name} is up: ${amount}${caveat}\n`);
}
