import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { runCli } from '../helpers/cli.ts';
import { drill, findDrillLeftovers } from '../helpers/drill.ts';
import { containerOf, ensureStack, projectArgs, waitUntilHealthy } from '../helpers/stack.ts';
import { changesSince } from './changes-since.ts';

beforeAll(ensureStack);

describe('on a degraded stack', () => {
  beforeAll(async () => {
    await (await containerOf('sentinel3')).stop();
  });
  afterAll(async () => {
    await (await containerOf('sentinel3')).start();
    await waitUntilHealthy();
    expect(await findDrillLeftovers()).toEqual([]);
  });

  test('a drill on the degraded system is not run, and exits 2 with the reason', async () => {
    const begun = Math.floor(Date.now() / 1000) + 1;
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
});
