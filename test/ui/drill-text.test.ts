import { expect, test } from 'vitest';
import { maxFaultHoldMs, watchdogDelayMs, withAppWait } from '../../source/systems/contract/drills/durations.ts';
import type { Fault } from '../../source/systems/contract/drills/types.ts';
import {
  describeFaults,
  describeHealing,
  describeToleranceDuringDrill,
  drillTargetSystem,
  formatToleranceDuringDrill,
  summarizeFaults,
} from '../../source/ui/drills/drill-text.ts';
import { cascade, plan, quorumLoss, target } from './screens/fake-drills.ts';

test('every fault is described in a sentence that names the member and its container', () => {
  const faults: readonly Fault[] = [
    { kind: 'kill' },
    { kind: 'stop' },
    { kind: 'pause' },
    { kind: 'restart' },
    { kind: 'crash' },
    { kind: 'partition', from: 'all' },
    { kind: 'partition', from: ['etcd', 'patroni'] },
    { kind: 'isolate' },
    { kind: 'delay', ms: 100, jitterMs: 10 },
    { kind: 'loss', percent: 5 },
    { kind: 'rate', kbit: 256 },
    { kind: 'patroni-switchover' },
    { kind: 'patroni-failover' },
    { kind: 'sentinel-failover' },
    { kind: 'redis-switchover' },
    { kind: 'etcd-move-leader' },
  ];
  const sentences = faults.flatMap((fault) => describeFaults(plan({ fault })));
  expect(sentences).toHaveLength(faults.length);
  expect(new Set(sentences).size).toBe(faults.length);
  for (const sentence of sentences) expect(sentence).toMatch(/^[A-Z].*patroni2 \(container paws-patroni2-1\).*\.$/);
});

test('tolerance use is counted per member, and exceeding the tolerance is reported', () => {
  expect(formatToleranceDuringDrill(plan())).toBe('pg 0');
  expect(formatToleranceDuringDrill(plan({ fault: { kind: 'patroni-switchover' } }))).toBe('pg 1');
  expect(formatToleranceDuringDrill(cascade)).toBe('etcd 0  pg 0  redis 1');
  expect(formatToleranceDuringDrill(quorumLoss)).toBe('etcd ✖');
  const plans = [
    plan(),
    plan({ fault: { kind: 'patroni-switchover' } }),
    quorumLoss,
    plan({ tolerance: { patroni: 0 } }),
  ];
  expect(plans.flatMap(describeToleranceDuringDrill)).toMatchSnapshot();
  const twice = plan().breaks.flatMap((each) => [each, { ...each, fault: { kind: 'pause' } as const }]);
  expect(formatToleranceDuringDrill(plan({ breaks: twice }))).toBe('pg 0');
});

test('describes when the fault is healed', () => {
  const of = (hold: 'recovered' | 'none' | { ms: number }) =>
    describeHealing({ ...plan(), drill: { ...plan().drill, hold } });
  expect([of('recovered'), of({ ms: 30_000 }), of('none')]).toMatchSnapshot();
});

test("the longest hold and the watchdog's delay include the wait for an application", () => {
  const withApp = withAppWait(plan(), [{ url: 'http://app/' }]);
  expect(describeHealing(withApp)).toContain(`${Math.ceil(maxFaultHoldMs(plan()) / 1_000) + 62} s`);
  expect(watchdogDelayMs(withApp) - watchdogDelayMs(plan())).toBe(62_000);
});

test('summarizes the faults and their targets', () => {
  expect(summarizeFaults(cascade)).toBe('kill of etcd1, patroni2 and redis1');
  expect(summarizeFaults(plan({ fault: { kind: 'delay', ms: 100, jitterMs: 0 } }))).toBe('delay of 100 ms on patroni2');
  const two = [...plan().breaks, { fault: { kind: 'pause' } as const, targets: [target('redis1')] }];
  expect(summarizeFaults(plan({ breaks: two }))).toBe('kill of patroni2; pause of redis1');
});

test('finds the target system of a drill, even before its targets are resolved', () => {
  expect(drillTargetSystem(plan())).toBe('patroni');
  expect(drillTargetSystem(cascade)).toBeNull();
  expect(drillTargetSystem(plan({ breaks: [{ fault: { kind: 'kill' }, targets: [] }] }))).toBe('patroni');
});
