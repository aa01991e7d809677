import { beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { StackError } from '../../../source/base/errors.ts';
import { runDrills } from '../../../source/commands/drill/drill.ts';
import { defaultFlags } from '../../../source/commands/flags.ts';
import type { Drilling } from '../../../source/drills/drilling.ts';
import { noFacts } from '../../../source/drills/facts.ts';
import { planDrill } from '../../../source/drills/plan.ts';
import { report } from '../../../source/stack/assess.ts';
import type { Seen, Watch } from '../../../source/systems/kit/drills/types.ts';
import { redisFailover } from '../../helpers/drill-reports.ts';
import { healthySnapshot } from '../../helpers/snapshots.ts';

const snapshot = healthySnapshot();
const seen: Seen = { snapshot, report: report(snapshot) };
const watch: Watch = {
  latest: () => seen,
  until: (fulfilled, ms) =>
    new Promise((resolve) => (fulfilled(seen) ? resolve(seen) : setTimeout(() => resolve(null), ms))),
  refresh: async () => {},
  stop: async () => {},
};

/** Runs three drills; the engine times out on the readiness checks for which `misses` returns true. */
function drills(misses: (look: number) => boolean) {
  let looks = 0;
  const drilling: Drilling = {
    plan: (drill, now) => ({ ...planDrill(drill, now, noFacts), missing: [] }),
    facts: () => noFacts,
    async refresh() {
      looks += 1;
      if (misses(looks)) throw new StackError('timeout', 'the engine has not answered within 5 s');
    },
    run: async () => redisFailover,
  };
  return runDrills({
    flags: { ...defaultFlags, yes: true, repeat: 3 },
    words: ['redis-switchover'],
    drilling,
    watch,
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
  const done = drills((look) => look === 1 || look === 3);
  await vi.advanceTimersByTimeAsync(10_000);
  expect(await done).toMatchObject({ runs: [{}, {}, {}], broken: [] });
});

test('an engine that stops responding ends the run, and the earlier results are still reported', async () => {
  const done = drills((look) => look > 1);
  await vi.advanceTimersByTimeAsync(130_000);
  expect(await done).toMatchObject({ runs: [{}], broken: ['the engine has not answered within 5 s'] });
});
