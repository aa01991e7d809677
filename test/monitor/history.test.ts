import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { Report } from '../../source/model/report.ts';
import { createMetricHistory } from '../../source/monitor/history.ts';
import { sparklinePointMs } from '../../source/monitor/history-view.ts';
import { forEachMetricRow, metricRowKinds, trackedMetrics } from '../../source/monitor/tracked-metrics.ts';
import { assessSnapshot } from '../../source/stack/assess.ts';
import { healthySnapshot, silent, withChanges } from '../helpers/snapshots.ts';
import { checkSpeedGoal, expectWithinMs } from '../helpers/time-limits.ts';

const healthy = assessSnapshot(healthySnapshot());
const first = healthy.containers[0];
if (first === undefined) throw new Error('the healthy stack must have containers');
const key = `cpu:${first.name}`;
const [second, minute, hour] = [1_000, 60_000, 3_600_000];

/** A minimal report that gets only one container, so that a day of polls runs quickly. */
const bare: Report = { ...healthy, containers: [], etcd: null, patroni: null, redis: null, sentinel: null };
const withCpu = (cpuPercent: number | null, name = first.name): Report => ({
  ...bare,
  containers: [{ ...first, name, cpuPercent }],
});

/** Records one poll per second, with the minute of the hour as the CPU value. */
function watched(from: number, to: number, history = createMetricHistory()) {
  for (let at = from; at < to; at += second) history.record(withCpu(Math.floor(at / minute) % 60), at);
  return history;
}

test('a point is the average of its bucket, and the array stays the same until the bucket closes', () => {
  const history = createMetricHistory();
  history.record(withCpu(10), 0);
  const before = history.series(key);
  history.record(withCpu(30), sparklinePointMs - 1);
  expect(history.series(key)).toBe(before);
  history.record(withCpu(50), sparklinePointMs);
  expect(history.series(key)).toEqual([20]);
});

test('a period without data is a gap, neither zero nor interpolated', () => {
  const history = createMetricHistory();
  history.record(withCpu(10), 0);
  history.record(withCpu(30), 3 * sparklinePointMs);
  expect(history.series(key)).toEqual([10, null, null]);
});

test('graphs have mean values per second for 10 minutes, per 10 seconds for 2 hours and per minute for a day', () => {
  const history = watched(0, 25 * hour + second);
  const graphs = (['10m', '2h', '24h'] as const).map((span) => history.graph(key, span));
  expect(graphs.map(({ stepMs, to, points }) => [stepMs, to / hour, points.length])).toEqual([
    [second, 25, 600],
    [10 * second, 25, 720],
    [minute, 25, 1_440],
  ]);
  // The first points are from minutes 50, 0 and 0; the last points are all from minute 59.
  expect(graphs.map(({ points }) => [points[0], points.at(-1)])).toEqual([
    [50, 59],
    [0, 59],
    [0, 59],
  ]);
  expect(new Set(graphs[2]?.points.slice(0, 60)).size).toBe(60);
});

test('a graph keeps the same array for five seconds, so that it is not redrawn on every poll', () => {
  const history = watched(0, 2 * minute);
  history.record(withCpu(1), 2 * minute);
  const before = history.graph(key, '10m').points;
  for (const at of [0.2, 1, 2, 3, 4, 4.9]) history.record(withCpu(90), 2 * minute + at * second);
  expect(history.graph(key, '10m').points).toBe(before);
  history.record(withCpu(90), 2 * minute + 5 * second);
  expect(history.graph(key, '10m').points).toHaveLength(before.length + 5);
});

test('polls that are slightly late or more frequent than once a second leave no gap and do not skew the mean', () => {
  const history = createMetricHistory();
  for (const at of [0, 990, 2_010, 2_990, 4_000, 4_150, 4_300, 5_000]) history.record(withCpu(7), at);
  expect(history.graph(key, '10m').points).toEqual([7, 7, 7, 7, 7]);
});

test('with a five-second interval, each value covers the five seconds before it', () => {
  const history = createMetricHistory(5_000);
  for (let at = 0; at <= 30 * second; at += 5 * second) history.record(withCpu(at / second), at);
  expect(history.graph(key, '10m').points.slice(0, 12)).toEqual([0, 5, 5, 5, 5, 5, 10, 10, 10, 10, 10, 15]);
});

