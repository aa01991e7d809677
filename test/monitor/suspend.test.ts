import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { StackError } from '../../source/base/errors.ts';
import type { StackView } from '../../source/model/view.ts';
import type { Monitor } from '../../source/monitor/types.ts';
import { details, fakeEngine } from '../helpers/fake-engine.ts';
import { answer, names, watch } from './redis-monitor.ts';

let monitor: Monitor;
beforeEach(() => void vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'Date', 'performance'] }));
afterEach(async () => {
  await monitor.stop();
  vi.useRealTimers();
});

const suspendedMs = 600_000;

/** Suspends a healthy monitor during a poll, and returns what it publishes in the 3 s after it has continued. */
async function suspendAndContinue(hungMember: string | null = null) {
  let isContinued = false;
  async function query(name: string): Promise<unknown> {
    const isHung = isContinued && name === hungMember;
    await new Promise((resolve) => setTimeout(resolve, isHung ? 900 : 50));
    if (isHung) throw new StackError('timeout', 'no answer');
    return answer(name);
  }
  monitor = watch(fakeEngine(names.map((name) => details(name))), query, { intervalMs: 1_000 });
  monitor.start();
  await vi.advanceTimersByTimeAsync(3_020);

  const resume = monitor.suspend();
  expect(monitor.store.get()).toBeNull();
  const views: (StackView | null)[] = [];
  monitor.store.subscribe(() => views.push(monitor.store.get()));
  // No timer runs in a stopped process.
  vi.setSystemTime(Date.now() + suspendedMs);
  const continuedAt = Date.now();
  isContinued = true;
  resume();
  await vi.advanceTimersByTimeAsync(3_000);
  return { views, continuedAt };
}

test('after a suspension, every reading is new, and a healthy stack has no incident', async () => {
  const { views, continuedAt } = await suspendAndContinue();
  const readings = views.flatMap((view) => view?.snapshot.redis ?? []).map(({ reading }) => reading);
  expect(new Set(views.map((view) => view?.report.verdict.level))).toEqual(new Set(['ok']));
  expect(readings.filter(({ at, tookMs }) => (at ?? 0) < continuedAt || tookMs !== 50)).toEqual([]);
  expect(views.at(-1)?.snapshot.at).toBeGreaterThan(continuedAt + 2_000);
  expect(views.at(-1)?.events.map(({ code }) => code)).toEqual(['monitor.started', 'monitor.suspended']);
  expect(views.at(-1)?.incidents).toEqual([]);
});

test('a member that hangs after a suspension is not said to have hung during it', async () => {
  const { views, continuedAt } = await suspendAndContinue('redis2');
  const [first] = views;
  expect(first?.snapshot.redis?.[1]?.reading).toMatchObject({ status: 'failed', value: null, at: null });
  expect(views.at(-1)?.incidents.map(({ from }) => from >= continuedAt)).toEqual([true]);
});

test('after a suspension, the clients count as unchecked until a new inspection has ended', async () => {
  let at = Date.now();
  const load = async () => (options: { onEvidence(): void }) => ({
    follow() {},
    async inspect() {
      await new Promise((resolve) => setTimeout(resolve, 500));
      at = Date.now();
      options.onEvidence();
    },
    read: () => ({ evidence: { at, entryPoints: [], limits: [], recurringLogLines: [], unchecked: [], reasons: [] } }),
    followLogs: () => new Map(),
    stop() {},
  });
  const engine = fakeEngine(names.map((name) => details(name)));
  monitor = watch(engine, answer, { intervalMs: 1_000, inspector: { isContinuous: true, load } });
  monitor.start();
  await vi.advanceTimersByTimeAsync(3_000);
  expect(monitor.store.get()?.awaitsInspection).toBe(false);

  const resume = monitor.suspend();
  vi.setSystemTime(Date.now() + suspendedMs);
  resume();
  await vi.advanceTimersByTimeAsync(900);
  expect(monitor.store.get()?.awaitsInspection).toBe(true);
  await vi.advanceTimersByTimeAsync(1_000);
  expect(monitor.store.get()?.awaitsInspection).toBe(false);
});

test('a monitor that is stopped during a suspension does not connect again', async () => {
  const engine = fakeEngine(names.map((name) => details(name)));
  monitor = watch(engine, answer);
  monitor.start();
  await vi.advanceTimersByTimeAsync(1_000);

  const resume = monitor.suspend();
  await monitor.stop();
  resume();
  await vi.advanceTimersByTimeAsync(1_000);
  expect(engine.calls.connect).toBe(1);
});
