/** The one way in which a confirmed plan is carried out: lock, images, recheck, guard, snapshot, switchover, apply and wait. */

import { StackError } from '../../base/errors.ts';
import { retryOnce } from '../../base/wait.ts';
import { assertNoUnfinishedRestore } from '../../journal/unfinished-restore.ts';
import type { Danger } from '../../model/guard.ts';
import { type ComposeProject, loadComposeProject } from '../../platform/compose/compose.ts';
import { haveFilesChanged } from '../../platform/compose/project/file-times.ts';
import { listServiceContainers } from '../../platform/compose/project/find.ts';
import type { ContainerDetails } from '../../platform/container.ts';
import { waitUnlessLasting } from '../stack-healthy.ts';
import { assertUnblocked, changeContainers, makeImages } from './apply.ts';
import { isImageCall } from './calls.ts';
import { isCovered } from './changes.ts';
import { removesNothingMoreBeforeStart } from './departures.ts';
import { addDiagnosis, createAcceptanceCheck } from './diagnosis.ts';
import { assertNoDangers, guardChange, listRemarks } from './guard.ts';
import type { ActionDependenciesOpener, LeadershipMover } from './leadership-mover.ts';
import {
  listAwaitedMembers,
  listClusterContainers,
  listQuorumSystems,
  moveLeadersAway,
  startsWholeCluster,
  waitForMembers,
} from './members.ts';
import { type PreparedChange, prepareChange } from './prepare.ts';
import type { ChangeProgress } from './progress.ts';
import { type AwaitedContainer, waitForContainers, waitUnlessFailing } from './readiness.ts';

export type AppliedChange = PreparedChange & { readonly started: readonly AwaitedContainer[] };

export type Execution = {
  readonly progress: ChangeProgress;
  readonly openDependencies: ActionDependenciesOpener;
  /** Keeps drills and other changes away. Returns the function that releases the lock. */
  lock(): Promise<() => Promise<void>>;
  /** Whether the user has accepted this harm. By default, none is. */
  isAccepted?(danger: Danger): boolean;
  /** Nobody can be asked, so a new warning of the guard is only printed. */
  readonly isUnattended?: boolean;
  /** Asks the user to confirm a plan that has changed, and returns it or throws. Without this, such a plan is refused. */
  readonly confirmAgain?: ((change: PreparedChange) => Promise<PreparedChange>) | undefined;
  /** Moves leaders away from the members that go down, if it can. */
  readonly mover?: Pick<LeadershipMover, 'move'>;
  /**
   * An alternative to `mover`, for a dialog in which the user decides on the switchover (`isChosen`). `around` must call
   * `apply`, which applies the change at this index, and may switch over before it and wait after it.
   */
  readonly handover?: {
    readonly isChosen: boolean;
    around(index: number, apply: () => Promise<void>): Promise<unknown>;
  };
  /**
   * Removes the containers of switched-off profiles whose port or name the start needs. `executeSwitch` supplies it.
   */
  makeWay?(change: PreparedChange): Promise<void>;
  /** Replaces `waitForChange`, for a caller that promises more or waits later. */
  wait?(applied: AppliedChange): Promise<unknown>;
};

/** Applies the changes one after the other, once all their images exist. @throws StackError */
export async function executeChanges(
  confirmed: readonly PreparedChange[],
  execution: Execution,
): Promise<readonly AppliedChange[]> {
  const { progress, mover, handover } = execution;
  const hasWork = confirmed.some(({ plan }) => plan.calls.length > 0);
  const release = hasWork ? await execution.lock() : null;
  const results: AppliedChange[] = [];
  try {
    for (const change of confirmed) await makeImages(change, progress);
    for (const [index, planned] of confirmed.entries()) {
      const { change, unproven } = hasWork ? await recheck(planned, execution) : { change: planned, unproven: [] };
      await assertNoUnfinishedRestore(change.engine.env, change.plan.project, change.engine.platform.address);
      await saveEndangeredData({ change, unproven }, execution);
      if (mover !== undefined) await moveLeadersAway(change, mover, progress);
      await execution.makeWay?.(change);

      const apply = async (): Promise<void> => {
        // A switchover takes seconds, and Compose reads the files anew.
        if (haveFilesChanged(change.launch.fileTimes)) throw createOutdatedError();
        const applied = { ...change, started: await changeContainers(change, execution) };
        results.push(applied);
        await (execution.wait?.(applied) ?? waitForChange(applied, execution));
      };
      await (handover?.around(index, apply) ?? apply()).catch(async (error: unknown) => {
        throw progress.signal?.aborted
          ? error
          : await addDiagnosis(error, change.plan.project, execution.openDependencies);
      });
    }
    return results;
  } finally {
    await release?.();
  }
}

