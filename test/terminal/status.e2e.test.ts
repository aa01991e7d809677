import { beforeAll, expect, test } from 'vitest';
import { runCli } from '../helpers/cli.ts';
import {
  containerOf,
  ensureStack,
  eventually,
  injectFaultForTest,
  okReport,
  projectArgs,
  status,
  waitUntilHealthy,
} from '../helpers/stack.ts';
import { expectWithinMs } from '../helpers/time-limits.ts';

beforeAll(ensureStack);

test('reports the healthy full stack as JSON', async () => {
  await waitUntilHealthy();
  const report = await okReport();
  expect(report).toMatchObject({ schema: 1, stack: 'paws', profile: 'full' });
  expect(report.containers.filter(({ state }) => state === 'running')).toHaveLength(13);

  const { etcd, patroni, redis, sentinel } = report;
  expect(etcd?.quorum).toEqual({ size: 3, needed: 2, healthy: 3, canLose: 1 });
  expect(etcd?.members.filter(({ leader }) => leader)).toHaveLength(1);
  expect(new Set(etcd?.members.map(({ term }) => term))).toEqual(new Set([etcd?.term]));

  expect(patroni?.writable).toBe(true);
  expect(patroni?.members.map(({ role }) => role).sort()).toEqual(['leader', 'replica', 'sync_standby']);

  expect(redis?.members.map(({ role }) => role).sort()).toEqual(['master', 'slave', 'slave']);

  expect(sentinel?.quorum).toMatchObject({ size: 3, healthy: 3 });
  expect(new Set(sentinel?.members.map(({ masterSeen }) => masterSeen))).toEqual(new Set([redis?.master]));

  const readings = [etcd, patroni, redis, sentinel].flatMap((system) => system?.members.map((row) => row.reading));
  expect(readings).toEqual(Array(12).fill('ok'));
});

test('the output of status contains no passwords', async () => {
  const { Config } = await (await containerOf('patroni1')).inspect();
  const secrets = Config.Env.flatMap((entry) => (/PASSWORD=(.+)/.exec(entry)?.[1] ? [entry.split('=')[1] ?? ''] : []));
  expect(secrets.length).toBeGreaterThan(3);
  const printed = await Promise.all([runCli(['status', '--json', ...projectArgs]), runCli(['status', ...projectArgs])]);
  for (const { stdout, stderr } of printed) {
    for (const secret of secrets) expect(`${stdout}${stderr}`).not.toContain(secret);
  }
});

test('status names a killed replica and exits 1 within 2 s, then exits 0 once it is started again', async () => {
  const replica = (await status()).report.patroni?.members.find(({ role }) => role === 'replica')?.name ?? '';
  const undo = await injectFaultForTest('kill', replica);
  const killed = performance.now();
  const { code, stdout } = await eventually(async () => {
    const result = await runCli(['status', ...projectArgs]);
    return result.code === 1 ? result : null;
  }, 2_000);
  expectWithinMs(performance.now() - killed, 2_000);
  expect(code).toBe(1);
  expect(stdout).toContain(replica);
  await undo();
  await waitUntilHealthy();
});

test('status reports no quorum and exits 2 with two etcd members stopped, then exits 0 once they are started', async () => {
  const undoOne = await injectFaultForTest('stop', 'etcd1');
  const undoOther = await injectFaultForTest('stop', 'etcd2');
  const { stdout } = await eventually(async () => {
    const result = await runCli(['status', ...projectArgs]);
    return result.code === 2 ? result : null;
  }, 10_000);
  expect(stdout).toMatch(/no quorum/i);
  await Promise.all([undoOne(), undoOther()]);
  await waitUntilHealthy();
});
