import { expect, test } from 'vitest';
import { currentProcessIdentity } from '../../source/base/process/identity.ts';
import { openJournal } from '../../source/journal/journal.ts';
import { readUnhealedFaults } from '../../source/journal/unhealed.ts';
import type { JournalEntry } from '../../source/systems/contract/drills/types.ts';
import { deadOwner, tempStateEnv } from './journal-entries.ts';

test('a fault counts as unhealed on its own engine once its owner has died, missed the deadline or failed to undo it', async () => {
  const env = tempStateEnv();
  const journal = openJournal({ env, project: 'shop' });
  const base: Omit<JournalEntry, 'id' | 'what'> = {
    schema: 1,
    project: 'shop',
    host: null,
    engine: 'ssh://a',
    drill: 'drill',
    createdAt: 1,
    deadlineAt: Date.now() + 3_600_000,
    undo: [{ op: 'unpause', container: 'c1', name: 'redis1' }],
    owner: await currentProcessIdentity(),
  };
  const entries: Record<string, Partial<JournalEntry>> = {
    dead: { owner: deadOwner },
    elsewhere: { owner: deadOwner, engine: 'ssh://b' },
    failed: { failure: 'timeout' },
    late: { deadlineAt: 2 },
    ledger: { owner: deadOwner, undo: [{ op: 'clean-ledger', name: 'ledger', system: 'redis', run: 'r' }] },
    running: {},
  };
  for (const [id, change] of Object.entries(entries)) await journal.write({ ...base, id, what: id, ...change });
  expect(await readUnhealedFaults(env, 'shop', 'ssh://a')).toEqual([
    { what: 'dead', since: 1 },
    { what: 'failed', since: 1, error: 'timeout' },
    { what: 'late', since: 1 },
  ]);
  expect(await readUnhealedFaults(env, 'shop', 'ssh://b')).toEqual([{ what: 'elsewhere', since: 1 }]);
});
