import { beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { startAppProbe, waitForHealthyApps } from '../../../source/application/probe.ts';
import { startDrillMonitor } from '../../../source/commands/drill/drill-monitor.ts';
import { waitUntilReady } from '../../../source/drills/plan/readiness.ts';
import type { StackState } from '../../../source/model/view.ts';
import type { Monitor } from '../../../source/monitor/types.ts';
import { engineLost, type Modifier, paused, refusing, silent, stopped } from '../../helpers/snapshots.ts';
import { planOf, stackStateWith } from '../stack-state.ts';

const { signal } = new AbortController();
const drill = 'patroni-leader-kill';

beforeEach(() => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
});

async function measureWait<Result>(waiting: Promise<Result>) {
  const startedAt = performance.now();
  const ended = waiting.then((result) => ({ result, seconds: Math.round((performance.now() - startedAt) / 1_000) }));
  await vi.advanceTimersByTimeAsync(60_000);
  return ended;
}

/** Publishes a stack with these problems, and a healthy one after `healthyAfterMs`. */
function watchStack(problems: readonly Modifier[], healthyAfterMs: number) {
  let state = stackStateWith(...problems);
  const listeners = new Set<() => void>();
  setTimeout(() => {
    state = stackStateWith();
    for (const listener of listeners) listener();
  }, healthyAfterMs);

  function subscribe(listener: () => void) {
    listeners.add(listener);
    return () => listeners.delete(listener);
  }
  return startDrillMonitor({ start() {}, store: { get: () => state, subscribe } } as unknown as Monitor);
}

const latePostgres: Modifier = (snapshot) => {
  const late = silent('patroni3')(snapshot).patroni ?? [];
  const patroni = snapshot.patroni?.map((member, index) => ({ ...member, postgres: late[index]?.postgres }));
  return { ...snapshot, patroni } as typeof snapshot;
};

test.each([
  ['a late member', [silent('patroni3')], 9_000, { isReady: true, seconds: 9 }],
  ['a late PostgreSQL under Patroni', [latePostgres], 9_000, { isReady: true, seconds: 9 }],
  ['a late member of the DCS', [silent('etcd1')], 9_000, { isReady: true, seconds: 9 }],
  ['a late member beside a stopped Redis', [latePostgres, stopped('redis3')], 9_000, { isReady: true, seconds: 9 }],
  ['a member that stays silent', [silent('patroni3')], 50_000, { isReady: false, seconds: 20 }],
  ['a stopped member beside a late one', [stopped('etcd1'), latePostgres], 9_000, { isReady: false, seconds: 2 }],
  ['a paused member', [paused('patroni3')], 9_000, { isReady: false, seconds: 2 }],
  ['a member that refuses connections', [refusing('patroni3')], 9_000, { isReady: false, seconds: 2 }],
  ['a stopped engine', [engineLost()], 9_000, { isReady: false, seconds: 2 }],
])('the wait before a fault, with %s', async (_, problems, healthyAfterMs, expected) => {
  const monitor = watchStack(problems, healthyAfterMs);
  const isUnblocked = (state: StackState) => planOf(drill, state).missing.length === 0;

  const { result, seconds } = await measureWait(waitUntilReady({ monitor, plan: planOf(drill), signal }, isUnblocked));

  expect({ isReady: result !== null, seconds }).toEqual(expected);
});

test.each([
  ['app.timeout', 9_000, 9],
  ['app.timeout', 50_000, 22],
  ['app.wrong-status', 9_000, 2],
])('an application that fails with %s for %i ms is awaited for %i s', async (code, healthyAfterMs, expected) => {
  const healthyAt = performance.now() + healthyAfterMs;
  const check = async () => (performance.now() < healthyAt ? { code, text: code } : null);
  const probe = startAppProbe({ command: 'check' }, check);
  onTestFinished(probe.stop);

  const { seconds } = await measureWait(waitForHealthyApps([probe], signal));

  expect(seconds).toBe(expected);
});
