/** Lists a project's snapshots, for the command and for the screen. */
import { formatAge, formatBytes, plural, sanitizeLine } from '../../base/format.ts';
import type { ActionDependencies } from '../../systems/contract/actions/types.ts';
import { findForeignFolder, type Origin, selectSnapshots } from './origin.ts';
import type { ProjectServices } from './services.ts';
import { hasStore, measureDiskUse, openVolumes, type SavedSnapshot, type Store, withStore } from './store.ts';

export type SnapshotList = {
  /** Newest first, with those of other folders. */
  readonly snapshots: readonly SavedSnapshot[];
  /** The automatic ones that a prune deletes. */
  readonly prunable: readonly SavedSnapshot[];
  /** The bytes on disk: of all snapshots, and of what only the prunable ones have. */
  readonly disk: { readonly total: number; readonly freed: number };
};

/** Runs `read` with the store, and needs no lock. Null if there is no store. @throws StackError */
export async function readFromStore<T>(
  { platform, project }: ActionDependencies,
  { images }: ProjectServices,
  signal: AbortSignal,
  read: (store: Store) => Promise<T>,
): Promise<T | null> {
  await openVolumes(platform);
  if (!(await hasStore(platform, project))) return null;
  return withStore({ platform, project, images, sources: [], isReadOnly: true, signal }, read);
}

/** `savedIn` names the other folder whose snapshots a prune is about. @throws StackError */
export async function listSnapshots(
  dependencies: ActionDependencies,
  project: ProjectServices,
  { signal, savedIn }: { readonly signal: AbortSignal; readonly savedIn?: string | undefined },
): Promise<SnapshotList> {
  const list = await readFromStore(dependencies, project, signal, async (store) => {
    const { snapshots, undo } = store;
    const prunable = selectSnapshots(snapshots, { origin: project.origin, savedIn }).filter(
      (snapshot) => snapshot.kind !== 'manual' && snapshot !== undo,
    );
    return { snapshots, prunable, disk: await measureDiskUse(store, prunable) };
  });
  return list ?? { snapshots: [], prunable: [], disk: { total: 0, freed: 0 } };
}

/** The cells of a row. `folder` is empty unless it is another project's. */
export function describeSnapshot(snapshot: SavedSnapshot, origin: Origin | undefined, now: number) {
  const { name, branch, createdAt, size } = snapshot;
  return {
    name,
    branch: branch ?? '',
    age: formatAge(Math.max(0, now - createdAt)),
    size: formatBytes(size),
    folder: sanitizeLine(findForeignFolder(snapshot, origin) ?? ''),
  } as const;
}

export function describeDiskUse({ snapshots, prunable, disk }: SnapshotList): string {
  const total = `${plural(snapshots.length, 'snapshot')}, ${formatBytes(disk.total)} on disk`;
  return prunable.length === 0
    ? `${total}.`
    : `${total}; ${formatBytes(disk.freed)} of that is only in ${plural(prunable.length, 'automatic snapshot')}.`;
}
