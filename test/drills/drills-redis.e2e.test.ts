import { beforeAll, expect, test } from 'vitest';
import { findDrillLeftovers, resultOf, runDrillWithReport } from '../helpers/drill.ts';
import { ensureStack, waitUntilHealthy } from '../helpers/stack.ts';
import { expectWithinMs } from '../helpers/time-limits.ts';

beforeAll(ensureStack);

const passed = { code: 0, report: { verdict: 'passed', healed: true } };

test('a planned switchover has at most 2 s of downtime, no data loss and no split brain', async () => {
  const run = await runDrillWithReport('redis-switchover');
  expect(run).toMatchObject(passed);
  const { outageMs, writes, twoPrimariesMs, leaderBefore, leaderAfter } = resultOf(run.report, 'redis');
  expectWithinMs(outageMs, 2_000);
  expect(writes).toMatchObject({ lost: 0, unexpected: 0 });
  expect(twoPrimariesMs).toBe(0);
  expect(leaderAfter).not.toBe(leaderBefore);
});

test('nothing is left behind', async () => {
  await waitUntilHealthy();
  expect(await findDrillLeftovers()).toEqual([]);
});
