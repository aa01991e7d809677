import { beforeAll, expect, test } from 'vitest';
import { drilled, leftovers, resultOf } from '../helpers/drill.ts';
import { ensureStack, healthy } from '../helpers/stack.ts';
import { within } from '../helpers/within.ts';

beforeAll(ensureStack);

const passed = { code: 0, report: { verdict: 'passed', healed: true } };

test('a planned switchover has at most 2 s of downtime, no data loss and no split brain', async () => {
  const run = await drilled('redis-switchover');
  expect(run).toMatchObject(passed);
  const { outageMs, writes, twoPrimariesMs, leaderBefore, leaderAfter } = resultOf(run.report, 'redis');
  within(outageMs, 2_000);
  expect(writes).toMatchObject({ lost: 0, unexpected: 0 });
  expect(twoPrimariesMs).toBe(0);
  expect(leaderAfter).not.toBe(leaderBefore);
});

test('nothing is left behind', async () => {
  await healthy();
  expect(await leftovers()).toEqual([]);
});
