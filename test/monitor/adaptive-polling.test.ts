import { beforeEach, describe, expect, test, vi } from 'vitest';
import type { Topology } from '../../source/base/topology.ts';
import {
  createAdaptivePolling,
  createPollScheduler,
  reportFingerprint,
  triggerOfContainerEvents,
  triggerOfEvents,
} from '../../source/monitor/adaptive-polling.ts';
import { assessSnapshot } from '../../source/stack/assess.ts';
import { systemNames } from '../../source/systems/by-system.ts';
import * as h from '../helpers/snapshots.ts';

const healthyReport = assessSnapshot(h.healthySnapshot());
const degradedReport = assessSnapshot(h.withChanges(h.healthySnapshot(), h.stopped('redis2')));
const intervalMs = 1_000;

describe('adaptive polling', () => {
  test('fast polling starts when a verdict changes, and ends 2 s after the stack is healthy', () => {
    const polling = createAdaptivePolling();
    polling.onReport(healthyReport, 0);
    expect(polling.nextDelayMs(0, intervalMs)).toBe(intervalMs);
    polling.onReport(degradedReport, 1_000);
    expect(polling.nextDelayMs(1_000, intervalMs)).toBe(150);
    polling.onReport(degradedReport, 20_000);
    expect(polling.nextDelayMs(20_000, intervalMs)).toBe(150);
    polling.onReport(healthyReport, 30_000);
    expect(polling.nextDelayMs(31_900, intervalMs)).toBe(150);
    polling.onReport(healthyReport, 32_000);
    expect(polling.nextDelayMs(32_000, intervalMs)).toBe(intervalMs);
  });

  test('fast polling lasts at most a minute, even if the stack stays degraded', () => {
    const polling = createAdaptivePolling();
    polling.onReport(healthyReport, 0);
    for (let at = 1_000; at < 3_600_000; at += 1_000) polling.onReport(degradedReport, at);
    expect(polling.nextDelayMs(62_000, intervalMs)).toBe(intervalMs);
    expect(polling.nextDelayMs(3_600_000, intervalMs)).toBe(intervalMs);
  });

  test('fast polling starts again on a later event', () => {
    const polling = createAdaptivePolling();
    polling.onReport(healthyReport, 0);
    polling.onReport(degradedReport, 1_000);
    polling.onReport(degradedReport, 600_000);
    polling.startFastPolling(700_000);
    expect(polling.nextDelayMs(700_100, intervalMs)).toBe(150);
  });

  test('fast polling is limited to a tenth of the time when failures keep recurring', () => {
    const polling = createAdaptivePolling();
    let fast = 0;
    for (let at = 0; at < 4 * 3_600_000; at += 1_000) {
      if (at % 10_000 === 0) polling.startFastPolling(at);
      polling.onReport(degradedReport, at);
      if (at > 3_600_000 && polling.nextDelayMs(at, intervalMs) === 150) fast += 1_000;
    }
    expect(fast / (3 * 3_600_000)).toBeLessThan(0.12);
    expect(fast).toBeGreaterThan(0);
  });

  test('fast polling is never slower than the normal interval', () => {
    const polling = createAdaptivePolling();
    polling.startFastPolling(0);
    expect(polling.nextDelayMs(0, 100)).toBe(100);
  });
});

describe('the systems that are polled fast', () => {
  const involved = (polling: ReturnType<typeof createAdaptivePolling>) => systemNames.filter(polling.isInvolved).sort();

  test.each([
    ['etcd', ['etcd', 'patroni']],
    ['patroni', ['haproxy', 'patroni', 'pgbouncer']],
    ['redis', ['haproxy', 'redis', 'sentinel']],
    ['sentinel', ['redis', 'sentinel']],
    ['containers', []],
  ] as const)('a problem in %s involves %j', (component, expected) => {
    const polling = createAdaptivePolling();
    polling.startFastPolling(0, { components: [component] });
    expect(involved(polling)).toEqual(expected);
  });

  test('a system stays involved after it recovers, until the next failure after fast polling has ended', () => {
    const polling = createAdaptivePolling();
    polling.onReport(healthyReport, 0);
    polling.onReport(degradedReport, 1_000);
    polling.onReport(healthyReport, 2_000);
    polling.startFastPolling(2_500, { components: ['etcd'] });
    expect(involved(polling)).toEqual(['etcd', 'haproxy', 'patroni', 'redis', 'sentinel']);
    for (const at of [3_000, 6_000]) polling.onReport(healthyReport, at);
    polling.startFastPolling(7_000, { components: ['etcd'] });
    expect(involved(polling)).toEqual(['etcd', 'patroni']);
  });

  test('an event involves the system that it names, or else every system', () => {
    const event = { at: 0, source: 'paws-top', subject: null, level: 'bad', code: 'drill.started', text: '' } as const;
    expect(triggerOfEvents([{ ...event, system: 'redis' }])?.components).toEqual(['redis']);
    expect(triggerOfEvents([event])?.components).toEqual(systemNames);
    expect(triggerOfEvents([{ ...event, level: 'info' }])).toBeNull();
  });

  test('an engine event involves every system in its container, and none if the container is not in the stack', () => {
    const members = ['etcd', 'patroni'].map((system) => ({ system, container: 'node1' }));
    const topology = { containers: [{ name: 'node1' }], members } as unknown as Topology;
    const triggerOf = (name: string) => triggerOfContainerEvents([{ name }], topology);
    expect(triggerOf('node1')).toEqual({ components: ['etcd', 'patroni'] });
    expect(triggerOf('other')).toBeNull();
  });
});

