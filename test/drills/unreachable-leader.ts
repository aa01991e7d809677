import { expect, onTestFinished } from 'vitest';
import { drill, resultOf, startDrill } from '../helpers/drill.ts';
import { expectWithinMs } from '../helpers/time-limits.ts';

/** Runs a drill that leaves the old leader alive but unreachable, and checks that a second drill is refused meanwhile. */
export async function expectLeaderReplaced(id: 'patroni-leader-pause' | 'patroni-leader-partition'): Promise<void> {
  const first = startDrill([id, '--yes', '--json']);
  onTestFinished(() => first.end(), 60_000);
  await first.waitForOutput(/^recovering:/m);
  const second = await drill('redis-switchover');
  expect(second).toMatchObject({ code: 2, report: { verdict: 'not-run', codes: ['precondition.busy'] } });
  expect(second.report?.why).toContain(`process ${first.pid} `);

  const { report, ...rest } = await first.finished;
  if (report === null) throw new Error(`no report, exit ${rest.code}:\n${rest.stderr}`);
  expect({ ...rest, report }).toMatchObject({ code: 0, report: { verdict: 'passed', healed: true } });
  const { phases, writes } = resultOf(report, 'patroni');
  expect(writes).toMatchObject({ lost: 0, unexpected: 0 });
  const { attempted, acked, failed, indeterminate } = writes.viaOldPrimary;
  expect(attempted).toBeGreaterThan(0);
  expect(acked + failed + indeterminate).toBe(attempted);
  expect(failed + indeterminate).toBeGreaterThan(0);
  // Commits wait for the unreachable standbys, so only writes already in flight are acknowledged.
  expect(acked).toBeLessThanOrEqual(2);
  expectWithinMs(phases.writableMs, 28_000);
}
