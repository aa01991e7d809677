/** Runs a confirmed change of profiles: starts the new services, moves leaders, removes the old services, and waits. */
import { fallbackOnStackError, StackError } from '../../../base/errors.ts';
import { applyAddressChoices } from '../../../platform/compose/choose-addresses.ts';
import type { ComposeProject } from '../../../platform/compose/compose.ts';
import { traitsOf } from '../../../platform/compose/project/traits.ts';
import { systemNames } from '../../../systems/by-system.ts';
import { serversGoal, waitUntilReady } from '../../../systems/contract/actions/ready.ts';
import { undoLeftoverChanges } from '../../../systems/contract/actions/rollback.ts';
import type { ForgetMembersStep, ProfileChangeStep } from '../../../systems/contract/actions/scale-down.ts';
import type { ActionDependencies } from '../../../systems/contract/actions/types.ts';
import { loadSystemOperations } from '../../operable-systems.ts';
import { waitForOkVerdict } from '../../stack-healthy.ts';
import { isCovered } from '../changes.ts';
import { selectDeparting } from '../departures.ts';
import { type AppliedChange, createOutdatedError, type Execution, waitForChange } from '../execute.ts';
import { type PreparedChange, prepareChange } from '../prepare.ts';
import { removeServiceContainers } from '../remove-services.ts';
import { executeSwitch, rememberProfiles } from '../switch.ts';
import type { Departure } from '../types.ts';
import { saveMemoryUsage } from './memory.ts';
import { moveLeadership } from './move-leadership.ts';
import type { PreparedProfileChange } from './plan.ts';

export type ProfileChangeOptions = PreparedProfileChange & {
  readonly dependencies: ActionDependencies;
  readonly log: (text: string) => void;
  readonly signal: AbortSignal;
  readonly onStep: (step: ProfileChangeStep) => void;
  /** Receives transient progress text for the current step; it does not need to be logged. */
  readonly onDetail?: (text: string) => void;
  /** Called, instead of `log`, when a change that has failed was undone. */
  readonly onReverted?: (text: string) => void;
  readonly isAccepted?: Execution['isAccepted'];
  readonly isUnattended?: boolean;
};

/** Time allowed for the members to converge on their own, before they are made to forget removed peers. */
const convergeMs = 20_000;

/**
 * Runs the steps of the plan one by one. If a step fails, temporary changes are undone and the run stops; running the
 * same profile change again resumes it. If the start fails in a user's project, its previous profiles come back, unless
 * the members of a cluster change. @throws StackError, or the signal's reason when aborted
 */
export async function runProfileChange(options: ProfileChangeOptions): Promise<void> {
  const { dependencies, plan, start, log, signal } = options;
  if (plan.missing.length > 0) throw new StackError(plan.missingCodes[0] ?? 'precondition', plan.missing.join('\n'));
  const { engine } = dependencies;
  const [{ project }, systems] = await Promise.all([dependencies.compose(), loadSystemOperations()]);
  const rememberNewProfiles = () => rememberProfiles(engine, project, plan.profiles.after);
  if (plan.steps.length === 0) return rememberNewProfiles();

  // Later plans estimate from these figures how much memory the services need.
  const recordMemoryUsage = async () =>
    saveMemoryUsage(dependencies.env, project.name, dependencies.stackState()?.report.containers ?? []);
  const release = await toExecution(options).lock();
  try {
    const started = start?.plan.changes.length ? await runStartStep(options, start) : [];
    const containers = await listRemainingDepartures(options);
    if (containers.length > 0) {
      if (plan.changesMembers) await moveLeaders(options);
      await recordMemoryUsage();
      // A screen that watches the stack must know that a profile is off before its containers disappear.
      await rememberNewProfiles();
      const onRemove = (service: string): void => reportStep(options, 'remove', service);
      await removeServiceContainers({ engine, project, containers, onRemove, signal }).catch(async (error: unknown) => {
        // The removal has failed, for example in a stop hook. While the old profiles have containers, they stay on.
        const profiles = new Set([...plan.profiles.before, ...plan.profiles.after]);
        const staysOn = !signal.aborted && (await mayStillExist(containers, dependencies));
        if (staysOn) await rememberProfiles(engine, project, [...profiles]);
        throw error;
      });
    }
    await rememberNewProfiles();

    // Some members, such as Sentinels, keep lists of their peers and must be told to forget the removed ones.
    const forgetSteps = systems.flatMap(({ scaleDown }) => scaleDown?.forget ?? []);
    for (const forget of forgetSteps.filter(({ kind }) => plan.steps.some((step) => step.kind === kind))) {
      reportStep(options, forget.kind);
      await forget.run(dependencies, { log, signal });
    }

    reportStep(options, 'await');
    if (changesCluster(options, project)) await waitForCluster(options, forgetSteps);
    for (const applied of started) await waitForChange(applied, toExecution(options));
    await recordMemoryUsage();
  } finally {
    await release();
  }
}

/**
 * Lists the containers that must still be removed after the start. One that `makesWay` held a port or a name that the
 * start needed, and was to go before it. It is listed if it still exists: it may have stopped since the plan was made,
 * and was then no longer in the way.
 */
