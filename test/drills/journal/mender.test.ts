import { expect, test } from 'vitest';
import { mender } from '../../../source/drills/journal/mender.ts';
import type { Engine } from '../../../source/engine/types.ts';
import type { JournalEntry } from '../../../source/systems/kit/drills/types.ts';

test('the ledger of a stack that was removed is given up, not told of for ever', async () => {
  const undo = { op: 'clean-ledger', name: 'ledger of redis', system: 'redis', run: 'r1' } as const;
  const said = await mender(async () => [])(undo, { project: 'gone' } as JournalEntry, {} as Engine);
  expect(said).toBe('ledger of redis given up, since the stack is gone');
});
