import { beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { drillCatalogue } from '../../source/drills/catalogue.ts';
import type { DrillPlan } from '../../source/systems/kit/drills/types.ts';
import { runCli } from '../helpers/cli.ts';
import { findDrillLeftovers } from '../helpers/drill.ts';
import { ensureStack, projectArgs } from '../helpers/stack.ts';
import { changesSince } from './changes-since.ts';

beforeAll(ensureStack);

describe('on a healthy stack', () => {
  let begun: number;
  beforeEach(() => {
    begun = Math.floor(Date.now() / 1000) + 1;
  });

  test('--dry-run plans, changes nothing and exits 0', async () => {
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

  test.each([
    ['no terminal and no --yes', ['redis-switchover'], '--yes'],
    ['--read-only', ['redis-switchover', '--yes', '--read-only'], '--read-only'],
    ['an unknown drill name', ['redis-master-kil', '--yes'], 'redis-master-kil'],
    ['no drill name', ['--yes'], 'random'],
    ['a missing file', ['--file', 'nowhere.yaml', '--yes'], 'nowhere.yaml'],
  ])('with %s, the drill is not run, and exits 64 with a one-line error', async (_, args, value) => {
    const { code, stdout, stderr } = await runCli(['drill', ...args, ...projectArgs]);
    expect({ code, stdout }).toEqual({ code: 64, stdout: '' });
    expect(stderr).toMatch(/^paws-top: [^\n]*\n$/);
    expect(stderr).toContain(value);
    expect(await changesSince(begun)).toEqual([]);
  });

  test('the error for an unknown name lists all drills', async () => {
    const { stderr } = await runCli(['drill', 'redis-master-kil', '--yes', ...projectArgs]);
    for (const { id } of drillCatalogue) expect(stderr).toContain(id);
  });
});
