import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { StackError } from '../../source/base/errors.ts';
import type { Monitor } from '../../source/monitor/types.ts';
import type { RedisProbeResult, RedisRow } from '../../source/systems/redis/types.ts';
import { systems } from '../../source/systems/systems.ts';
import { details, fakeEngine } from '../helpers/fake-engine.ts';
import { healthySnapshot } from '../helpers/snapshots.ts';
import { answer, names, sentinelNames, watch } from './redis-monitor.ts';

let monitor: Monitor;
beforeEach(() => void vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'Date', 'performance'] }));
afterEach(async () => {
  await monitor?.stop();
  vi.useRealTimers();
});

/** Starts an unattended monitor, and runs it until it has just made an idle poll. */
async function startIdle() {
  const world = { isUnattended: true, isHung: false, polls: 0, engine: fakeEngine(names.map((name) => details(name))) };
  const query = (name: string) => {
    if (name !== 'redis1') return answer(name);
    world.polls += 1;
    if (!world.isHung) return answer(name);
    return new Promise((_, reject) => setTimeout(() => reject(new StackError('timeout', 'no answer')), 900));
  };
  monitor = watch(world.engine, query, { intervalMs: 1_000 });
  monitor.slowDownWhen({ isAllowed: () => true, isUnattended: () => world.isUnattended });
  monitor.start();
  await vi.advanceTimersByTimeAsync(30_500);
  const pollsIn = async (ms: number) => {
    const before = world.polls;
    await vi.advanceTimersByTimeAsync(ms);
    return world.polls - before;
  };
  while ((await pollsIn(1_000)) === 0);
  const seen: (string | undefined)[] = [];
  monitor.store.subscribe(() => seen.push(monitor.store.get()?.report.redis?.members[0]?.reading));
  return { world, pollsIn, seen };
}

test('an unattended, healthy stack is polled every 5 s, without stale readings or gaps in its graphs', async () => {
  const { pollsIn, seen } = await startIdle();
  expect(await pollsIn(20_000)).toBe(4);
  expect(seen).toEqual(['ok', 'ok', 'ok', 'ok']);
  const view = monitor.store.get();
  expect(view).toMatchObject({ isIdle: true, snapshot: { intervalMs: 5_000 } });
  expect(view?.history.graph('ops:redis2', '10m').points.slice(-20)).not.toContain(null);
});

test('attention restores the normal interval at the next poll, and no reading becomes stale', async () => {
  const { world, pollsIn, seen } = await startIdle();
  expect(await pollsIn(3_000)).toBe(0);
  world.isUnattended = false;
  expect(await pollsIn(5_000)).toBe(5);
  expect(new Set(seen)).toEqual(new Set(['ok']));
  expect(monitor.store.get()).toMatchObject({ isIdle: false, snapshot: { intervalMs: 1_000 } });
});

test('an event restores the normal interval for 15 s', async () => {
  const { pollsIn, seen } = await startIdle();
  await pollsIn(3_000);
  monitor.addEvent({ at: Date.now(), source: 'paws-top', subject: null, level: 'info', code: 'action.step', text: '' });
  expect(await pollsIn(15_000)).toBe(15);
  expect(new Set(seen)).toEqual(new Set(['ok']));
  await pollsIn(1_000);
  expect(await pollsIn(10_000)).toBe(2);
});

test('a container that exits is shown before the next poll, and only that member is blamed', async () => {
  const { world, pollsIn, seen } = await startIdle();
  await pollsIn(3_000);
  world.engine.put(details('redis3', 'exited'));
  world.engine.emit({ containerId: 'redis3', type: 'exited' });
  await pollsIn(100);
  expect(monitor.store.get()?.report.redis?.members.map(({ reading }) => reading)).toEqual(['ok', 'ok', 'absent']);
  expect(monitor.store.get()?.isIdle).toBe(false);
  expect(await pollsIn(5_000)).toBeGreaterThanOrEqual(5);
  expect(new Set(seen)).toEqual(new Set(['ok']));
});

test('a member that hangs gets the usual time to answer, counted from the poll', async () => {
  const { world, pollsIn, seen } = await startIdle();
  world.isHung = true;
  expect(await pollsIn(5_500)).toBeGreaterThanOrEqual(1);
  expect(seen.at(-1)).toBe('stale');
  await pollsIn(1_000);
  expect(seen.at(-1)).toBe('failed');
});

/** Starts a monitor that is in use, and runs it until it has just polled the Sentinels. */
async function startInUse() {
  const world = { isAllowed: true, broken: new Map<string, () => Promise<unknown>>() };
  const polls = new Map<string, number>();
  const query = (name: string) => {
    polls.set(name, (polls.get(name) ?? 0) + 1);
    return world.broken.get(name)?.() ?? answer(name);
  };
  monitor = watch(fakeEngine([...names, ...sentinelNames].map((name) => details(name))), query, { intervalMs: 1_000 });
  monitor.slowDownWhen({ isAllowed: () => world.isAllowed, isUnattended: () => false });
  monitor.start();
  await vi.advanceTimersByTimeAsync(30_500);
  const pollsIn = async (ms: number) => {
    polls.clear();
    await vi.advanceTimersByTimeAsync(ms);
    return { redis: polls.get('redis1') ?? 0, sentinel: polls.get('sentinel1') ?? 0 };
  };
  while ((await pollsIn(1_000)).sentinel === 0);
  return { world, polls, pollsIn };
}