test('a period without responses is a gap in every tier', () => {
  const history = createMetricHistory();
  for (let at = 0; at < hour; at += second) {
    const isDown = at >= 55 * minute && at < 57 * minute;
    history.record(withCpu(isDown ? null : 3), at);
  }
  history.record(withCpu(3), hour);
  expect(history.graph(key, '10m').points.indexOf(3)).toBe(0);
  expect(history.graph(key, '10m').points.filter((point) => point === null)).toHaveLength(120);
  expect(history.graph(key, '2h').points.filter((point) => point === null)).toHaveLength(12);
  expect(
    history
      .graph(key, '24h')
      .points.map((point) => point === null)
      .indexOf(true),
  ).toBe(55);
});

test('a system suspend of any length is a gap and is processed quickly', () => {
  for (const slept of [9 * minute, 11 * minute, 5 * hour, 26 * hour, 40 * 365 * 24 * hour]) {
    const history = watched(0, 3 * minute + 7 * second);
    const awake = 3 * minute + 7 * second + slept;
    const started = performance.now();
    const cpuBefore = process.cpuUsage();
    for (let at = awake; at <= awake + 2 * minute; at += second) history.record(withCpu(5), at);
    checkSpeedGoal('resuming after a suspend', performance.now() - started, 200);
    // CPU time does not depend on the machine's load. Filling in 40 years would take minutes.
    expectWithinMs(process.cpuUsage(cpuBefore).user / 1_000, 2_000);
    const { points, to } = history.graph(key, '24h');
    expect(points.at(-1)).toBe(5);
    expect(to).toBe(Math.floor((awake + 2 * minute) / minute) * minute);
    const gap = points.filter((point) => point === null).length;
    expect(gap).toBe(slept > 24 * hour ? 0 : Math.floor(awake / minute) - 4);
  }
});

test('a small backward clock step changes nothing, and a large one drops the data now in the future', () => {
  const history = watched(0, 2 * hour);
  history.record(withCpu(70), 2 * hour - 3 * second);
  expect(history.graph(key, '10m').to).toBe(2 * hour - 5 * second);
  for (let at = hour; at <= hour + minute; at += second) history.record(withCpu(80), at);
  const { points, to } = history.graph(key, '24h');
  expect(to).toBe(hour + minute);
  expect(points).toHaveLength(61);
  expect(points.slice(-3)).toEqual([58, 59, 80]);
  // The earlier per-second data is gone, but the 10-second and minute tiers remain.
  expect(history.graph(key, '10m').points.slice(-62, -58)).toEqual([59, 59, 80, 80]);
  expect(history.graph(key, '2h').points.at(-7)).toBe(59);
});

test('the history as of a past time has no later data, and falls back to coarser tiers', () => {
  const history = watched(0, 3 * hour);
  const then = history.until(hour + 30 * second);
  expect(then.graph(key, '24h').to).toBe(hour);
  expect(then.graph(key, '24h').points).toHaveLength(60);
  const { points, to, stepMs } = then.graph(key, '10m');
  expect([points.length, stepMs, to]).toEqual([600, second, hour + 30 * second]);
  expect([points[0], points.at(-31), points.at(-30)]).toEqual([50, 59, 0]);
  expect(then.series(key)).toHaveLength(120);
  expect(then.series(key)).toBe(then.series(key));
  expect(history.until(-hour).graph(key, '2h').points).toEqual([]);
  expect(history.until(5 * hour).graph(key, '2h')).toEqual(history.graph(key, '2h'));
});

test('every metric of a report is recorded if its reading is current', () => {
  const keys = metricRowKinds.flatMap((kind) => trackedMetrics[kind].map((metric) => metric.key));
  expect(new Set(keys).size).toBe(keys.length);
  const history = createMetricHistory();
  const stack = assessSnapshot(withChanges(healthySnapshot(), silent('etcd3', 9_000)));
  for (let at = 0; at <= 5_000; at += second) history.record(stack, at);
  const shown: Record<string, unknown> = {};
  forEachMetricRow(stack, (kind, owner) => {
    for (const metric of trackedMetrics[kind])
      shown[`${metric.key}:${owner}`] = history.series(`${metric.key}:${owner}`)[0];
  });
  expect(shown).toMatchObject({ 'tps:patroni2': 41.5, 'ops:redis1': 120, 'clients:redis2': 4, 'etcd-lag:etcd1': 0 });
  expect(shown['etcd-latency:etcd1']).toBeGreaterThan(0);
  expect(shown['etcd-latency:etcd3']).toBeUndefined();
  // A leader has no replication lag.
  expect(shown['patroni-lag:patroni2']).toBeUndefined();
  expect(shown['patroni-lag:patroni1']).toBe(0);
  expect(history.series('cpu')).toEqual([]);
  expect(history.series('nonsense:etcd1')).toEqual([]);
});

