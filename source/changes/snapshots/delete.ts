import type { SnapshotContext } from './halt.ts';
import { createUnfinishedError } from './save.ts';
import { deleteSnapshots, openVolumes, type SavedSnapshot, storeVolumeOf, withStore } from './store.ts';

/** Deletes under the caller's lock. The store goes with its last snapshot. @throws StackError */
export async function deleteFromStore(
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
