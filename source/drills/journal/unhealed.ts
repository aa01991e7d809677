import { toProblem } from '../../base/errors.ts';
import type { Unhealed } from '../../stack/snapshot.ts';
import { isLeftBehind, isOfLedgers } from './heal.ts';
import { isOnEngine, openJournal } from './journal.ts';

/** Returns a stack's faults and changes that should have been undone by now. Ignores leftover test writes, which are harmless. */
export async function readUnhealed(
  env: NodeJS.ProcessEnv,
  project: string,
  engine: string,
): Promise<readonly Unhealed[]> {
  const { entries, unreadable } = await openJournal({ env, project })
    .list()
    .catch((error: unknown) => ({ entries: [], unreadable: [toProblem(error).message] }));
  const unhealed: Unhealed[] = unreadable.map((error) => ({ what: 'an unreadable journal entry', since: null, error }));
  for (const entry of entries) {
    if (!isOnEngine(env, entry, engine) || isOfLedgers(entry) || !(await isLeftBehind(entry, Date.now()))) continue;
    const { what, createdAt: since, failure } = entry;
    unhealed.push({ what, since, ...(failure === undefined ? {} : { error: failure }) });
  }
  return unhealed;
}
