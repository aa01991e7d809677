import type { ActionDependencies } from '../types.ts';
import type { PreparedSwitchover } from './scale-down.ts';

/**
 * Runs `work` with temporarily changed settings. The old values are journaled first and always restored, in reverse
 * order. If restoring fails, the journal entry remains. @throws the error of `work`, or StackError
 */
export async function withTemporaryChanges<T>(
  {
    dependencies,
    log,
  }: { readonly dependencies: Pick<ActionDependencies, 'journalUndo'>; readonly log: (text: string) => void },
  what: string,
  changes: readonly Pick<PreparedSwitchover, 'undo' | 'revert'>[],
  work: () => Promise<T>,
): Promise<T> {
  const undoSteps = changes.flatMap(({ undo }) => undo ?? []);
  const release = await dependencies.journalUndo(what, undoSteps);
  try {
    return await work();
  } finally {
    let keepEntry = true;
    try {
      for (const { revert } of changes.toReversed()) {
        const done = await revert();
        if (done !== null) log(done);
      }
      keepEntry = false;
    } finally {
      await release({ keepEntry });
    }
  }
}
