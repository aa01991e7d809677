import { assertUnblocked, changeContainers, makeImages } from '../../actions/project/apply.ts';
import { formatCalls, summariseChanges } from '../../actions/project/describe.ts';
import { assertChangeIsSafe } from '../../actions/project/guard.ts';
import {
  type ActionDependenciesOpener,
  createLeadershipMover,
  type LeadershipMover,
} from '../../actions/project/leadership-mover.ts';
import {
  describeInterruptions,
  listStartedMembers,
  moveLeadersAway,
  waitForMembers,
} from '../../actions/project/members.ts';
import { type PreparedChange, prepareChange } from '../../actions/project/prepare.ts';
import type { ProgressOutput } from '../../actions/project/progress.ts';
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
import { defaultIncludedProfile } from '../../actions/project/up/included.ts';
import { findContainersOutsideProfile } from '../../actions/project/up/remove.ts';
import { type ReadinessCheck, waitForHealthyServices } from '../../actions/project/up/wait.ts';
import { StackError } from '../../base/errors.ts';
import { formatFullList } from '../../base/format.ts';
import type { RunSubprocess } from '../../base/run.ts';
import { retryOnce } from '../../base/wait.ts';
import { requireProfile } from '../../platform/compose/active-profile.ts';
import { type ComposeProject, loadComposeProject } from '../../platform/compose/compose.ts';
import { servicesInAnyProfile } from '../../platform/compose/compose-file.ts';
import type { ComposeEngine } from '../../platform/compose/engine.ts';
import { findComposeProject } from '../../platform/compose/project/find.ts';
import { connectPlatform } from '../../platform/connect.ts';
import type { ContainerDetails } from '../../platform/container.ts';
import { openEngineInstaller } from '../../platform/providers.ts';
import { lockStack } from '../action-journal.ts';
import { conflictingFlagsError } from '../flags.ts';
import { announceProject } from '../target/announce.ts';
import { runStackCommand } from '../until-aborted.ts';
import { printPlan, requireConsent } from './confirm.ts';
import { createProgressReporter } from './progress.ts';
import { meansIncludedStack, type ProjectSelection, selectProjectName, suggestFolder } from './select-project.ts';

export type StackCommandOptions = ProjectSelection & {
  readonly host: string | null;
  /** Receives the plan of a dry run. Everything else goes to `stderr`. */
  readonly stdout: ProgressOutput;
  readonly stderr: ProgressOutput;
  readonly color: boolean;
  /** Aborted by Ctrl+C. The command then ends within a second, and the next run resumes the work. */
  readonly signal?: AbortSignal | undefined;
  /** Opens the dependencies needed to move leadership to the remaining members. */
  readonly openDependencies: ActionDependenciesOpener;
  /** Containers may be removed although their data is lost with them. */
  readonly allowDataLoss?: boolean;
  readonly dryRun?: boolean;
  readonly yes?: boolean;
  readonly services?: readonly string[];
  /** Overrides for tests. */
  readonly connect?: typeof connectPlatform;
  readonly run?: RunSubprocess;
};

export type UpOptions = StackCommandOptions & {
  /** Null means `full` for the included stack, and the active profiles for any other project. */
  readonly profile: string | null;
  /** Whether packages may be installed. */
  readonly install: boolean;
  /** Also start Prometheus. */
  readonly observe?: boolean;
  readonly build?: boolean;
  readonly resetVariables?: boolean;
  /** Decides when the stack is ready. Default: when every container is healthy. */
  readonly ready?: ReadinessCheck | undefined;
  readonly timeoutMs?: number | undefined;
};

type Context = Omit<UpOptions, 'project'> &
  UpContext & { readonly mover: LeadershipMover; readonly containers: readonly ContainerDetails[] };

/**
 * Starts the engine and the project, and waits until the project is healthy. Idempotent.
 * Returns 0 on success, 1 on failure, 130 if interrupted. @throws StackError `usage`, `no-engine`, `not-permitted`
 */
export async function up(options: UpOptions): Promise<number> {
  const { stderr, env, folder = null } = options;
  // Only the engine can tell whether a name or a folder has a project of its own.
  const presumed = folder === null ? await loadComposeProject({ ...options, mayFetch: true }) : null;
  const known = meansIncludedStack(options) || options.composeFile !== null ? presumed : null;
  if (known !== null) checkFlags(known, options);
  if (presumed !== null) announceProject(stderr, presumed.name);
  stderr.write(await suggestFolder('up', options));

  const progress = createProgressReporter({ output: stderr, env, color: options.color });
  const mover = createLeadershipMover({ ...options, progress });
  let setup: ComposeEngine | null = null;
  const connect = options.connect ?? connectPlatform;
  const installer = await openEngineInstaller({ ...options, project: presumed, progress, connect });
  const interruptHint = `any containers already started will keep running; run ${folder === null ? '`paws-top up`' : 'the command'} again to continue`;

  return runStackCommand({ ...options, progress, mover, interruptHint }, async () => {
    // A dry run neither installs nor starts an engine.
    if (options.dryRun) (await connect(options)).close();
    progress.step('engine');
    setup = await installer.ensureEngine();
    progress.done(`${await setup.platform.version()}, Compose ${setup.compose.version}`);

    const containers = await retryOnce(setup.platform.list);
    const name = await selectProjectName(options, containers);
    if (presumed === null) announceProject(stderr, name);
    // On a Docker engine, only Swarm tasks are replaceable.
    if (containers.some(({ container, origin }) => container.project === name && origin.isReplaceable))
      throw new StackError('precondition.swarm-stack', `"${name}" is a Swarm stack: add --swarm`);

    const found = known ?? (await findComposeProject({ project: name, folder, containers, env, mayFetch: true }));
    const project = found.isShipped ? (presumed ?? found) : found;
    checkFlags(project, options);
    const profile = options.profile ?? (project.isShipped ? defaultIncludedProfile : null);
    const context = { ...options, project, profile, progress, mover, setup, containers };
    const isUp = profile === null ? await startProject(context) : await startProfile(context, profile);
    return isUp ? 0 : 1;
  }).finally(async () => {
    if (!options.signal?.aborted) await installer.cleanUp(); // after an interrupt, the next run deletes the root filesystem
    setup?.platform.close();
  });
}

function checkFlags({ file, isShipped }: ComposeProject, { profile, observe, build, services = [] }: UpOptions): void {
  if (profile !== null) requireProfile(file, profile);
  if (observe && !isShipped)
    throw conflictingFlagsError(
      '--observe works only with the included stack; for your own stack, use `paws-top metrics`',
    );
  if (isShipped && (build || services.length > 0))
    throw conflictingFlagsError(
      '--build and --service are for your own project; name its folder, as in `paws-top up . --build`',
    );
  if (profile !== null && services.length > 0)
    throw conflictingFlagsError('give either a profile or --service, not both');
}

function readRequestFlags({
  build = false,
  resetVariables,
  composeFile,
  folder,
}: Context): Pick<ProjectRequest, 'builds' | 'values' | 'files'> {
  const withoutFile = folder ? 'folder' : 'labels';
  return {
    builds: build,
    values: resetVariables ? 'reset' : 'update',
    files: composeFile === null ? withoutFile : 'given',
  };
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

async function startProfile(context: Context, profile: string): Promise<boolean> {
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

async function startProject(context: Context): Promise<boolean> {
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