/** `unproven` has the containers whose start may ignore a part of their stored data. */
type GuardedChange = { readonly change: PreparedChange; readonly unproven: readonly string[] };

async function saveEndangeredData(
  { change: { facts, plan }, unproven }: GuardedChange,
  { progress, openDependencies, isAccepted }: Execution,
): Promise<void> {
  const overwritten = facts.order?.overwritten ?? [];
  if (overwritten.length + unproven.length === 0) return;
  const { saveBeforeLoad, saveBeforeStart } = await import('../snapshots/before-start.ts');
  const { dependencies, close } = await openDependencies(plan.project);
  const { signal = new AbortController().signal, report = progress.note } = progress;
  const context = { dependencies, log: report, signal, isAccepted };
  try {
    await saveBeforeLoad(context, unproven);
    await saveBeforeStart(context, overwritten, facts.order?.damagedFiles);
  } finally {
    await close();
  }
}

export const createOutdatedError = (): StackError =>
  new StackError(
    'precondition.plan-changed',
    'the plan is out of date and was not applied; try again to get a new plan',
  );

/**
 * Returns the plan to apply now that the images exist. If it goes beyond the confirmed plan, or if the guard has a new
 * warning, the user must confirm again. @throws StackError
 */
async function recheck(confirmed: PreparedChange, execution: Execution): Promise<GuardedChange> {
  const { plan, engine } = confirmed;
  const isEdited = haveFilesChanged(confirmed.launch.fileTimes);
  const current = await updatePlan(confirmed, isEdited);
  const isAsConfirmed =
    isCovered(current.plan.changes, [...plan.changes, ...plan.possibleChanges]) &&
    removesNothingMoreBeforeStart(current.plan, plan) &&
    hasSameDefinitions(current, confirmed);
  const guarded = isAsConfirmed ? await passGuard(current, confirmed, execution) : null;
  if (guarded !== null) return guarded;
  if (execution.confirmAgain === undefined) throw createOutdatedError();

  // An edit may need further images.
  const request = { ...current.request, hasImages: false };
  const proposed = isEdited ? await prepareChange(engine, current.launch.project, request) : current;
  const next = await execution.confirmAgain(proposed);
  await makeImages(next, execution.progress);
  return recheck(next, execution);
}

/** Plans again if there are new images, or if the user has edited a file or run Compose in the meantime. */
async function updatePlan(confirmed: PreparedChange, isEdited: boolean): Promise<PreparedChange> {
  const { engine, launch, request, plan } = confirmed;
  const containers = await retryOnce(() => engine.platform.list(launch.project.name));
  const isFresh = !isEdited && Date.now() - confirmed.plannedAt < trustedAgeMs;
  if (isFresh && !plan.calls.some(isImageCall) && hasSameContainers(confirmed, containers)) return confirmed;

  const project = isEdited ? await reloadProject(confirmed) : launch.project;
  const readings = isFresh ? confirmed.readings : undefined;
  return prepareChange(engine, project, { ...request, hasImages: true }, containers, readings);
}