test('in use, slow probes run every 5 s without becoming stale, unless slowing down is not allowed', async () => {
  const { world, pollsIn } = await startInUse();
  const seen = new Set<string | undefined>();
  monitor.store.subscribe(() => seen.add(monitor.store.get()?.report.sentinel?.members[0]?.reading));
  expect(await pollsIn(23_000)).toEqual({ redis: 23, sentinel: 4 });
  expect(monitor.store.get()).toMatchObject({ isIdle: false, snapshot: { intervalMs: 1_000 } });
  world.isAllowed = false;
  expect(await pollsIn(5_000)).toEqual({ redis: 5, sentinel: 5 });
  expect(seen).toEqual(new Set(['ok']));
});

test('a problem that a partial poll finds is published only with new responses from the slow probes', async () => {
  const { world, pollsIn } = await startInUse();
  await pollsIn(2_000);
  const ages: (number | null | undefined)[] = [];
  monitor.store.subscribe(() => ages.push(monitor.store.get()?.report.sentinel?.members[0]?.ageMs));
  world.broken.set('redis1', () => Promise.reject(new StackError('refused', 'connection refused')));
  await pollsIn(600);
  expect(monitor.store.get()?.report.verdict.level).not.toBe('ok');
  expect(ages[0]).toBe(0);
});

test('in use, a member that is polled every second becomes stale and failed as early as ever', async () => {
  const { world, pollsIn } = await startInUse();
  await pollsIn(2_000);
  world.broken.set('redis1', () => new Promise(() => {}));
  await pollsIn(1_100);
  expect(monitor.store.get()?.report.redis?.members[0]?.reading).toBe('stale');
  await pollsIn(1_000);
  expect(monitor.store.get()?.report.redis?.members[0]?.reading).toBe('failed');
});

test('in use, replicas are polled every 5 s, while their lag comes from the master every second', async () => {
  const { world, polls, pollsIn } = await startInUse();
  const replicaRow = () => monitor.store.get()?.report.redis?.members[1];
  const seen = new Set<string | undefined>();
  monitor.store.subscribe(() => seen.add(replicaRow()?.reading));
  await pollsIn(20_000);
  expect(names.map((name) => polls.get(name))).toEqual([20, 4, 4]);
  expect(seen).toEqual(new Set(['ok']));

  const master = (await answer('redis1')) as RedisProbeResult;
  const lagBefore = replicaRow()?.lagBytes ?? Number.NaN;
  world.broken.set('redis1', async () => ({ ...master, offset: master.offset + 700 }));
  await pollsIn(1_000);
  expect([polls.get('redis2'), replicaRow()?.lagBytes]).toEqual([undefined, lagBefore + 700]);
});

test('in use, a replica that its master does not list is polled every second', async () => {
  const { world, polls, pollsIn } = await startInUse();
  const master = (await answer('redis1')) as RedisProbeResult;
  const [first, ...others] = master.replicas;
  world.broken.set('redis1', async () => ({ ...master, replicas: [{ ...first, address: 'nat:6379' }, ...others] }));
  await pollsIn(1_000);
  await pollsIn(10_000);
  expect(names.map((name) => polls.get(name))).toEqual([10, 10, 2]);
});

test.each([0, 400])(
  "a replica's old offset is no lag when its master, answering in %i ms, stops listing it",
  async (ms) => {
    const { world, pollsIn } = await startInUse();
    await pollsIn(2_000);
    const master = (await answer('redis1')) as RedisProbeResult;
    const replica = (await answer('redis2')) as RedisProbeResult;
    const offset = master.offset + 5e6;
    const replicas = master.replicas.slice(1).map((link) => ({ ...link, offset }));
    world.broken.set(
      'redis1',
      () => new Promise((resolve) => setTimeout(resolve, ms, { ...master, offset, replicas })),
    );
    world.broken.set('redis2', async () => ({ ...replica, offset }));
    const rows: (RedisRow | undefined)[] = [];
    monitor.store.subscribe(() => rows.push(monitor.store.get()?.report.redis?.members[1]));

    await pollsIn(3_500);
    expect(new Set(rows.map((row) => row?.reading))).toEqual(new Set(['ok']));
    expect(Math.max(...rows.map((row) => row?.lagBytes ?? 0))).toBeLessThan(1e6);
  },
);

test('in use, a replica that hangs fails within 7 s', async () => {
  const { world, pollsIn } = await startInUse();
  world.broken.set('redis2', () => new Promise(() => {}));
  await pollsIn(6_500);
  expect(monitor.store.get()?.report.redis?.members[1]?.reading).toBe('failed');
});

test("Patroni's standbys count as reported only while they stream from a primary that is watched", () => {
  const snapshot = healthySnapshot();
  expect(systems.patroni.listReportedReplicas?.(snapshot)).toEqual(['patroni1', 'patroni3']);
  const standbys = snapshot.patroni?.filter(({ name }) => name !== 'patroni2') ?? [];
  expect(systems.patroni.listReportedReplicas?.({ ...snapshot, patroni: standbys })).toEqual([]);
});