test('series of removed containers are kept for a day, and their number is limited', () => {
  const history = watched(0, 10 * minute);
  for (let at = 10 * minute; at <= 24 * hour; at += minute) history.record(bare, at);
  expect(history.graph(key, '24h').points).toHaveLength(1_440);
  for (let at = 24 * hour; at <= 24 * hour + 12 * minute; at += minute) history.record(bare, at);
  expect(history.graph(key, '24h').points).toEqual([]);
  expect(history.bytes()).toBe(0);

  for (let index = 0; index < 5_000; index += 1) history.record(withCpu(1, `job${index}`), 30 * hour + index * second);
  expect(history.graph('cpu:job4990', '10m').points.some((point) => point === 1)).toBe(true);
  expect(history.graph('cpu:job4000', '10m').points).toEqual([]);
  expect(history.bytes()).toBeLessThan(2 ** 21);
});

test('a day of polls fills the history, and the second day uses no more memory', () => {
  const history = createMetricHistory();
  setFlagsFromString('--expose-gc');
  const collect = runInNewContext('gc') as () => void;
  const days = [0, 1].map((day) => {
    watched(day * 24 * hour, (day + 1) * 24 * hour, history);
    collect();
    return { bytes: history.bytes(), heap: process.memoryUsage().heapUsed };
  });
  expect(days[0]?.bytes).toBe(4 * (610 + 720 + 1_440) * 4);
  expect(days[1]?.bytes).toBe(days[0]?.bytes);
  expect(days[1]?.heap).toBeLessThan((days[0]?.heap ?? 0) + 2 ** 20);
});

test('for any poll timing, each tier holds the mean of the values read in each slot', async () => {
  const pace = fc.oneof(fc.integer({ min: 100, max: 1_300 }), fc.integer({ min: 1_000, max: 90_000 }));
  const poll = fc.tuple(pace, fc.option(fc.integer({ min: 0, max: 1_000 })));
  await fc.assert(
    fc.property(fc.array(poll, { minLength: 1, maxLength: 400 }), (polls) => {
      const history = createMetricHistory();
      const seconds = new Map<number, number[]>();
      let [at, before] = [17 * hour + 123, -1];
      for (const [ms, value] of polls) {
        at += ms;
        history.record(withCpu(value), at);
        const now = Math.floor(at / second);
        const firstCovered = before >= 0 && now - before - 1 <= 2 ? before + 1 : now;
        if (value !== null) {
          if (before !== now)
            for (let between = firstCovered; between < now; between += 1) seconds.set(between, [value]);
          seconds.set(now, [...(seconds.get(now) ?? []), value]);
        }
        before = now;
      }
      const bySecond = (slot: number): number | null => mean(seconds.get(slot) ?? []);
      const byTen = (slot: number): number | null => mean(tenOf(slot).map(bySecond));
      const minutes = new Set([...seconds.keys()].map((slot) => Math.floor(slot / 60)));
      const byMinute = (slot: number): number | null => (minutes.has(slot) ? mean(sixOf(slot).map(byTen)) : null);
      const spans = [
        ['10m', 600, bySecond],
        ['2h', 720, byTen],
        ['24h', 1_440, byMinute],
      ] as const;
      for (const [span, maxPoints, expected] of spans) {
        const { points, to, stepMs } = history.graph(key, span);
        const end = to / stepMs;
        expect(points.length).toBeLessThanOrEqual(maxPoints);
        const all = Array.from({ length: maxPoints }, (_, index) => expected(end - maxPoints + index));
        const first = all.findIndex((point) => point !== null);
        const wanted = first < 0 ? [] : all.slice(first);
        expect(points.map((point) => point === null)).toEqual(wanted.map((point) => point === null));
        expect(Math.max(...points.map((point, index) => Math.abs((point ?? 0) - (wanted[index] ?? 0))))).toBeLessThan(
          0.005,
        );
      }
    }),
    { numRuns: 40 },
  );
});

const tenOf = (slot: number): number[] => Array.from({ length: 10 }, (_, index) => 10 * slot + index);
const sixOf = (slot: number): number[] => Array.from({ length: 6 }, (_, index) => 6 * slot + index);
function mean(values: readonly (number | null)[]): number | null {
  const known = values.filter((value) => value !== null);
  return known.length === 0 ? null : known.reduce((sum, value) => sum + value, 0) / known.length;
}
