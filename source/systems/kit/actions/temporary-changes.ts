import type { ActionDependencies } from '../types.ts';
import type { PreparedSwitchover } from './scale-down.ts';

/**
 * Runs `work` with temporarily changed settings. The old values are journaled first and always restored, in reverse
 * order. If restoring fails, the journal entry remains. @throws the error of `work`, or StackError
 */
export async function withTemporaryChanges<T>(
  { means, say }: { readonly means: Pick<ActionDependencies, 'keep'>; readonly say: (text: string) => void },
  what: string,
  changes: readonly Pick<PreparedSwitchover, 'undo' | 'putBack'>[],
  work: () => Promise<T>,
): Promise<T> {
  const undoSteps = changes.flatMap(({ undo }) => undo ?? []);
  const release = await means.keep(what, undoSteps);
  try {
    return await work();
  } finally {
    let left = true;
    try {
      for (const { putBack } of changes.toReversed()) {
        const done = await putBack();
        if (done !== null) say(done);
      }
      left = false;
    } finally {
      await release({ left });
    }
  }
}
