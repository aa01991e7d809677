/** The journal's undo of a restore: puts the earlier data back if the restore has written only a part of the snapshot. */
import { displayName } from '../../base/replicas.ts';
import { type Platform, requireCapability } from '../../platform/platform.ts';
import { assignReplicaNames } from '../../platform/replicas.ts';
import type { RestoreUndo } from '../../systems/contract/actions/types.ts';
import { beginDraft, openSnapshot, writeBack } from './copy.ts';
import { createFreeName } from './names.ts';
import { commitDraft } from './save.ts';
import { hasStore, isMemory, setUndo, withStore } from './store.ts';

/** Returns a description, or null if the data is whole. Safe to repeat. @throws StackError */
export async function revertRestore(
  { name, images }: RestoreUndo,
  platform: Platform,
  project: string,
): Promise<string | null> {
  if (!(await hasStore(platform, project))) return null;
  const request = { platform, project, images, signal: new AbortController().signal };
  // This also removes the helper of the restore, which may still be copying.
  const undo = await withStore({ ...request, sources: [] }, async (store) => store.undo);
  if (undo === undefined) return null;

  const all = (await platform.list(project)).filter(({ container }) => container.project === project);
  // A server that saves nothing has kept running, with its keys.
  const inMemory = undo.sources.filter(isMemory);
  const sources = undo.sources.filter(
    (source) =>
      !isMemory(source) &&
      (!('container' in source) || all.some(({ container }) => container.name === source.container)),
  );
  const writers = assignReplicaNames(all).filter(
    ({ container }) =>
      sources.some(({ services }) => services.includes(displayName(container))) &&
      !inMemory.some((source) => source.container === container.name),
  );
  // The engine or the user may have started containers on the mixed data.
  const { ms: skewMs } = await platform.skew();
  const hasRun = writers.some(({ lastStartAt = 0 }) => lastStartAt > undo.createdAt + skewMs);
  const control = requireCapability(platform, 'control');
  if (hasRun) await Promise.all(writers.map(({ container }) => control.stop(container.id)));

  await withStore({ ...request, sources, restored: undo }, async (store) => {
    if (hasRun) {
      const draft = await beginDraft(store, sources);
      await draft.update('final');
      const omitted = [...undo.omitted.map((other) => ({ name: other })), ...inMemory];
      await commitDraft(store, draft, { ...undo, name: createFreeName('before-heal', store.snapshots), omitted });
    }
    const pairs = sources.map((source) => ({ source, saved: source }));
    await writeBack(store, await openSnapshot(store.shell, undo, pairs), null);
    await setUndo(store.shell, null);
  });
  return `the data is back as it was before the restore of ${name}`;
}
