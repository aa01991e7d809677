import type { JournalEntry } from '../../source/systems/contract/drills/types.ts';
import { createTestFolder } from '../helpers/temporary-folder.ts';

/** Returns an environment with a temporary state directory for one test. */
export function tempStateEnv(): NodeJS.ProcessEnv {
  const folder = createTestFolder();
  return { ...process.env, XDG_STATE_HOME: folder };
}

/** An owner whose process does not exist. */
export const deadOwner = { pid: 2 ** 22 + 1, startedAt: 'never' };

export function entryWith(parts: Partial<JournalEntry>): JournalEntry {
  return {
    schema: 1,
    id: 'one',
    project: 'shop',
    host: null,
    drill: 'patroni-leader-pause',
    what: 'pause of patroni2',
    createdAt: 1_000,
    deadlineAt: 60_000,
    undo: [{ op: 'unpause', container: 'c2', name: 'patroni2' }],
    owner: deadOwner,
    ...parts,
  };
}
