import { expect, onTestFinished, test, vi } from 'vitest';
import { haveTargetsReturned, waitForRecentWrites } from '../../../source/drills/observe/recovery.ts';
import type { Ledger } from '../../../source/model/drills/ledger.ts';
import { assessSnapshot } from '../../../source/stack/assess.ts';
import type { DrillPlan } from '../../../source/systems/contract/drills/types.ts';
import { healthySnapshot } from '../../helpers/snapshots.ts';

const before = assessSnapshot(healthySnapshot());
const [target, ...others] = before.containers as [(typeof before.containers)[number]];

test.each([
  ['runs again', [target], true],
  ['has exited', [{ ...target, state: 'exited' as const }], false],
  ['is gone', [], false],
  ['was replaced under another name', [{ ...target, name: 'new' }], true],
  ['has a replacement that does not run yet', [{ ...target, name: 'new', state: 'created' as const }], false],
])('a target that %s', (_, rows, hasReturned) => {
  const now = { ...before, containers: [...rows, ...others] };
  expect(haveTargetsReturned(new Set([target.name]), before, now)).toBe(hasReturned);
});

test.each([
  ['until its writes resume', 20_000, 20_000, 31_000],
  ['only until its target has passed', Number.POSITIVE_INFINITY, 60_000, 90_000],
])('after healing, a drill waits for a proxy %s', async (_, resumesAt, minMs, maxMs) => {
  let now = 1_000;
  const clock = vi.spyOn(performance, 'now').mockImplementation(() => now);
  onTestFinished(() => clock.mockRestore());
  function attempts() {
    now += 10_000;
    const times = Array.from({ length: 30 }, (_, index) => now - 50 * index);
    return now > resumesAt ? times.map((at) => ({ outcome: 'acked', sentAt: at, endedAt: at })) : [];
  }
  const ledgers = [{ system: 'pgbouncer', attempts }] as unknown as Ledger[];
  const drill = { expects: { pgbouncer: { targetMs: 60_000 } } };
  const plan = { drill } as unknown as DrillPlan;

  await waitForRecentWrites({ plan, ledgers, injectedAt: 0, signal: new AbortController().signal }, now);
  expect(now).toBeGreaterThan(minMs);
  expect(now).toBeLessThanOrEqual(maxMs);
});
