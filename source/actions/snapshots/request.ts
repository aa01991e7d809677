/** What the user can ask of the snapshots. The command and the screen differ only in how they show a plan and confirm it. */

import { formatBytes, plural } from '../../base/format.ts';
import type { Danger } from '../../model/guard.ts';
import type { ActionDependencies } from '../../systems/contract/actions/types.ts';
import { createOutdatedError } from '../project/execute.ts';
import { finishBoth } from './finish-both.ts';
import { haveLiveContainersChanged, type SnapshotContext } from './halt.ts';
import { listSnapshots, readFromStore } from './list.ts';
import { readDataFiles } from './lookups.ts';
import { assertValidName } from './names.ts';
import { findSnapshot, selectSnapshots } from './origin.ts';
import { restoreSnapshot } from './restore.ts';
import { planRestore } from './restore-plan.ts';
import { createUnfinishedError, describeSaved, saveSnapshot, withSnapshotLock } from './save.ts';
import { describeSave, listNames, planSave } from './save-plan.ts';
import { type ProjectServices, readServices } from './services.ts';
import { deleteSnapshots, openVolumes, type SavedSnapshot, storeVolumeOf, withStore } from './store.ts';
import { surveyProject } from './survey.ts';
import { readFormats } from './versions.ts';

export type SnapshotRequest = {
  readonly verb: 'save' | 'restore' | 'delete' | 'prune';
  /** A restore and a deletion need one. */
  readonly name?: string | undefined;
  /** The other folder whose snapshots are meant. */
  readonly savedIn?: string | undefined;
  readonly signal: AbortSignal;
};

export type SnapshotChange = {
  readonly effects: readonly string[];
  /** It replaces, removes or stops something. */
  readonly needsConsent: boolean;
  /** What the guard says against its stop. `run` refuses those that the user has not accepted. */
  readonly dangers: readonly Danger[];
  /** Takes the stack's lock. @throws StackError */
  run(context: SnapshotContext): Promise<{ readonly text: string; readonly snapshots: readonly SavedSnapshot[] }>;
};

type Planner = (
  dependencies: ActionDependencies,
  project: ProjectServices,
  request: SnapshotRequest,
) => Promise<SnapshotChange>;

/** The user, or the undo of an interrupted change, may start the project between the plan and the lock. */
const runIfCurrent = <T>(
  context: SnapshotContext,
  { services }: ProjectServices,
  what: string,
  change: () => Promise<T>,
): Promise<T> =>
  withSnapshotLock(context, what, async () => {
    if (await haveLiveContainersChanged(context.dependencies, services)) throw createOutdatedError();
    return change();
  });

const planSaving: Planner = async (dependencies, project, { name, signal }) => {
  const [plan, snapshots] = await finishBoth([
    surveyProject(dependencies, project).then((survey) => planSave(dependencies, survey)),
    // A default name is always free, so the list need not be read.
    name === undefined ? null : readFromStore(dependencies, project, signal, async (store) => store.snapshots),
  ]);
  const replaced = selectSnapshots(snapshots ?? [], project).find((snapshot) => snapshot.name === name);
  return {
    effects: [...(replaced ? [`Replaces the snapshot ${name}.`] : []), ...describeSave(plan)],
    needsConsent: replaced !== undefined || plan.stop !== null,
    dangers: plan.stop?.answer.dangers ?? [],
    async run(context) {
      const naming = { name, kind: 'manual', replaced } as const;
      const snapshot = await runIfCurrent(context, project, 'snapshot', () => saveSnapshot(context, plan, naming));
      return { text: describeSaved(snapshot), snapshots: [snapshot] };
    },
  };
};

const findRequested = (
  dependencies: ActionDependencies,
  { origin }: ProjectServices,
  { verb, name = '', savedIn }: SnapshotRequest,
  snapshots: readonly SavedSnapshot[],
): SavedSnapshot => findSnapshot(snapshots, { verb, name, project: dependencies.project }, { origin, savedIn });

