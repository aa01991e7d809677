import { expect, test } from 'vitest';
import type { Evidence } from '../../../source/model/evidence.ts';
import { evidenceBlocks } from '../../../source/ui/detail/detail-evidence.ts';

test.each([
  [0, null, '10 of 100 · steady'],
  [0.004, 22_500_000, expect.stringMatching(/^10 of 100 · rising slowly · full in /)],
])('a limit that grows by %d a second is steady only if it does not fill up', (perSecond, fullInMs, text) => {
  const row = { system: 'redis', member: 'cache', name: 'clients', unit: 'count', used: 10, limit: 100 };
  const evidence = { at: 0, entryPoints: [], recurringLogLines: [], limits: [{ ...row, perSecond, fullInMs }] };
  const blocks = evidenceBlocks(evidence as unknown as Evidence, 'redis', 'cache', 0);
  expect(blocks.flatMap(({ entries }) => entries)).toEqual([['clients', text]]);
});
