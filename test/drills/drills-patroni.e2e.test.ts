import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { drill, findDrillLeftovers, resultOf, runDrillWithReport, startDrill } from '../helpers/drill.ts';
import { ensureStack, project, waitUntilHealthy } from '../helpers/stack.ts';
import { checkSpeedGoal } from '../helpers/time-limits.ts';
import { runsLongScenarios, selectRows } from '../setup/long-scenarios.ts';

beforeAll(ensureStack);

const passed = { code: 0, report: { verdict: 'passed', healed: true, stack: project } };
const nothingLost = { lost: 0, unexpected: 0 };

test.each(selectRows(['patroni-leader-partition', 'patroni-leader-pause']))(
  '%s loses no data, reports writes to the old primary, and blocks a second drill',
  async (id) => {
    const first = startDrill([id, '--yes', '--json']);
    onTestFinished(() => first.end(), 60_000);
    await first.waitForOutput(/^recovering:/m);
    const second = await drill('redis-switchover');
    expect(second).toMatchObject({ code: 2, report: { verdict: 'not-run', codes: ['precondition.busy'] } });
    expect(second.report?.why).toContain(`process ${first.pid} `);

    const { report, ...rest } = await first.finished;
    if (report === null) throw new Error(`no report, exit ${rest.code}:\n${rest.stderr}`);
    expect({ ...rest, report }, report.why).toMatchObject({ code: 0, report: { verdict: 'passed', healed: true } });
    const { phases, writes } = resultOf(report, 'patroni');
    expect(writes).toMatchObject({ lost: 0, unexpected: 0 });
    const { attempted, acked, failed, indeterminate } = writes.viaOldPrimary;
    expect(attempted).toBeGreaterThan(0);
    expect(acked + failed + indeterminate).toBe(attempted);
    expect(failed + indeterminate).toBeGreaterThan(0);
    // Commits wait for the unreachable standbys, so only writes already in flight are acknowledged.
    expect(acked).toBeLessThanOrEqual(2);
    checkSpeedGoal(`writable after ${id}`, phases.writableMs, 28_000);
  },
);

if (runsLongScenarios()) {
  test('patroni-postgres-crash measures an outage and keeps the same leader', async () => {
    const run = await runDrillWithReport('patroni-postgres-crash');
    expect(run, run.report.why).toMatchObject(passed);
    const { phases, outageMs, writes, leaderBefore, leaderAfter } = resultOf(run.report, 'patroni');
    expect(leaderAfter).toBe(leaderBefore);
    expect(phases.writableMs).toBeGreaterThan(0);
    expect(outageMs).toBeGreaterThan(250);
    expect(writes).toMatchObject(nothingLost);
  });
}

test('nothing is left behind', async () => {
  await waitUntilHealthy();
  expect(await findDrillLeftovers()).toEqual([]);
});
