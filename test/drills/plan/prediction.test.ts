import { describe, expect, test } from 'vitest';
import { drillCatalogue } from '../../../source/drills/plan/catalogue.ts';
import { planDrill } from '../../../source/drills/plan/plan.ts';
import { writeStopDeadlineMs } from '../../../source/drills/plan/prediction.ts';
import type { MeasuredSystem } from '../../../source/model/drills/ledger.ts';
import type { DowntimePrediction } from '../../../source/model/drills/report.ts';
import type { DrillFacts, FaultInjection } from '../../../source/systems/contract/drills/types.ts';
import * as h from '../../helpers/snapshots.ts';
import {
  drillById,
  facts,
  planOf,
  stackStateOf,
  stackStateWith,
  withPatroniSettings,
  withSentinelSettings,
} from '../stack-state.ts';

function predicted(
  id: string,
  system: MeasuredSystem,
  state = stackStateWith(),
  known: Partial<DrillFacts> = {},
): DowntimePrediction {
  const prediction = planOf(id, state, known).predictions[system];
  if (prediction === undefined) throw new Error(`${id} has no prediction for ${system}`);
  return prediction;
}

/** Returns the prediction for Patroni when these faults are injected at once. */
function predictionFor(breaks: readonly FaultInjection[], state = stackStateWith()): DowntimePrediction {
  const drill = { ...drillById('patroni-leader-kill'), breaks };
  const prediction = planDrill(drill, state, facts).predictions.patroni;
  if (prediction === undefined) throw new Error('nothing is predicted');
  return prediction;
}

const outsideOf = ({ minMs, maxMs }: DowntimePrediction, ...times: number[]) =>
  times.filter((ms) => ms < minMs || ms > maxMs);

describe('predictions are narrow and contain the times measured on this stack', () => {
  test.each<[string, MeasuredSystem, number[], number]>([
    ['patroni-leader-kill', 'patroni', [19_000, 20_600, 22_000], 7000],
    ['patroni-leader-pause', 'patroni', [19_000, 22_000, 24_500], 7000],
    ['patroni-switchover', 'patroni', [1500], 6000],
    ['redis-master-kill', 'redis', [2300, 3500], 3500],
    ['redis-switchover', 'redis', [750], 13_000],
    ['etcd-leader-kill', 'etcd', [1000, 2500], 3000],
  ])('%s', (id, system, measured, width) => {
    const prediction = predicted(id, system);
    expect(outsideOf(prediction, ...measured)).toEqual([]);
    expect(prediction.maxMs - prediction.minMs).toBeLessThanOrEqual(width);
  });
});

test('a prediction explains its reasoning, with numbers', () => {
  expect(predicted('patroni-leader-kill', 'patroni').why).toMatchSnapshot();
  expect(predicted('redis-master-pause', 'redis').why).toMatchSnapshot();
  expect(predicted('etcd-quorum-loss', 'patroni').why).toMatchSnapshot();
});

describe('predictions follow the live configuration', () => {
  test('Patroni: the lease TTL', () => {
    const slow = stackStateWith(...withPatroniSettings({ ttlMs: 30_000, loopWaitMs: 10_000, retryTimeoutMs: 10_000 }));
    expect(predicted('patroni-leader-kill', 'patroni', slow)).toMatchObject({ minMs: 20_500, boundMs: 34_500 });
  });

  test('Patroni: the defaults if it reports no settings, with a note about that', () => {
    const unset = ['patroni1', 'patroni2', 'patroni3'].map((name) =>
      h.withMemberStatus('patroni', name, () => ({ settings: null })),
    );
    const prediction = predicted('patroni-leader-kill', 'patroni', stackStateWith(...unset));
    expect(prediction).toMatchObject({
      minMs: 20_500,
      why: expect.stringMatching(/defaults.* 30 s/),
    });
  });

  test('the remaining lease time narrows the prediction, unless the lease is about to be renewed', () => {
    const slow = stackStateWith(...withPatroniSettings({ ttlMs: 30_000, loopWaitMs: 10_000 }));
    const left = (leaseLeftMs: number) => {
      const { minMs, boundMs } = predicted('patroni-leader-kill', 'patroni', slow, { leaseLeftMs });
      return [minMs, boundMs];
    };
    expect(left(25_000)).toEqual([24_500, 30_500]);
    expect(left(29_000)).toEqual([28_500, 34_500]);
    expect(left(20_000)).toEqual([20_500, 34_500]);
  });

  test('Redis: down-after', () => {
    const slow = stackStateWith(...withSentinelSettings({ downAfterMs: 30_000 }));
    expect(predicted('redis-master-kill', 'redis', slow)).toMatchObject({ minMs: 30_000, boundMs: 32_200 });
  });

  test('etcd: the election timeout', () => {
    const slow = predicted('etcd-leader-kill', 'etcd', stackStateWith(), { etcdElectionMs: 5000 });
    expect(slow).toMatchObject({ minMs: 4500, boundMs: 10_500 });
  });

  test('etcd: an unknown election timeout is not presented as a setting', () => {
    const { etcdElectionMs: _known, ...unknown } = facts;
    const prediction = planDrill(drillById('etcd-leader-kill'), stackStateWith(), unknown).predictions.etcd;
    expect(prediction).toMatchObject({ minMs: 900, why: expect.stringContaining('unknown') });
    expect(prediction?.dominantSetting).toBeUndefined();
  });
});

