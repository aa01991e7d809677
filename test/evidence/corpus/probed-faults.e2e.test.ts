// @module-tag last
import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { problemsOf } from '../../../source/model/finding.ts';
import { ensureProfile, okReport, status, waitUntilHealthy } from '../../helpers/stack.ts';
import { type Change, rolesOf, runChange } from '../changes.ts';
import { probedFaults } from './probed-faults.ts';

beforeAll(() => ensureProfile('proxy'));

test.for(probedFaults)('status finds the obstacle if $title', async ({ changes, cause }) => {
  const roles = rolesOf(await okReport());
  const applied: Change[] = [];
  onTestFinished(async () => {
    for (const change of applied.toReversed()) await runChange(change, 'undo', roles);
    await waitUntilHealthy();
  }, 120_000);
  for (const change of changes) {
    await runChange(change, 'apply', roles);
    applied.push(change);
  }

  async function readObstacles(): Promise<string> {
    const { report } = await status();
    const obstacles = problemsOf(report.verdict).filter(({ code }) => code.endsWith('.failover-obstacle'));
    return obstacles.map(({ text }) => text).join('\n');
  }
  await expect.poll(readObstacles, { timeout: 45_000, interval: 2_000 }).toMatch(cause);
});
