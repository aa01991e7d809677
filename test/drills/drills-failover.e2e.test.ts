// @module-tag slow

import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { redisSetting, rolesOf, runChange } from '../evidence/changes.ts';
import { runCli } from '../helpers/cli.ts';
import {
  findDrillLeftovers,
  journalFiles,
  markedProcesses,
  resultOf,
  runDrillWithReport,
  usePrivateStateDir,
} from '../helpers/drill.ts';
import { ensureStack, eventually, okReport, project, projectArgs, waitUntilHealthy } from '../helpers/stack.ts';
import { checkSpeedGoal } from '../helpers/time-limits.ts';
import { findPausedContainer, startTestDrill } from '../journal/interrupted-drill.ts';

beforeAll(ensureStack);

const passed = { code: 0, report: { verdict: 'passed', healed: true, stack: project } };
const nothingLost = { lost: 0, unexpected: 0 };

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

test('if a drill is killed with SIGKILL during recovery, the watchdog undoes everything before the deadline', async () => {
  await expect.poll(markedProcesses, { timeout: 15_000 }).toEqual([]); // the previous drill's watchdog
  usePrivateStateDir();
  const running = startTestDrill('patroni-leader-pause');
  await running.waitForOutput(/^recovering:/m);
  const { deadlineAt, isPaused, name } = await findPausedContainer();
  expect(await isPaused()).toBe(true);
  expect(markedProcesses()).toHaveLength(2); // the drill and its watchdog

  running.signal('SIGKILL');
  const killed = performance.now();
  expect(await running.finished).toMatchObject({ code: 137, report: null });
  const left = deadlineAt - Date.now();
  expect(left).toBeGreaterThan(30_000);
  // Ask Docker directly, because paws-top commands would heal at startup.
  await eventually(async () => ((await isPaused()) ? null : true), left);
  process.stdout.write(`undone ${Math.round(performance.now() - killed)} ms after the kill, ${left} ms were left\n`);
  await eventually(() => (journalFiles().length === 0 && markedProcesses().length === 0 ? true : null), 30_000);
  expect(await findDrillLeftovers()).toEqual([]);

  const { code, stdout, stderr } = await runCli(['heal', ...projectArgs]);
  expect({ code, stdout }).toEqual({ code: 0, stdout: 'nothing to heal\n' });
  expect(stderr).toMatch(new RegExp(`^healed in "${project}" at .* by the watchdog: .*${name}.*$`, 'm'));
});

test('nothing is left behind', async () => {
  await waitUntilHealthy();
  expect(await findDrillLeftovers()).toEqual([]);
});