async function listRemainingDepartures({
  dependencies,
  departures,
}: ProfileChangeOptions): Promise<readonly Departure[]> {
  const existing = await dependencies.containers();
  return departures.filter((departure) => !departure.makesWay || selectDeparting([departure], existing).length > 0);
}

/** Compose also fails if only the engine's answer was lost, and the containers are then gone. */
async function mayStillExist(departures: readonly Departure[], dependencies: ActionDependencies): Promise<boolean> {
  const existing = await dependencies.containers().catch(fallbackOnStackError(null));
  return existing === null || selectDeparting(departures, existing).length > 0;
}

/**
 * Whether members change in a stack that has a cluster, as they do whenever the profiles are sizes of one cluster
 * (`hasOneProfile`). Such a change waits for the verdict, and is not undone.
 */
function changesCluster({ dependencies, plan }: ProfileChangeOptions, project: ComposeProject): boolean {
  const hasCluster = systemNames.some((system) => (dependencies.stackState()?.snapshot[system]?.length ?? 0) > 1);
  return traitsOf(project).hasOneProfile || (plan.changesMembers && hasCluster);
}

function toExecution(options: ProfileChangeOptions): Execution {
  const { dependencies, plan, log, signal, onDetail = () => {}, isAccepted = () => false } = options;
  return {
    progress: { note: log, detail: onDetail, signal },
    openDependencies: async () => ({ dependencies, close: () => {} }),
    // There is nothing to undo. The journal's entry and its lock keep other processes from changing the stack.
    lock: () => dependencies.journalUndo(`change of profile to ${plan.to}`, []),
    isAccepted,
    isUnattended: options.isUnattended === true,
  };
}

/** Removes what is in the way, and starts the new services. Returns the changes that are still to be waited for. */
async function runStartStep(options: ProfileChangeOptions, start: PreparedChange): Promise<readonly AppliedChange[]> {
  const { dependencies, plan, departures, portChoices, log, signal, onReverted = log } = options;
  const { engine, launch, request } = start;
  const isReversible = !changesCluster(options, launch.project);
  // The old services stay until the new ones work, so the wait normally comes now. It comes last if members change and
  // services are still to be removed, because the new members may not work until then.
  const waitsNow = isReversible && !(plan.changesMembers && departures.some(({ makesWay }) => !makesWay));
  if (!departures.some(({ makesWay }) => makesWay)) reportStep(options, 'start');

  const project = await applyAddressChoices(
    { env: engine.env, stack: start.plan.project },
    launch.project,
    portChoices,
    log,
  );
  const change = portChoices.length === 0 ? start : await prepareChange(engine, project, request);
  if (!isCovered(change.plan.changes, plan.starts)) throw createOutdatedError();

  const execution = toExecution(options);
  const started = await executeSwitch(change, {
    ...execution,
    beforeRemoval: async (early) => (early.some(({ role }) => role !== null) ? moveLeaders(options) : undefined),
    onRemove: (service) => reportStep(options, 'remove', service),
    onWayMade: () => reportStep(options, 'start'),
    wait: async (applied) => (waitsNow ? waitForChange(applied, execution) : undefined),
    isReversible,
    onReverted,
  });
  signal.throwIfAborted();
  await undoLeftoverChanges(dependencies);
  return waitsNow ? [] : started;
}

/** Runs even if no switchover was planned: the leaders may have changed since the plan was made. */
function moveLeaders(options: ProfileChangeOptions): Promise<unknown> {
  const staying = new Set(options.plan.services);
  return moveLeadership({ ...options, staying, onStep: (kind) => reportStep(options, kind) });
}

/** Reports that a step of the plan begins. A step that the plan lacks can only be a switchover. */
function reportStep({ plan, onStep }: ProfileChangeOptions, kind: string, service?: string): void {
  const planned = plan.steps.find((step) => step.kind === kind && (!service || step.names.includes(service)));
  const text = 'switch over, because the leader has changed since the plan was made';
  onStep(planned ?? { kind, names: [], text, literal: '' });
}

/**
 * Waits for an ok verdict. If the only problem is that members still list peers which an interrupted change has removed,
 * they are told to forget those peers.
 */
async function waitForCluster(options: ProfileChangeOptions, forgetSteps: readonly ForgetMembersStep[]): Promise<void> {
  const { dependencies, log, signal } = options;
  const since = Date.now();
  await dependencies.refresh();
  await waitUntilReady({ dependencies, signal }, { ...serversGoal, timeoutMs: convergeMs }, { since }).catch(
    async (error: unknown) => {
      if (!(error instanceof StackError) || error.kind !== 'timeout') throw error;
      const reasons = dependencies.stackState()?.report.verdict.reasons ?? [];
      for (const forget of forgetSteps.filter(({ resolves }) => reasons.length > 0 && resolves(reasons) !== null)) {
        log(`${reasons[0]?.text}: ${forget.resolves(reasons)}`);
        await forget.run(dependencies, { log, signal });
      }
    },
  );
  await waitForOkVerdict(options, since);
}
