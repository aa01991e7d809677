import { toProblem } from '../base/errors.ts';
import type { UnhealedFault } from '../model/snapshot.ts';
import { isAbandonedEntry } from './heal.ts';
import { isEntryOnEngine, openJournal } from './journal.ts';
import { isLedgerCleanupEntry } from './journal-entry.ts';

/** Returns a stack's faults and changes that should have been undone by now. Ignores leftover test writes, which are harmless. */
export async function readUnhealedFaults(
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
    code: 'precondition.journal-unreadable',
    error,
  }));

  for (const entry of entries) {
    if (!isEntryOnEngine(env, entry, engine) || isLedgerCleanupEntry(entry)) continue;
    const { what, createdAt: since, failure } = entry;
    const error = failure === undefined ? {} : { error: failure };
    if (await isAbandonedEntry(entry, Date.now())) unhealed.push({ what, since, ...error });
  }
  return unhealed;
}
