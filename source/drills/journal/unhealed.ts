import { toProblem } from '../../base/errors.ts';
import type { UnhealedFault } from '../../stack/snapshot.ts';
import { isLedgerOnlyEntry, isLeftBehind } from './heal.ts';
import { isOnEngine, openJournal } from './journal.ts';

/** Returns a stack's faults and changes that should have been undone by now. Ignores leftover test writes, which are harmless. */
export async function readUnhealed(
  env: NodeJS.ProcessEnv,
  project: string,
  engine: string,
): Promise<readonly UnhealedFault[]> {
  const { entries, unreadable } = await openJournal({ env, project })
    .list()
    .catch((error: unknown) => ({ entries: [], unreadable: [toProblem(error).message] }));
  const unhealed: UnhealedFault[] = unreadable.map((error) => ({
    what: 'an unreadable journal entry',
    since: null,
    error,
  }));
  for (const entry of entries) {
    if (!isOnEngine(env, entry, engine) || isLedgerOnlyEntry(entry) || !(await isLeftBehind(entry, Date.now())))
      continue;
    const { what, createdAt: since, failure } = entry;
    unhealed.push({ what, since, ...(failure === undefined ? {} : { error: failure }) });
  }
  return unhealed;
}
