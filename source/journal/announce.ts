/**
 * Tells other processes about a change that has no connection to the members, such as `up` or `down`, and so no action
 * journal. The entry has a section of its own, because it blocks no action within the change, and `heal` could undo nothing.
 */
import { ignoreError } from '../base/debug.ts';
import { currentProcessIdentity } from '../base/process/identity.ts';
import { isEntryOnEngine, openJournal } from './journal.ts';
import { actionMarker, defaultActionMaxMs } from './journal-entry.ts';

type Change = {
  readonly env: NodeJS.ProcessEnv;
  readonly project: string;
  readonly engine: string;
  readonly what: string;
};

/** Call this under the stack's lock. Returns the function to call when the change is over. Neither ever rejects. */
export async function announceChange({ env, project, engine, what }: Change): Promise<() => Promise<void>> {
  const journal = openJournal({ env, project, section: 'announcements' });
  const createdAt = Date.now();
  const id = `action-${createdAt}`;

  async function write(): Promise<void> {
    const owner = await currentProcessIdentity();
    // We hold the lock, so another process's entry was left by one that was killed.
    for (const entry of (await journal.list()).entries)
      if (entry.owner.pid !== owner.pid && isEntryOnEngine(env, entry, engine)) await journal.remove(entry.id);
    const times = { createdAt, deadlineAt: createdAt + defaultActionMaxMs };
    await journal.write({
      schema: 1,
      id,
      project,
      host: null,
      engine,
      drill: actionMarker,
      what,
      ...times,
      undo: [],
      owner,
    });
  }

  await write().catch(ignoreError('announce the change'));
  return () => journal.remove(id).catch(ignoreError('remove the announcement'));
}
