import { StackError } from '../base/errors.ts';
import { isAbandonedEntry } from './heal.ts';
import { isEntryOnEngine, openJournal } from './journal.ts';

/** Keeps servers from starting on data that a restore has only partly replaced. @throws StackError `precondition` */
export async function assertNoUnfinishedRestore(
  env: NodeJS.ProcessEnv,
  project: string,
  engine: string,
): Promise<void> {
  const { entries } = await openJournal({ env, project }).list();
  for (const entry of entries.filter(({ undo }) => undo.some(({ op }) => op === 'revert-restore'))) {
    if (!isEntryOnEngine(env, entry, engine) || !(await isAbandonedEntry(entry, Date.now()))) continue;
    const message = `nothing was started: the ${entry.what} was interrupted, so the data may be mixed; run \`paws-top heal\``;
    throw new StackError('precondition.restore-unfinished', message);
  }
}
