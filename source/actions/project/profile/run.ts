import { StackError } from '../../../base/errors.ts';
import { serverProblemsOf } from '../../../model/finding.ts';
import type { StackState } from '../../../model/view.ts';
import { applyAddressChoices } from '../../../platform/compose/choose-addresses.ts';
import type { ProjectEngine } from '../../../platform/compose/project/config.ts';
import { listServiceContainers } from '../../../platform/compose/project/find.ts';
import { traitsOf } from '../../../platform/compose/project/traits.ts';
import { systemNames } from '../../../systems/by-system.ts';
import { undoLeftoverChanges } from '../../../systems/contract/actions/rollback.ts';
import type { ProfileChangeStep } from '../../../systems/contract/actions/scale-down.ts';
import type { ActionDependencies, ComposeDependencies } from '../../../systems/contract/actions/types.ts';
import { recogniseContainerRole } from '../../../systems/find/recognise.ts';
import { loadSystemOperations, type SystemWithOperations } from '../../operable-systems.ts';
import { makeImages, remember } from '../apply.ts';
import { type AppliedChange, createOutdatedError, type Execution, executeChanges, waitForChange } from '../execute.ts';
import { isCovered } from '../plan.ts';
import { OutputError } from '../progress.ts';
import { saveMemoryUsage } from './memory.ts';
import { moveLeadership } from './move-leadership.ts';
import { choosePortsOfNewServices } from './new-ports.ts';
import type { ProfilePlan } from './plan.ts';
import { prepareProfileStart } from './plan-input.ts';
import { findDeparting, listEarlyRemovals, openRemovalRunner, removeServiceContainers } from './remove-services.ts';
import { revertProfileChange } from './revert.ts';

export type ProfileChangeOptions = {
  readonly dependencies: ActionDependencies;
  readonly plan: ProfilePlan;
  readonly log: (text: string) => void;
  readonly signal: AbortSignal;
  readonly onStep?: (step: ProfileChangeStep) => void;
  /** Receives transient progress text for the current step; it does not need to be logged. */
  readonly onDetail?: (text: string) => void;
  /** Called, instead of `log`, when a change that has failed was undone. */
  readonly onReverted?: (text: string) => void;
};

const healthyTimeoutMs = 120_000;
/** Time allowed for the members to converge on their own, before they are made to forget removed peers. */
const convergeMs = 20_000;

/**
 * Runs the steps of the plan one by one. If a step fails, temporary changes are undone and the run stops; running the
 * same profile change again resumes it. If the start fails in a user's project, its previous profiles come back, unless
 * the members of a cluster change. @throws StackError, or the signal's reason when aborted
 */
export async function runProfileChange(options: ProfileChangeOptions): Promise<void> {
  const { dependencies, plan, log, signal, onStep = () => {} } = options;
  const [compose, systems] = await Promise.all([dependencies.compose(), loadSystemOperations()]);
  const { name: project } = compose.project;
  const staying = new Set(plan.services);
  const choice = { profiles: plan.profiles.after, profilesOff: plan.profiles.configuredButOff };
  const rememberChoice = async () => remember(dependencies.engine, compose, await dependencies.containers(), choice);
  if (plan.steps.length === 0) return rememberChoice();

  let started: readonly AppliedChange[] = [];
  const { hasOneProfile } = traitsOf(compose.project);
  // Later plans estimate from these figures how much memory the services need.
  const recordMemoryUsage = async () =>
    saveMemoryUsage(dependencies.env, project, dependencies.stackState()?.report.containers ?? []);
  const findSteps = (kind: string) => plan.steps.filter((step) => step.kind === kind);
  const release = await toExecution(options).lock();

  try {
    // Run this even if no switchover was planned: the leaders may have changed since the plan was made.
    const onMoveStep = (kind: string) => onStep(findSteps(kind)[0] ?? unplannedSwitchoverStep(kind));
    const moveLeaders = () => moveLeadership({ dependencies, staying, log, signal, onStep: onMoveStep });
    for (const step of findSteps('start'))
      started = await runStartStep(options, compose, step, { moveLeaders, rememberChoice });

    signal.throwIfAborted();
    if (findSteps('start').length > 0) await undoLeftoverChanges(dependencies);
    const removeSteps = listLateRemovals(plan);
    if (removeSteps.length > 0) {
      if (plan.changesMembers) await moveLeaders();
      await recordMemoryUsage();
      // A watcher must know that the profile is off before its containers go.
      await rememberChoice();
      await runRemoveSteps(options, compose, removeSteps);
    }
    await rememberChoice();

    // Some members, such as Sentinels, keep lists of their peers and must be told to forget the removed ones.
    for (const { scaleDown } of systems) {
      const forget = scaleDown?.forget;
      if (forget === undefined) continue;
      for (const step of findSteps(forget.kind)) {
        onStep(step);
        await forget.run(dependencies, { log, signal });
      }
    }

    for (const step of findSteps('await')) {
      onStep(step);
      if (hasOneProfile || hasCluster(dependencies.stackState(), plan))
        await waitForProfileHealthy(options, hasOneProfile, systems);
      for (const applied of started) await waitForChange(applied, toExecution(options));
    }
    await recordMemoryUsage();
  } finally {
    await release();
  }
}