describe('Patroni', () => {
  test('a graceful handover does not wait for the lease', () => {
    for (const id of ['patroni-leader-stop', 'patroni-switchover', 'patroni-failover']) {
      expect(predicted(id, 'patroni')).toMatchObject({ minMs: 300, maxMs: 6000 });
    }
  });

  test('the lease restarts if the etcd leader is killed too', () => {
    const both = predicted('cascade', 'patroni');
    expect(both.minMs).toBeGreaterThan(h.patroniSettings.ttlMs);
    expect(both.boundMs).toBe(28_000);
    expect(both.why).toMatch(/etcd leader.*lease.* 20 s/);
  });

  test('a crash is recovered in place, faster than a lease expires', () => {
    const prediction = predicted('patroni-postgres-crash', 'patroni');
    expect(prediction.maxMs).toBeLessThan(10_000);
    expect(prediction.why).toMatch(/restarts/);
    const never = predicted(
      'patroni-postgres-crash',
      'patroni',
      stackStateWith(...withPatroniSettings({ primaryStartTimeoutMs: 0 })),
    );
    expect(never.why).toMatch(/primary_start_timeout/);
  });

  test('writes continue after losing a replica, a Sentinel or an etcd member', () => {
    const noOutage = { minMs: 0, maxMs: 0, boundMs: 0 };
    expect(predicted('patroni-replica-kill', 'patroni')).toMatchObject(noOutage);
    expect(predicted('etcd-follower-kill', 'patroni')).toMatchObject(noOutage);
    expect(predicted('etcd-leader-kill', 'patroni')).toMatchObject(noOutage);
    expect(predicted('sentinel-kill', 'redis')).toMatchObject(noOutage);
  });

  test('commits wait one loop for a killed sync standby, and for a paused one until its lease expires', () => {
    expect(predicted('patroni-standby-kill', 'patroni')).toMatchObject({ minMs: 0, boundMs: 3000 });
    const frozen = predictionFor([{ fault: { kind: 'pause' }, target: 'patroni.sync_standby' }]);
    expect(frozen).toMatchObject({ minMs: 18_000, boundMs: 23_500 });
  });

  test('commits do not wait while a quorum of standbys remains', () => {
    const shape = { syncMode: 'quorum', syncStandbys: ['patroni1', 'patroni3'] } as const;
    const quorum = stackStateOf(h.healthySnapshot({}, shape));
    expect(predictionFor([{ fault: { kind: 'kill' }, target: 'patroni.sync_standby' }], quorum)).toMatchObject({
      maxMs: 0,
      why: expect.stringMatching(/^1 standby.* 1$/),
    });
  });

  test('without etcd, writes are blocked until healing, unless failsafe mode is on', () => {
    const lost = predicted('etcd-quorum-loss', 'patroni');
    expect(lost.minMs).toBeGreaterThanOrEqual(25_000);
    expect(
      predicted('etcd-quorum-loss', 'patroni', stackStateWith(...withPatroniSettings({ failsafe: true }))).maxMs,
    ).toBe(0);
  });

  test('a partitioned leader keeps its lease as long as it can reach etcd', () => {
    const cut = (from: 'all' | readonly ['redis'] | readonly ['etcd']) =>
      predictionFor([{ fault: { kind: 'partition', from }, target: 'patroni.leader' }]);
    expect([cut('all').minMs, cut(['etcd']).minMs, cut(['redis']).minMs]).toEqual([18_500, 18_500, 0]);
  });
});

test('the time by which a quorum loss stops writes is shorter than the hold', () => {
  expect(writeStopDeadlineMs('etcd', stackStateWith())).toBe(1000);
  expect(writeStopDeadlineMs('patroni', stackStateWith())).toBeCloseTo(2000 + 1667 + 4000 + 5000 + 2000, -1);
  const hold = drillById('etcd-quorum-loss').hold;
  const defaults = stackStateWith(...withPatroniSettings({ loopWaitMs: 10_000, retryTimeoutMs: 10_000 }));
  expect(hold).toEqual({ ms: 30_000 });
  expect(writeStopDeadlineMs('patroni', defaults)).toBeLessThan(30_000);
});

test('no prediction exceeds 1.5 times its theoretical bound, in any configuration', () => {
  const wide: string[] = [];
  let checked = 0;
  for (const ttlMs of [20_000, 30_000, 60_000]) {
    for (const loopWaitMs of [1000, 2000, 10_000]) {
      for (const downAfterMs of [1000, 2000, 5000, 30_000]) {
        for (const syncMode of ['off', 'on', 'quorum'] as const) {
          const shape = { syncMode, syncStandbys: syncMode === 'off' ? [] : ['patroni1'] };
          const set = [
            ...withPatroniSettings({ ttlMs, loopWaitMs, synchronousMode: syncMode }),
            ...withSentinelSettings({ downAfterMs }),
          ];
          const state = stackStateOf(h.withChanges(h.healthySnapshot({}, shape), ...set));
          for (const drill of drillCatalogue) {
            const { predictions } = planDrill(drill, state, { ...facts, netem: downAfterMs > 2000 });
            for (const [system, { minMs, maxMs, boundMs, why }] of Object.entries(predictions)) {
              checked += 1;
              const fine = minMs >= 0 && minMs <= boundMs && boundMs <= maxMs && maxMs <= 1.5 * boundMs && why !== '';
              if (!fine) wide.push(`${drill.id} ${system}: ${minMs} ${maxMs} ${boundMs} ${why}`);
            }
          }
        }
      }
    }
  }
  expect(wide).toEqual([]);
  expect(checked).toBeGreaterThan(drillCatalogue.length * 100);
});
