/** Seeded sequences. README.md describes the variables that select others. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { ensureStack } from '../helpers/stack.ts';
import { modes } from './sequence.ts';
import { openSeries, type Series, selectSequences } from './series.ts';

let series: Series;
beforeAll(async () => {
  await ensureStack();
  series = await openSeries();
});
afterAll(() => series.close({ keepsStack: true }));

test.each(selectSequences('1-8', modes))('$name', { timeout: 3_600_000 }, async (sequence) => {
  const { problems } = await series.run(sequence);
  expect(problems).toEqual([]);
});
