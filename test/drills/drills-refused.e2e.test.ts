import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { drillCatalogue } from '../../source/drills/plan/catalogue.ts';
import type { DrillPlan } from '../../source/systems/contract/drills/types.ts';
import { runCli } from '../helpers/cli.ts';
import { drill, findDrillLeftovers } from '../helpers/drill.ts';
import { containerOf, ensureStack, eventually, projectArgs, waitUntilHealthy } from '../helpers/stack.ts';
import { changesSince } from './changes-since.ts';

beforeAll(ensureStack);

test('--dry-run plans, changes nothing and exits 0', async () => {
  const begun = Date.now();
  const { code, stdout } = await runCli(['drill', 'cascade', '--dry-run', '--json', ...projectArgs]);
  expect(code).toBe(0);
  const plan = JSON.parse(stdout) as DrillPlan;
  expect(plan.missing).toEqual([]);
  expect(plan.breaks.flatMap(({ targets }) => targets.map(({ system }) => system)).sort()).toEqual([
    'etcd',
    'patroni',
    'redis',
  ]);
  expect(plan.predictions.patroni?.maxMs).toBeGreaterThan(0);
  expect(await changesSince(begun)).toEqual([]);
  expect(await findDrillLeftovers()).toEqual([]);
});

// The first test only waits for the stack to recover, so the others run meanwhile.
describe.concurrent('while a Sentinel is down', () => {
  beforeAll(async () => {
    const sentinel = await containerOf('sentinel3');
    await sentinel.stop();
    await eventually(async () => (await changesSince(Date.now() - 500)).length === 0 || null, 10_000);
  });
  afterAll(async () => {
    await (await containerOf('sentinel3')).start();
    await waitUntilHealthy();
    expect(await findDrillLeftovers()).toEqual([]);
  });

  test('a drill on the degraded system is not run, and exits 2 with the reason', async () => {
    const begun = Date.now();
    const [headless, dry] = await Promise.all([
      drill('redis-master-kill'),
      runCli(['drill', 'redis-master-kill', '--dry-run', ...projectArgs]),
    ]);
    expect(headless).toMatchObject({ code: 2, report: { verdict: 'not-run', injectedAt: null, systems: [] } });
    expect(headless.report?.codes).toContain('precondition.unhealthy');
    expect(headless.report?.why).toMatch(/Sentinel .*degraded.*sentinel3/);
    expect(dry.code).toBe(2);
    expect(dry.stdout).toContain(headless.report?.why.replace(/\.$/, ''));
    expect(await changesSince(begun)).toEqual([]);
  });

  test.each([
    ['no terminal and no --yes', ['etcd-move-leader'], ['--yes']],
    ['--read-only', ['etcd-move-leader', '--yes', '--read-only'], ['--read-only']],
    [
      'an unknown drill name',
      ['redis-master-kil', '--yes'],
      // The stack has no PostgreSQL without Patroni, and no single Redis server.
      [
        'redis-master-kil',
        ...drillCatalogue.map(({ id }) => id).filter((id) => !/^postgres-|^redis-blackhole$/.test(id)),
      ],
    ],
    ['no drill name', ['--yes'], ['random']],
    ['a missing file', ['--file', 'nowhere.yaml', '--yes'], ['nowhere.yaml']],
  ])('with %s, the drill is not run, and exits 64 with a one-line error', async (_, args, values) => {
    const begun = Date.now();
    const { code, stdout, stderr } = await runCli(['drill', ...args, ...projectArgs]);
    expect({ code, stdout }).toEqual({ code: 64, stdout: '' });
    expect(stderr).toMatch(/^(project: .*\n)?paws-top: [^\n]*\n$/);
    for (const value of values) expect(stderr).toContain(value);
    expect(await changesSince(begun)).toEqual([]);
  });
});