const hasCluster = (state: StackState | null, { changesMembers }: ProfilePlan): boolean =>
  changesMembers && systemNames.some((system) => (state?.snapshot[system]?.length ?? 0) > 1);

const toExecution = ({ dependencies, plan, log, signal, onDetail = () => {} }: ProfileChangeOptions): Execution => ({
  progress: { note: log, detail: onDetail, signal },
  openDependencies: async () => ({ dependencies, close: () => {} }),
  // There is nothing to undo. The journal's entry and its lock keep other processes from changing the stack.
  lock: () => dependencies.journalUndo(`change of profile to ${plan.to}`, []),
  // New members may become healthy only after the later steps.
  wait: async () => {},
});

const listLateRemovals = (plan: ProfilePlan): readonly ProfileChangeStep[] =>
  plan.steps.filter((step) => step.kind === 'remove' && !listEarlyRemovals(plan).includes(step));

/** Removes what is in the way, and starts the new services. Returns the changes that are still to be waited for. */
async function runStartStep(
  options: ProfileChangeOptions,
  compose: ComposeDependencies,
  step: ProfileChangeStep,
  { moveLeaders, rememberChoice }: Readonly<Record<'moveLeaders' | 'rememberChoice', () => Promise<unknown>>>,
): Promise<readonly AppliedChange[]> {
  const { dependencies, plan, signal, onStep } = options;
  const early = listEarlyRemovals(plan);
  const makesWay = early.length > 0;
  const isReversible = !traitsOf(compose.project).hasOneProfile && !hasCluster(dependencies.stackState(), plan);
  const engine = makesWay ? await prepareToMakeWay(options, compose, step.names) : dependencies.engine;
  const holders = findDeparting({ steps: early }, listServiceContainers(compose.containers, compose.project.name));
  if (holders.some((details) => recogniseContainerRole(details) !== null)) await moveLeaders();

  try {
    if (makesWay) {
      await rememberChoice();
      await runRemoveSteps(options, compose, early);
    }
    onStep?.(step);
    const containers = makesWay ? await dependencies.platform.list(compose.project.name) : compose.containers;
    const started = await startServices(options, engine, { ...compose, containers }, step.names);
    // The old services stay until the new ones work. Only members may need the later steps for that.
    if (!isReversible || (plan.changesMembers && listLateRemovals(plan).length > 0)) return started;
    for (const applied of started) await waitForChange(applied, toExecution(options));
    return [];
  } catch (error) {
    // Our own trouble with the engine is no reason to remove a service, unless another one is down for its sake.
    const isFailedStart = error instanceof OutputError || (makesWay && error instanceof StackError);
    if (isReversible && isFailedStart && !signal.aborted) await revert(options, engine, compose);
    throw error;
  }
}

/**
 * Makes the images while the old services still run. Returns an engine that has the values which a shell is known to
 * have given them, because only their containers show these.
 */
async function prepareToMakeWay(
  options: ProfileChangeOptions,
  compose: ComposeDependencies,
  names: readonly string[],
): Promise<ProjectEngine> {
  const { dependencies, plan } = options;
  const change = await prepareProfileStart(dependencies, compose, plan.profiles.after, names);
  await makeImages(change, toExecution(options).progress);

  const leaving = listEarlyRemovals(plan).flatMap((step) => step.names);
  const values = change.launch.services
    .filter(({ declared }) => leaving.includes(declared.name))
    .flatMap(({ shellValues, unclearVariables }) =>
      Object.entries(shellValues).filter(([name]) => !unclearVariables.includes(name)),
    );
  const { engine } = dependencies;
  const kept = Object.fromEntries(values);
  return {
    ...engine,
    env: { ...engine.env, ...kept },
    run: (argv, runOptions) => engine.run(argv, { ...runOptions, env: { ...kept, ...runOptions?.env } }),
  };
}

