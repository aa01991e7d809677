/** The journal's undo of a restore: puts the earlier data back if the restore has written only a part of the snapshot. */
import { type Platform, requireCapability } from '../../platform/platform.ts';
import type { RestoreUndo } from '../../systems/contract/actions/types.ts';
import { beginDraft, openSnapshot, writeBack } from './copy.ts';
import { createName } from './names.ts';
import { commitDraft } from './save.ts';
import { hasStore, setUndo, withStore } from './store.ts';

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

  // The engine or the user may have started containers on the mixed data.
  const containers = (await platform.list(project)).filter(({ container }) => container.project === project);
  const { ms: skewMs } = await platform.skew();
  const hasRun = containers.some(({ lastStartAt = 0 }) => lastStartAt > undo.createdAt + skewMs);
  const control = requireCapability(platform, 'control');
  if (hasRun) await Promise.all(containers.map(({ container }) => control.stop(container.id)));

  await withStore({ ...request, sources: undo.sources }, async (store) => {
    if (hasRun) {
      const draft = await beginDraft(store, undo.sources);
      await draft.update('final');
      const omitted = undo.omitted.map((other) => ({ name: other, why: '' }));
      await commitDraft(store, draft, { ...undo, name: createName('before-heal'), omitted });
    }
    await writeBack(store.shell, await openSnapshot(store.shell, undo, undo.sources));
    await setUndo(store.shell, null);
  });
  return `the data is back as it was before the restore of ${name}`;
}
