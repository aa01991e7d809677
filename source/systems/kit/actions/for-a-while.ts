import type { ActionMeans } from '../types.ts';
import type { Begun } from './leaving.ts';

/**
 * Runs `work` with temporarily changed settings. The old values are journaled first and always restored, in reverse
 * order. If restoring fails, the journal entry remains. @throws the error of `work`, or StackError
 */
export async function forAWhile<T>(
  { means, say }: { readonly means: Pick<ActionMeans, 'keep'>; readonly say: (text: string) => void },
  what: string,
  changes: readonly Pick<Begun, 'undo' | 'putBack'>[],
  work: () => Promise<T>,
): Promise<T> {
  const release = await means.keep(
    what,
    changes.flatMap(({ undo }) => undo ?? []),
  );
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
