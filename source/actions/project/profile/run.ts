import { StackError } from '../../../base/errors.ts';
import { serverProblemsOf } from '../../../model/finding.ts';
import type { StackState } from '../../../model/view.ts';
import { applyAddressChoices } from '../../../platform/compose/choose-addresses.ts';
import { traitsOf } from '../../../platform/compose/project/traits.ts';
import { systemNames } from '../../../systems/by-system.ts';
import { undoLeftoverChanges } from '../../../systems/contract/actions/rollback.ts';
import type { ProfileChangeStep } from '../../../systems/contract/actions/scale-down.ts';
import type { ActionDependencies, ComposeDependencies } from '../../../systems/contract/actions/types.ts';
import { rememberJobAnswers } from '../../jobs/answers.ts';
import { loadSystemOperations, type SystemWithOperations } from '../../operable-systems.ts';
import { makesNoFurtherWay } from '../departures.ts';
import { type AppliedChange, createOutdatedError, type Execution, waitForChange } from '../execute.ts';
import { isCovered } from '../plan.ts';
import { type PreparedChange, prepareChange } from '../prepare.ts';
import { removeServiceContainers } from '../remove-services.ts';
import { executeSwitch, rememberProfiles } from '../switch.ts';
import type { ProjectRequest } from '../types.ts';
import { saveMemoryUsage } from './memory.ts';
import { moveLeadership } from './move-leadership.ts';
import { choosePortsOfNewServices } from './new-ports.ts';
import type { PreparedProfileChange, ProfilePlan } from './plan.ts';

export type ProfileChangeOptions = PreparedProfileChange & {
  readonly dependencies: ActionDependencies;
  readonly log: (text: string) => void;
  readonly signal: AbortSignal;
  readonly onStep: (step: ProfileChangeStep) => void;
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
  const { dependencies, plan, start, departures, log, signal, onStep } = options;
  const { engine } = dependencies;
  const [compose, systems] = await Promise.all([dependencies.compose(), loadSystemOperations()]);
  const { project } = compose;
  const rememberChoice = () => rememberProfiles(engine, project, plan.profiles.after);
  // An answer may have left nothing to start.
  if (start !== null) await rememberJobAnswers(engine.env, start.launch.project, start.request.jobs);
  if (plan.steps.length === 0) return rememberChoice();

  let started: readonly AppliedChange[] = [];
  const { hasOneProfile } = traitsOf(project);
  // Later plans estimate from these figures how much memory the services need.
  const recordMemoryUsage = async () =>
    saveMemoryUsage(dependencies.env, project.name, dependencies.stackState()?.report.containers ?? []);
  const findSteps = (kind: string) => plan.steps.filter((step) => step.kind === kind);
  const release = await toExecution(options).lock();

  try {
    const [startStep] = findSteps('start');
    if (start !== null && startStep !== undefined)
      started = await runStartStep(options, compose, start.request, startStep);

    signal.throwIfAborted();
    if (startStep !== undefined) await undoLeftoverChanges(dependencies);
    const containers = departures.filter(({ makesWay }) => !makesWay);
    if (containers.length > 0) {
      if (plan.changesMembers) await moveLeaders(options);
      await recordMemoryUsage();
      await rememberChoice();
      const onRemove = (service: string): void => reportRemoval(options, service);
      await removeServiceContainers({ engine, project, containers, onRemove, signal });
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
});

/** Removes what is in the way, and starts the new services. Returns the changes that are still to be waited for. */
async function runStartStep(
  options: ProfileChangeOptions,
  compose: ComposeDependencies,
  request: ProjectRequest,
  step: ProfileChangeStep,
): Promise<readonly AppliedChange[]> {
  const { dependencies, plan, departures, log, onStep, onReverted = log } = options;
  const isReversible = !traitsOf(compose.project).hasOneProfile && !hasCluster(dependencies.stackState(), plan);
  // The old services stay until the new ones work. Only members may need the later steps for that.
  const waitsNow = isReversible && !(plan.changesMembers && departures.some(({ makesWay }) => !makesWay));
  if (!departures.some(({ makesWay }) => makesWay)) onStep(step);

  const execution = toExecution(options);
  const started = await executeSwitch(await prepareStart(options, compose, { ...request, services: step.names }), {
    ...execution,
    beforeRemoval: async (early) => (early.some(({ role }) => role !== null) ? moveLeaders(options) : undefined),
    onRemove: (service) => reportRemoval(options, service),
    onWayMade: () => onStep(step),
    wait: async (applied) => (waitsNow ? waitForChange(applied, execution) : undefined),
    isReversible,
    onReverted,
  });
  return waitsNow ? [] : started;
}

/** Plans the start again, once the taken ports are replaced. */
async function prepareStart(
  options: ProfileChangeOptions,
  { project: found, containers }: ComposeDependencies,
  request: ProjectRequest,
): Promise<PreparedChange> {
  const { dependencies, plan, log } = options;
  const services = found.file.services.filter(({ name }) => request.services?.includes(name));
  const choices = await choosePortsOfNewServices(dependencies, found, services);
  const project = await applyAddressChoices({ env: dependencies.env, stack: found.name }, found, choices, log);
  const change = await prepareChange(dependencies.engine, project, request, containers);
  const isAsConfirmed = isCovered(change.plan.changes, plan.starts) && makesNoFurtherWay(change.plan, options);
  if (!isAsConfirmed) throw createOutdatedError();
  return change;
}

/** Runs even if no switchover was planned: the leaders may have changed since the plan was made. */
function moveLeaders({ dependencies, plan, log, signal, onStep }: ProfileChangeOptions): Promise<unknown> {
  const report = (kind: string) =>
    onStep(plan.steps.find((step) => step.kind === kind) ?? unplannedSwitchoverStep(kind));
  return moveLeadership({ dependencies, staying: new Set(plan.services), log, signal, onStep: report });
}

const unplannedSwitchoverStep = (kind: string): ProfileChangeStep => ({
  kind,
  names: [],
  text: 'switch over, because the leader has changed since the plan was made',
  literal: '',
});

function reportRemoval({ plan, onStep }: ProfileChangeOptions, service: string): void {
  const step = plan.steps.find(({ kind, names }) => kind === 'remove' && names.includes(service));
  if (step !== undefined) onStep(step);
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
