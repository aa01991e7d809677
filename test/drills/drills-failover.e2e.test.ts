// @module-tag smoke
// @module-tag slow

import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { redisSetting, rolesOf, runChange } from '../evidence/changes.ts';
import { findDrillLeftovers, resultOf, runDrillWithReport } from '../helpers/drill.ts';
import { ensureStack, okReport, project, waitUntilHealthy } from '../helpers/stack.ts';
import { checkSpeedGoal } from '../helpers/time-limits.ts';
import { expectSameDowntime, startIndependentClient } from './independent-client.ts';

beforeAll(ensureStack);

const passed = { code: 0, report: { verdict: 'passed', healed: true, stack: project } };
const nothingLost = { lost: 0, unexpected: 0 };

test('a killed Patroni leader is replaced without data loss, and an independent client sees the same downtime', async () => {
  const client = await startIndependentClient();
  onTestFinished(() => client.remove());
  const run = await runDrillWithReport('patroni-leader-kill');
  const after = await okReport();
  const acks = await client.stop();

  expect(run, run.report.why).toMatchObject(passed);
  const { phases, writes, leaderBefore, leaderAfter, outageMs } = resultOf(run.report, 'patroni');
  expect(writes).toMatchObject({ ...nothingLost, durability: expect.stringMatching(/^synchronous/) });
  expect(run.report.target).toBe(leaderBefore);
  expect(leaderAfter).not.toBe(leaderBefore);
  const { detectedMs, electedMs, writableMs, redundantMs } = phases;
  const order = [0, detectedMs, electedMs, writableMs, redundantMs];
  expect(order).toEqual(order.map(Number).sort((a, b) => a - b));
  checkSpeedGoal('writable after patroni-leader-kill', writableMs, 25_000);

  expect(after.patroni).toMatchObject({ leader: leaderAfter, writable: true });
  expect(after.patroni?.members.map(({ name, state }) => [name, state]).sort()).toEqual(
    ['patroni1', 'patroni2', 'patroni3'].map((name) => [name, name === leaderAfter ? 'running' : 'streaming']),
  );

  expect(after.evidence?.failovers).toContainEqual(
    expect.objectContaining({ member: leaderAfter, result: 'verified', drill: 'patroni-leader-kill' }),
  );

  expect(outageMs).toBeGreaterThan(10_000);
  const injectedAt = Date.parse(run.report.injectedAt ?? '');
  expectSameDowntime(
    outageMs,
    acks.filter((at) => at >= injectedAt - 2_000),
    250,
  );
});

test('a Redis switchover has no data loss and no split brain, and reports a setting that only the old master had', async () => {
  const roles = rolesOf(await okReport());
  const change = redisSetting('master', 'timeout', '3600', '0');
  onTestFinished(() => runChange(change, 'undo', roles));
  await runChange(change, 'apply', roles);
  const run = await runDrillWithReport('redis-switchover');
  expect(run, run.report.why).toMatchObject(passed);
  const { outageMs, writes, twoPrimariesMs, leaderBefore, leaderAfter } = resultOf(run.report, 'redis');
  checkSpeedGoal('downtime of redis-switchover', outageMs, 2_000);
  expect(writes).toMatchObject({ lost: 0, unexpected: 0 });
  expect(twoPrimariesMs).toBe(0);
  expect(run.report.stateLost).toEqual([{ system: 'redis', what: expect.stringMatching(/timeout.*3600/) }]);
  expect(leaderAfter).not.toBe(leaderBefore);
});

test('after the etcd leader is killed, etcd is writable again and Patroni keeps its leader', async () => {
  const run = await runDrillWithReport('etcd-leader-kill');
  expect(run, run.report.why).toMatchObject(passed);
  const [etcd, patroni] = [resultOf(run.report, 'etcd'), resultOf(run.report, 'patroni')];
  checkSpeedGoal('writable after etcd-leader-kill', etcd.phases.writableMs, 4_000);
  expect(etcd.writes).toMatchObject(nothingLost);
  expect(etcd.leaderAfter).not.toBe(etcd.leaderBefore);
  expect(patroni.leaderAfter).toBe(patroni.leaderBefore);
  expect(patroni.writes).toMatchObject(nothingLost);
});

test('nothing is left behind', async () => {
  await waitUntilHealthy();
  expect(await findDrillLeftovers()).toEqual([]);
});
