// @module-tag smoke
import { beforeAll, expect, test } from 'vitest';
import { findDrillLeftovers, resultOf, runDrillWithReport } from '../helpers/drill.ts';
import { ensureStack, project, waitUntilHealthy } from '../helpers/stack.ts';
import { expectWithinMs } from '../helpers/time-limits.ts';

beforeAll(ensureStack);

const passed = { code: 0, report: { verdict: 'passed', healed: true, stack: project } };
const nothingLost = { lost: 0, unexpected: 0 };

test.each(['patroni-leader-stop', 'patroni-switchover'])('%s is writable within 5 s without data loss', async (id) => {
  const run = await runDrillWithReport(id);
  expect(run).toMatchObject(passed);
  const { phases, outageMs, writes, leaderBefore, leaderAfter } = resultOf(run.report, 'patroni');
  expectWithinMs(phases.writableMs, 5_000);
  expectWithinMs(outageMs, 5_000);
  expect(writes).toMatchObject(nothingLost);
  expect(leaderAfter).not.toBe(leaderBefore);
});

test('patroni-postgres-crash measures an outage and keeps the same leader', async () => {
  const run = await runDrillWithReport('patroni-postgres-crash');
  expect(run).toMatchObject(passed);
  const { phases, outageMs, writes, leaderBefore, leaderAfter } = resultOf(run.report, 'patroni');
  expect(leaderAfter).toBe(leaderBefore);
  expect(phases.writableMs).toBeGreaterThan(0);
  expect(outageMs).toBeGreaterThan(250);
  expect(writes).toMatchObject(nothingLost);
});

test('nothing is left behind', async () => {
  await waitUntilHealthy();
  expect(await findDrillLeftovers()).toEqual([]);
});
