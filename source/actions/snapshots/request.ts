/** What the user can ask of the snapshots. The command and the screen differ only in how they show a plan and confirm it. */
import { StackError } from '../../base/errors.ts';
import { formatAge, formatBytes } from '../../base/format.ts';
import type { ActionDependencies } from '../../systems/contract/actions/types.ts';
import { createOutdatedError } from '../project/execute.ts';
import { haveLiveContainersChanged, type SnapshotContext } from './halt.ts';
import { assertValidName, createName } from './names.ts';
import { planStop } from './restart.ts';
import { planRestore, restoreSnapshot } from './restore.ts';
import {
  createUnfinishedError,
  describeSave,
  describeSaved,
  findSaveObstacle,
  planSave,
  saveSnapshot,
  withSnapshotLock,
} from './save.ts';
import {
  deleteSnapshots,
  findSnapshot,
  hasStore,
  openVolumes,
  type SavedSnapshot,
  storeVolumeOf,
  withStore,
} from './store.ts';
import { readServices, surveyProject } from './survey.ts';

export type SnapshotVerb = 'save' | 'restore' | 'delete';

export type SnapshotChange = {
  readonly effects: readonly string[];
  /** It replaces, removes or stops something. */
  readonly needsConsent: boolean;
  /** Takes the stack's lock. @throws StackError */
  run(context: SnapshotContext): Promise<{ readonly text: string; readonly snapshot: SavedSnapshot }>;
};

/** Newest first. @throws StackError */
export async function listSnapshots(
  dependencies: ActionDependencies,
  signal: AbortSignal,
  known?: readonly string[],
): Promise<readonly SavedSnapshot[]> {
  const { platform, project } = dependencies;
  await openVolumes(platform);
  if (!(await hasStore(platform, project))) return [];
  const images = known ?? (await readServices(dependencies)).images;
  return withStore({ platform, project, images, sources: null, signal }, async ({ snapshots }) => snapshots);
}

/** The cells of the list: name, branch, age and size. */
export const describeSnapshot = ({ name, branch, createdAt, size }: SavedSnapshot, now: number) =>
  ({ name, branch: branch ?? '', age: formatAge(Math.max(0, now - createdAt)), size: formatBytes(size) }) as const;

/** Changes nothing. Only `save` may lack a name. @throws StackError */
export async function planSnapshotChange(
  dependencies: ActionDependencies,
  verb: SnapshotVerb,
  name: string | undefined,
  signal: AbortSignal,
): Promise<SnapshotChange> {
  if (name !== undefined && verb === 'save') assertValidName(name);
  const survey = await surveyProject(dependencies);
  // A new default name is free, so the list need not be read.
  const listing = name === undefined ? [] : listSnapshots(dependencies, signal, survey.images);
  /** The user, or the undo of an interrupted change, may start the project between the plan and the lock. */
  const runIfCurrent = <T>(context: SnapshotContext, what: string, change: () => Promise<T>): Promise<T> =>
    withSnapshotLock(context, what, async () => {
      if (await haveLiveContainersChanged(context.dependencies, survey.services)) throw createOutdatedError();
      return change();
    });

  if (verb === 'save') {
    const planning = planSave(dependencies, survey).then(async (saved) => ({
      ...saved,
      stop: await planStop(saved.containers),
    }));
    const [plan, snapshots] = await Promise.all([planning, listing]);
    const obstacle = findSaveObstacle(plan);
    if (obstacle !== null) throw new StackError('precondition.action-refused', `cannot save a snapshot: ${obstacle}`);
    const replaces = snapshots.some((snapshot) => snapshot.name === name);
    return {
      effects: [...(replaces ? [`Replaces the snapshot ${name}.`] : []), ...describeSave(plan)],
      needsConsent: replaces || plan.stop !== null,
      async run(context) {
        const naming = { name: name ?? createName(plan.branch), kind: 'manual' } as const;
        const snapshot = await runIfCurrent(context, 'snapshot', () => saveSnapshot(context, plan, naming));
        return { text: describeSaved(snapshot), snapshot };
      },
    };
  }

  const snapshots = await listing;
  const snapshot = findSnapshot(snapshots, name ?? '', dependencies.project);
  if (verb === 'restore') {
    const plan = await planRestore(dependencies, snapshot, survey);
    const run = (context: SnapshotContext) => runIfCurrent(context, 'restore', () => restoreSnapshot(context, plan));
    return {
      effects: plan.effects,
      needsConsent: true,
      run: async (context) => ({ text: await run(context), snapshot }),
    };
  }
  return {
    effects: [`Deletes the snapshot ${snapshot.name} for good. The project's data does not change.`],
    needsConsent: true,
    async run(context) {
      // It does not wait for an interrupted restore to be undone, which may need the space.
      const release = await context.dependencies.journalUndo('deletion of a snapshot', []);
      await deleteSnapshot(context, snapshot, survey.images).finally(release);
      return { text: `deleted the snapshot ${snapshot.name}`, snapshot };
    },
  };
}

async function deleteSnapshot(
  { dependencies: { platform, project }, signal }: SnapshotContext,
  { id }: SavedSnapshot,
  images: readonly string[],
): Promise<void> {
  const isLast = await withStore(
    { platform, project, images, sources: [], signal },
    async ({ shell, snapshots, undo }) => {
      if (undo?.id === id) throw createUnfinishedError(undo);
      await deleteSnapshots(
        shell,
        snapshots.filter((snapshot) => snapshot.id === id),
      );
      return snapshots.every((snapshot) => snapshot.id === id);
    },
  );
  if (isLast) await (await openVolumes(platform)).remove(storeVolumeOf(project));
}