const planRestoring: Planner = async (dependencies, project, request) => {
  const [survey, stored] = await finishBoth([
    surveyProject(dependencies, project),
    readFromStore(dependencies, project, request.signal, async ({ shell, snapshots }) => {
      const snapshot = findRequested(dependencies, project, request, snapshots);
      return { snapshot, formats: await readFormats(shell, snapshot), files: await readDataFiles(shell, snapshot) };
    }),
  ]);
  const found = stored ?? {
    snapshot: findRequested(dependencies, project, request, []),
    formats: new Map(),
    files: new Map(),
  };
  const plan = await planRestore(dependencies, found, survey);
  return {
    effects: plan.effects,
    needsConsent: true,
    dangers: plan.stop.answer.dangers,
    async run(context) {
      const text = await runIfCurrent(context, project, 'restore', () => restoreSnapshot(context, plan));
      return { text, snapshots: [plan.snapshot] };
    },
  };
};

function toDeletion(
  { images }: ProjectServices,
  snapshots: readonly SavedSnapshot[],
  { effect, text }: Readonly<Record<'effect' | 'text', string>>,
): SnapshotChange {
  return {
    effects: [effect],
    needsConsent: snapshots.length > 0,
    dangers: [],
    async run(context) {
      if (snapshots.length === 0) return { text, snapshots };
      // It does not wait for an interrupted restore to be undone, which may need the space.
      const release = await context.dependencies.journalUndo('deletion of a snapshot', []);
      await deleteFromStore(context, snapshots, images).finally(release);
      return { text, snapshots };
    },
  };
}

const dataStays = "The project's data does not change.";

const planDeletion: Planner = async (dependencies, project, request) => {
  const all = await readFromStore(dependencies, project, request.signal, async (store) => store.snapshots);
  const snapshot = findRequested(dependencies, project, request, all ?? []);
  return toDeletion(project, [snapshot], {
    effect: `Deletes the snapshot ${snapshot.name} for good. ${dataStays}`,
    text: `deleted the snapshot ${snapshot.name}`,
  });
};

const planPruning: Planner = async (dependencies, project, request) => {
  const { prunable, disk } = await listSnapshots(dependencies, project, request);
  const count = plural(prunable.length, 'automatic snapshot');
  const effect = `Deletes ${count} for good, which frees ${formatBytes(disk.freed)}: ${listNames(prunable)}. ${dataStays}`;
  return toDeletion(project, prunable, {
    effect: prunable.length === 0 ? 'Changes nothing: there is no automatic snapshot.' : effect,
    text: `deleted ${count}`,
  });
};

const planners = { save: planSaving, restore: planRestoring, delete: planDeletion, prune: planPruning } as const;

/** Changes nothing. @throws StackError */
export async function planSnapshotChange(
  dependencies: ActionDependencies,
  request: SnapshotRequest,
): Promise<SnapshotChange> {
  const { verb, name } = request;
  if (name !== undefined && verb === 'save') assertValidName(name);
  return planners[verb](dependencies, await readServices(dependencies), request);
}

async function deleteFromStore(
  { dependencies: { platform, project }, signal }: SnapshotContext,
  deleted: readonly SavedSnapshot[],
  images: readonly string[],
): Promise<void> {
  const isDeleted = ({ id }: SavedSnapshot): boolean => deleted.some((snapshot) => snapshot.id === id);
  const isLast = await withStore(
    { platform, project, images, sources: [], signal },
    async ({ shell, snapshots, undo }) => {
      if (undo !== undefined && isDeleted(undo)) throw createUnfinishedError(undo);
      await deleteSnapshots(shell, snapshots.filter(isDeleted));
      return snapshots.every(isDeleted);
    },
  );
  if (isLast) await (await openVolumes(platform)).remove(storeVolumeOf(project));
}
