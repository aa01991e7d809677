import { beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { StackError } from '../../../source/base/errors.ts';
import { runDrills } from '../../../source/commands/drill/drill.ts';
import { emptyDrillFacts } from '../../../source/drills/plan/facts.ts';
import { planDrill } from '../../../source/drills/plan/plan.ts';
import type { DrillRunner } from '../../../source/drills/runner.ts';
import type { StackState } from '../../../source/model/view.ts';
import { assessSnapshot } from '../../../source/stack/assess.ts';
import type { DrillMonitor } from '../../../source/systems/contract/drills/types.ts';
import { redisFailover } from '../../helpers/drill-reports.ts';
import { defaultFlagsOf } from '../../helpers/flags.ts';
import { healthySnapshot } from '../../helpers/snapshots.ts';

const snapshot = healthySnapshot();
const state: StackState = { snapshot, report: assessSnapshot(snapshot) };
const monitor: DrillMonitor = {
  latest: () => state,
  until: (isMet, ms) => new Promise((resolve) => (isMet(state) ? resolve(state) : setTimeout(() => resolve(null), ms))),
  refresh: async () => {},
  stop: async () => {},
};

/** Runs three drills; the engine times out on the readiness checks for which `misses` returns true. */
function drills(misses: (attempt: number) => boolean, missingCodes: readonly string[] = []) {
  let attempts = 0;
  const runner: DrillRunner = {
    plan: (drill, now) => ({ ...planDrill(drill, now, emptyDrillFacts), missing: missingCodes, missingCodes }),
    facts: () => emptyDrillFacts,
    async refresh() {
      attempts += 1;
      if (misses(attempts)) throw new StackError('timeout', 'the engine did not answer');
    },
    run: async () => redisFailover,
  };
  return runDrills({
    flags: { ...defaultFlagsOf('drill'), yes: true, repeat: 3 },
    args: ['redis-switchover'],
    runner,
    monitor,
    stdout: { write: async () => {} },
    stderr: { write: () => {} },
    confirm: null,
    signal: new AbortController().signal,
  });
}

beforeEach(() => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
});

test('an engine timeout between two drills is retried', async () => {
  const done = drills((attempt) => attempt === 1 || attempt === 3);
  await vi.advanceTimersByTimeAsync(10_000);
  expect(await done).toMatchObject({ runs: [{}, {}, {}], stepFailures: [] });
});

test('an engine that stops responding ends the run, and the earlier results are still reported', async () => {
  const done = drills((attempt) => attempt > 1);
  await vi.advanceTimersByTimeAsync(130_000);
  expect(await done).toMatchObject({
    runs: [{}],
    stepFailures: [{ code: 'timeout', text: 'the engine did not answer' }],
  });
});

test.each([
  [['precondition.ambiguous-cluster'], false],
  [['precondition.volatile-data'], false],
  [['precondition.engine-required', 'precondition.unsupported'], false],
  [['precondition.engine-required', 'precondition.unhealthy'], true],
])('a drill that is blocked by %j waits for the stack to be ready: %s', async (codes, isWaiting) => {
  const onDone = vi.fn();
  void drills(() => false, codes).then(onDone);
  await vi.advanceTimersByTimeAsync(100);
  expect(onDone).toHaveBeenCalledTimes(isWaiting ? 0 : 1);
});
