import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { runCli } from '../../helpers/cli.ts';
import { containerOf, ensureStack, okReport, projectArgs, waitUntilHealthy } from '../../helpers/stack.ts';
import { checkSpeedGoal } from '../../helpers/time-limits.ts';

beforeAll(ensureStack);

test('status exits 1 for a killed replica, 2 without an etcd quorum, and 0 once the members are back', async () => {
  const name = (await okReport()).patroni?.members.find(({ role }) => role === 'replica')?.name ?? '';
  const [replica, etcd] = await Promise.all([containerOf(name), Promise.all(['etcd1', 'etcd2'].map(containerOf))]);
  const startAll = () =>
    Promise.all([replica, ...etcd].map(async (each) => (await each.inspect()).State.Running || each.start()));
  onTestFinished(async () => void (await startAll()));

  await replica.kill();
  await replica.wait();
  const degraded = await runCli(['status', ...projectArgs]);
  expect(degraded).toMatchObject({ code: 1, stdout: expect.stringMatching(new RegExp(`${name}.* is stopped`)) });
  checkSpeedGoal('status with a killed replica', degraded.ms, 2_000);

  await Promise.all(etcd.map((member) => member.stop({ t: 1 })));
  const down = await runCli(['status', ...projectArgs]);
  expect(down).toMatchObject({ code: 2, stdout: expect.stringMatching(/no quorum/i) });

  await startAll();
  await waitUntilHealthy();
});