test('an election triggers fast polling even with the budget spent, but not repeatedly', () => {
  const polling = createAdaptivePolling();
  const isFast = (at: number): boolean => polling.nextDelayMs(at, intervalMs) < intervalMs;
  let at = 0;
  do {
    at += 1_000;
    polling.startFastPolling(at);
  } while (isFast(at));
  polling.startFastPolling(at, { components: [], isElected: true });
  expect(isFast(at + 1_000)).toBe(true);
  polling.startFastPolling(at + 2_000, { components: [], isElected: true });
  expect(isFast(at + 2_100)).toBe(false);
});

test('reports that differ only in metrics have the same fingerprint, but a stopped member changes it', () => {
  const later = assessSnapshot({ ...h.healthySnapshot(), at: h.now + 400 });
  expect(reportFingerprint(later)).toBe(reportFingerprint(healthyReport));
  expect(reportFingerprint(degradedReport)).not.toBe(reportFingerprint(healthyReport));
});

describe('the poll scheduler', () => {
  beforeEach(() => {
    vi.useFakeTimers();
    return () => vi.useRealTimers();
  });

  test('without fast polling, the normal interval is kept after a failure', () => {
    const poll = vi.fn();
    const scheduler = createPollScheduler(intervalMs, poll, false);
    scheduler.start();
    scheduler.startFastPolling();
    vi.advanceTimersByTime(2_500);
    scheduler.stop();
    expect(poll.mock.calls).toEqual([[false], [false], [false]]);
  });

  test.each([2_100, 2_400, 2_700, 3_000])(
    'full polls keep their interval when fast polling starts at %i ms and ends',
    (startMs) => {
      const fullPolls: number[] = [];
      const scheduler = createPollScheduler(intervalMs, (quick) => quick || fullPolls.push(performance.now()));
      scheduler.start();
      vi.advanceTimersByTime(startMs);
      scheduler.startFastPolling();
      vi.advanceTimersByTime(65_000);
      expect(scheduler.isFast()).toBe(false);
      scheduler.stop();
      expect(Math.max(...fullPolls.slice(1).map((at, index) => at - (fullPolls[index] ?? 0)))).toBeLessThanOrEqual(
        intervalMs,
      );
    },
  );

  test('quick polls are added during fast polling, while full polls keep the normal interval', () => {
    const rounds: { quick: boolean; at: number }[] = [];
    const scheduler = createPollScheduler(intervalMs, (quick) => rounds.push({ quick, at: performance.now() }));
    const begun = performance.now();
    scheduler.start();
    vi.advanceTimersByTime(2_500);
    expect(rounds.map(({ quick, at }) => [quick, Math.round(at - begun)])).toEqual([
      [false, 0],
      [false, 1_000],
      [false, 2_000],
    ]);
    rounds.length = 0;
    scheduler.startFastPolling();
    expect(scheduler.isFast()).toBe(true);
    vi.advanceTimersByTime(3_000);
    expect(rounds.length).toBeGreaterThanOrEqual(19);
    expect(rounds[0]).toMatchObject({ quick: true });
    expect(Math.round((rounds[0]?.at ?? 0) - begun)).toBe(2_650);
    const full = rounds.filter(({ quick }) => !quick);
    expect(full.length).toBeGreaterThanOrEqual(2);
    expect(full.length).toBeLessThanOrEqual(4);
    scheduler.stop();
    scheduler.startFastPolling();
    vi.advanceTimersByTime(5_000);
    expect(rounds.at(-1)?.at).toBeLessThanOrEqual(begun + 5_500);
  });
});