/** Its own failure is only logged, so that the error of the start is not lost. */
async function revert(
  options: ProfileChangeOptions,
  engine: ProjectEngine,
  before: ComposeDependencies,
): Promise<void> {
  const { log, onReverted = log } = options;
  try {
    await revertProfileChange({ ...options, engine, before, execution: toExecution(options) });
    onReverted('the profiles are as before');
  } catch (error) {
    if (!(error instanceof StackError)) throw error;
    log(`cannot bring back the previous profiles: ${error.message}`);
  }
}

async function startServices(
  options: ProfileChangeOptions,
  engine: ProjectEngine,
  compose: ComposeDependencies,
  names: readonly string[],
): Promise<readonly AppliedChange[]> {
  const { dependencies, plan, log } = options;
  const services = compose.project.file.services.filter(({ name }) => names.includes(name));
  const choices = await choosePortsOfNewServices(dependencies, compose.project, services);
  const project = await applyAddressChoices(
    { env: dependencies.env, stack: compose.project.name },
    compose.project,
    choices,
    log,
  );
  const change = await prepareProfileStart({ engine }, { ...compose, project }, plan.profiles.after, names);
  if (!isCovered(change.plan.changes, plan.starts)) throw createOutdatedError();
  return executeChanges([change], toExecution(options));
}

const unplannedSwitchoverStep = (kind: string): ProfileChangeStep => ({
  kind,
  names: [],
  text: 'switch over, because the leader has changed since the plan was made',
  literal: '',
});

async function runRemoveSteps(
  { dependencies, signal, onStep }: ProfileChangeOptions,
  { project }: ComposeDependencies,
  steps: readonly ProfileChangeStep[],
): Promise<void> {
  const containers = await dependencies.containers();
  const compose = await openRemovalRunner(dependencies.engine, project, containers);
  for (const step of steps) {
    const departing = findDeparting({ steps: [step] }, containers).map(({ container }) => ({
      name: container.name,
      service: container.service ?? '',
    }));
    onStep?.(step);
    await removeServiceContainers({ cli: dependencies.cli, compose, containers: departing, signal });
  }
}

/** Waits until every started service is seen, no other profile is detected, and the verdict is ok. */
async function waitForProfileHealthy(
  { dependencies, plan, log, signal }: ProfileChangeOptions,
  hasOneProfile: boolean,
  systems: readonly SystemWithOperations[],
): Promise<void> {
  const isProfileHealthy = ({ snapshot, report }: StackState): boolean => {
    const present = snapshot.containers.filter(({ state }) => state !== 'missing').map(({ service }) => service);
    return (
      serverProblemsOf(report.verdict).length === 0 &&
      (!hasOneProfile || report.profile === null || report.profile === plan.to || plan.from === null) &&
      plan.starts.every(({ service }) => present.includes(service))
    );
  };

  const waitOptions = { what: `all services of profile "${plan.to}" are healthy`, signal };
  const converged = await dependencies
    .waitUntil(isProfileHealthy, { ...waitOptions, timeoutMs: convergeMs })
    .catch((error: unknown) => {
      if (error instanceof StackError && error.kind === 'timeout') return null;
      throw error;
    });
  if (converged !== null) return;

  // The stack has not recovered by itself. If it only misses removed members, make it forget them, and wait again.
  const reasons = dependencies.stackState()?.report.verdict.reasons ?? [];
  for (const { scaleDown } of systems) {
    const forget = scaleDown?.forget;
    const fix = reasons.length === 0 ? null : (forget?.resolves(reasons) ?? null);
    if (fix === null) continue;
    log(`${reasons[0]?.text}: ${fix}`);
    await forget?.run(dependencies, { log, signal });
  }

  await dependencies
    .waitUntil(isProfileHealthy, { ...waitOptions, timeoutMs: healthyTimeoutMs - convergeMs })
    .catch((error: unknown) => {
      const why = dependencies.stackState()?.report.verdict.reasons[0]?.text;
      if (!(error instanceof StackError) || why === undefined) throw error;
      throw new StackError(error.code, `${error.message}; ${why}`, { cause: error });
    });
}
