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
    ['without a terminal and without --yes', ['redis-switchover'], /^paws-top: without a terminal .* needs --yes\n$/],
    ['with --read-only', ['redis-switchover', '--yes', '--read-only'], /^paws-top: [^\n]*--read-only[^\n]*\n$/],
    ['a name that no drill has', ['redis-master-kil', '--yes'], /^[^\n]*redis-master-kil[^\n]*\n$/],
    ['no name', ['--yes'], /^[^\n]*which drill[^\n]*\n$/],
    ['a file that is not there', ['--file', 'nowhere.yaml', '--yes'], /^[^\n]*nowhere\.yaml[^\n]*\n$/],
  ])('%s: the drill is not run, and exits 64 with a one-line error', async (_, args, expectedError) => {
    const { code, stdout, stderr } = await runCli(['drill', ...args, ...projectArgs]);
    expect({ code, stdout }).toEqual({ code: 64, stdout: '' });
    expect(stderr).toMatch(expectedError);
    expect(await changesSince(begun)).toEqual([]);
  });

  test('the error for an unknown name lists all drills', async () => {
    const { stderr } = await runCli(['drill', 'redis-master-kil', '--yes', ...projectArgs]);
    for (const { id } of drillCatalogue) expect(stderr).toContain(id);
  });
});