/** Returns null if the user should first see a warning or a loss. @throws StackError for a blocker or a danger */
async function passGuard(
  current: PreparedChange,
  confirmed: PreparedChange,
  execution: Execution,
): Promise<GuardedChange | null> {
  const { openDependencies, handover, progress, isUnattended } = execution;
  const ask = (change: PreparedChange) =>
    guardChange(change, openDependencies, { switchesOverFirst: handover?.isChosen === true });
  assertUnblocked(current.plan);
  const { dangers, warnings, unproven = [] } = await ask(current);
  const guarded = { change: current, unproven };
  assertNoDangers(dangers.filter((danger) => !execution.isAccepted?.(danger)));
  // The members' volumes are read through their images, so a plan that was made before a pull lacks these losses.
  const newLosses = (current.facts.order?.losses ?? []).filter((text) => !confirmed.facts.order?.losses.includes(text));
  if (current === confirmed || dangers.length + warnings.length + newLosses.length === 0) return guarded;

  const shown = listRemarks(await ask(confirmed));
  const unseen = [...newLosses, ...listRemarks({ dangers, warnings })].filter((text) => !shown.includes(text));
  if (!isUnattended && unseen.length > 0) return null;
  for (const text of unseen) progress.note(text);
  return guarded;
}

/** Whether the Compose files still define each changed service, and the volumes, as they did at the confirmation. */
function hasSameDefinitions(current: PreparedChange, confirmed: PreparedChange): boolean {
  function identify({ services }: PreparedChange, name: string): string {
    const service = services.find(({ declared }) => declared.name === name);
    return JSON.stringify([service?.resolved, service?.config.volumes]);
  }
  return current.plan.changes.every(({ service }) => identify(current, service) === identify(confirmed, service));
}

async function reloadProject({ launch: { project }, engine }: PreparedChange): Promise<ComposeProject> {
  const { file, variables } = await loadComposeProject({ ...engine, project: project.name, composeFile: project });
  return { ...project, file, variables };
}

/** An older plan is always made again, because an image, or a file whose path has a variable, can change unnoticed. */
const trustedAgeMs = 10_000;

function hasSameContainers({ launch }: PreparedChange, all: readonly ContainerDetails[]): boolean {
  const identify = (containers: readonly ContainerDetails[]): string =>
    containers
      .map(({ container }) => `${container.id} ${container.state}`)
      .sort()
      .join();
  const planned = [...launch.services.flatMap(({ containers }) => containers), ...launch.orphans];
  const current = listServiceContainers(all, launch.project.name);
  return identify(planned) === identify(current);
}

/**
 * Waits until the started containers are healthy, their jobs have completed, and their servers answer. Returns the
 * containers whose ports cannot be read. @throws StackError
 */
export async function waitForChange(
  applied: AppliedChange,
  { progress, openDependencies }: Pick<Execution, 'progress' | 'openDependencies'>,
): Promise<readonly string[]> {
  const { engine, plan } = applied;
  const clustered = listClusterContainers(applied);
  const started = applied.started.map((awaited) => ({
    ...awaited,
    isJudgedByCluster: clustered.includes(awaited.name),
  }));
  const acceptance = createAcceptanceCheck(plan.project, openDependencies);
  const members = listAwaitedMembers(applied, started);
  if (members.length === 0 && listQuorumSystems(applied).length === 0)
    return waitForContainers(engine.platform, started, progress, acceptance);

  const { signal = new AbortController().signal } = progress;
  const { dependencies, close } = await openDependencies(plan.project);
  async function wait(stopped: AbortSignal): Promise<readonly string[]> {
    const unread = await waitForContainers(engine.platform, started, { ...progress, signal: stopped }, acceptance);
    await waitUnlessFailing(engine.platform, started, acceptance, (failed) =>
      waitForMembers(applied, members, { dependencies, signal: AbortSignal.any([failed, stopped]) }, progress),
    );
    return unread;
  }
  // A health check may take minutes to give up on a member that the verdict has already explained.
  const waiting = startsWholeCluster(applied) ? waitUnlessLasting({ dependencies, signal }, wait) : wait(signal);
  return waiting.finally(close);
}
