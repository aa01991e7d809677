import { describe, expect, test } from 'vitest';
import { drillCatalogue } from '../../source/drills/catalogue.ts';
import { planDrill } from '../../source/drills/plan.ts';
import { targetsOf } from '../../source/drills/targets.ts';
import { holdDownMs, noHoldMs, watchdogDelayMs } from '../../source/systems/kit/drills/durations.ts';
import type { Drill, JournalEntry, TargetSelector } from '../../source/systems/kit/drills/types.ts';
import * as h from '../helpers/snapshots.ts';
import { drillById, facts, planOf, stackStateOf, stackStateWith, withPatroniSettings } from './seen.ts';

const namesOf = (selector: TargetSelector, state = stackStateWith()) =>
  targetsOf(selector, state).map((target) => target.name);

describe('target selection', () => {
  test.each<[TargetSelector, string[]]>([
    ['patroni.leader', ['patroni2']],
    ['patroni.sync_standby', ['patroni1']],
    ['patroni.replica', ['patroni3']],
    ['redis.master', ['redis1']],
    ['redis.replica', ['redis2']],
    ['sentinel.any', ['sentinel1']],
    ['etcd.leader', ['etcd2']],
    ['etcd.follower', ['etcd1']],
    ['etcd.majority', ['etcd2', 'etcd1']],
    [{ member: 'redis3' }, ['redis3']],
    [{ member: 'nobody' }, []],
  ])('%s', (selector, names) => {
    expect(namesOf(selector)).toEqual(names);
  });

  test('includes the member’s container', () => {
    expect(targetsOf('redis.master', stackStateWith())).toEqual([
      { name: 'redis1', system: 'redis', container: 'paws-redis1-1', containerId: h.container('redis1', 'redis').id },
    ]);
  });

  test('skips unresponsive members when choosing a Sentinel or a follower', () => {
    const state = stackStateWith(h.stopped('sentinel1'), h.stopped('etcd1'));
    expect([...namesOf('sentinel.any', state), ...namesOf('etcd.follower', state)]).toEqual(['sentinel2', 'etcd3']);
  });

  test('picks two of four etcd members, or three of five, to lose the quorum', () => {
    const sized = (etcd: number) => namesOf('etcd.majority', stackStateOf(h.healthySnapshot({}, { etcd })));
    expect([sized(4), sized(5)]).toEqual([
      ['etcd2', 'etcd1'],
      ['etcd2', 'etcd1', 'etcd3'],
    ]);
  });

  test('picks a replica that commits do not wait for, which in quorum mode can be any of several standbys', () => {
    const quorum = stackStateOf(h.healthySnapshot({}, { syncMode: 'quorum', syncStandbys: ['patroni1', 'patroni3'] }));
    const both = stackStateOf(h.healthySnapshot({}, { syncStandbys: ['patroni1', 'patroni3'] }));
    expect([namesOf('patroni.replica', quorum), namesOf('patroni.replica', both)]).toEqual([['patroni3'], []]);
  });
});

describe('the confirmation text', () => {
  test('is the target, the drill id if there are several targets, or the host of a remote engine', () => {
    expect(planOf('patroni-leader-kill').confirm).toBe('patroni2');
    expect(planOf('etcd-quorum-loss').confirm).toBe('etcd-quorum-loss');
    expect(planOf('cascade').confirm).toBe('cascade');
    expect(planOf('redis-failover', stackStateWith(), { remote: 'build.example' }).confirm).toBe('build.example');
  });

  test('treats two faults on one member as one target', () => {
    expect(planOf('slow-network', stackStateWith(), { netem: false }).confirm).toBe('patroni1');
  });
});

test('a plan has the tolerance of every system in the stack', () => {
  expect(planOf('cascade').tolerance).toEqual({ etcd: 1, patroni: 1, redis: 2, sentinel: 1 });
  expect(planOf('etcd-leader-kill', stackStateOf(h.healthySnapshot({ patroni: null }))).tolerance).not.toHaveProperty(
    'patroni',
  );
});

describe('a drill is adapted to the stack', () => {
  test('data loss is allowed without synchronous replication', () => {
    const off = stackStateOf(h.healthySnapshot({}, { syncMode: 'off', syncStandbys: [] }));
    expect(planOf('patroni-leader-kill', off).drill.expects.patroni?.loss).toBe('as-configured');
    expect(planOf('patroni-leader-kill').drill.expects.patroni?.loss).toBe('none');
  });

  test('a system that the stack lacks is not measured', () => {
    expect(
      Object.keys(planOf('etcd-leader-kill', stackStateOf(h.healthySnapshot({ patroni: null }))).drill.expects),
    ).toEqual(['etcd']);
  });

  test('without netem, slow-network uses packet loss and a rate limit instead, and its description explains that', () => {
    const { drill, missing } = planOf('slow-network', stackStateWith(), { netem: false });
    expect(drill.breaks.map(({ fault }) => fault.kind)).toEqual(['loss', 'rate']);
    expect(drill.does).toMatch(/cannot delay packets/);
    expect(missing).toEqual([]);
  });

  test('planning an adapted drill again gives the same plan', () => {
    const off = stackStateOf(h.healthySnapshot({}, { syncMode: 'off', syncStandbys: [] }));
    for (const state of [stackStateWith(), off, stackStateWith(...withPatroniSettings({ failsafe: true }))]) {
      for (const drill of drillCatalogue) {
        const plan = planDrill(drill, state, { ...facts, netem: false });
        expect(planDrill(plan.drill, state, { ...facts, netem: false })).toEqual(plan);
      }
    }
  });

  test('without a sync standby, slow-network targets the leader', () => {
    const off = stackStateOf(h.healthySnapshot({}, { syncMode: 'off', syncStandbys: [] }));
    expect(planOf('slow-network', off).confirm).toBe('patroni2');
    expect(planOf('slow-network', off).drill.does).toMatch(/the leader/);
  });

  test('in failsafe mode, Patroni is expected to keep its leader while etcd is down', () => {
    const state = stackStateWith(...withPatroniSettings({ failsafe: true }));
    expect(planOf('etcd-quorum-loss', state).drill.expects.patroni).toMatchObject({
      outage: 'none',
      change: 'same-leader',
    });
  });

  test('with a primary start timeout of 0, a crash is expected to cause a failover', () => {
    const state = stackStateWith(...withPatroniSettings({ primaryStartTimeoutMs: 0 }));
    expect(planOf('patroni-postgres-crash', state).drill.expects.patroni?.change).toBe('new-leader');
  });
});

describe('a drill is blocked by', () => {
  const missing = (id: string, ...modifiers: h.Modifier[]) => planOf(id, stackStateWith(...modifiers)).missing;
  const entry: JournalEntry = {
    schema: 1,
    id: 'a1',
    project: 'paws',
    host: null,
    drill: 'patroni-leader-pause',
    what: 'pause of patroni2',
    createdAt: 0,
    deadlineAt: 0,
    undo: [],
    owner: { pid: 1, startedAt: '' },
  };

  test('nothing on a healthy stack', () => {
    const state = stackStateWith();
    for (const id of ['patroni-leader-kill', 'redis-switchover', 'etcd-quorum-loss', 'cascade', 'slow-network']) {
      expect(planOf(id, state).missing).toEqual([]);
    }
  });

  test('an involved system that is not ok, but not by an unrelated one', () => {
    const expected = [
      'Patroni is degraded (patroni3 (replica) is stopped (exit 137); the cluster still tolerates 1 more): wait until it is ok',
    ];
    expect(missing('patroni-leader-kill', h.stopped('patroni3'))).toEqual(expected);
    expect(missing('redis-master-kill', h.stopped('patroni3'))).toEqual([]);
  });

  test('a degraded etcd, if Patroni has to fail over', () => {
    expect(missing('patroni-leader-kill', h.stopped('etcd1'))).toEqual([expect.stringMatching(/^etcd is degraded /)]);
  });

  test('a Sentinel in TILT', () => {
    const tilt = h.withMemberStatus('sentinel', 'sentinel1', () => ({ tilt: true }));
    expect(missing('redis-master-kill', tilt)).toContain(
      'a Sentinel is in TILT and fails nothing over: wait 30 s, or for the clock to be steady',
    );
    expect(missing('patroni-leader-kill', tilt)).toEqual([]);
  });

  test('Patroni in maintenance mode, or a scheduled switchover', () => {
    const all = ['patroni1', 'patroni2', 'patroni3'];
    const paused = all.map((name) =>
      h.withMemberStatus('patroni', name, (status) => ({
        paused: true,
        cluster: status.cluster && { ...status.cluster, paused: true },
      })),
    );
    const scheduled = all.map((name) =>
      h.withMemberStatus('patroni', name, (status) => ({
        cluster: status.cluster && {
          ...status.cluster,
          scheduledSwitchover: { at: '2026-01-16T03:00:00Z', from: 'patroni2', to: null },
        },
      })),
    );
    expect(missing('patroni-leader-kill', ...paused)).toContain(
      'Patroni is in maintenance mode and fails nothing over: resume it first',
    );
    expect(missing('patroni-leader-kill', ...scheduled)).toContain(
      'a switchover of Patroni is scheduled for 2026-01-16T03:00:00Z: cancel it, or wait for it',
    );
  });

  test('a member that missed the latest poll', () => {
    expect(missing('redis-failover', h.silent('redis2', 2000))).toEqual([
      expect.stringMatching(/^Redis is degraded \(redis2 \(replica\) has not answered for 2 s;/),
    ]);
  });

  test('an unreachable engine', () => {
    expect(missing('redis-failover', h.engineLost(1000))).toContain(
      'the container engine does not answer: wait until it is connected again',
    );
  });

  test('a fault in the journal', () => {
    expect(planOf('cascade', stackStateWith(), { journal: [entry] }).missing).toEqual([
      'a fault is still in the journal (pause of patroni2): run paws-top heal',
    ]);
  });

  test('another process that is running a drill or an action', () => {
    expect(planOf('cascade', stackStateWith(), { running: { pid: 71, drill: 'redis-failover' } }).missing).toEqual([
      'process 71 is running the drill redis-failover: wait until it is done',
    ]);
    expect(planOf('cascade', stackStateWith(), { running: { pid: 71, drill: 'action' } }).missing).toEqual([
      'process 71 is changing the stack: wait until it is done',
    ]);
  });

  test('a target container that is not running', () => {
    const drill = {
      ...drillById('network-loss'),
      breaks: [{ fault: { kind: 'kill' }, target: { member: 'redis3' } }],
    } as const;
    expect(planDrill(drill, stackStateWith(h.stopped('redis3')), facts).missing).toContain(
      'the container of redis3 is exited: start it',
    );
  });

  test('faults beyond the tolerance, unless the drill allows that', () => {
    const majority = [{ fault: { kind: 'kill' }, target: 'etcd.majority' }] as const;
    const drill = { ...drillById('etcd-leader-kill'), breaks: majority };
    expect(planDrill(drill, stackStateWith(), facts).missing).toEqual([
      'etcd can lose 1 member at once, and this takes 2',
    ]);
    expect(planDrill({ ...drill, beyondTolerance: true }, stackStateWith(), facts).missing).toEqual([]);
  });

  test('a small stack that has no member to spare', () => {
    const small = stackStateOf(h.healthySnapshot({ profile: 'minimal' }));
    expect(planOf('patroni-leader-kill', small).missing).toEqual([
      'Patroni cannot lose a member now: it needs more of them, or all of them back',
    ]);
    expect(planOf('patroni-switchover', small).missing).toEqual([
      'no Patroni member is there to take over: start another one',
    ]);
  });

  test.each([
    ['redis-failover', { redis: 1 }, 'no Redis member is there to take over: start another one'],
    ['redis-switchover', { redis: 1 }, 'no Redis member is there to take over: start another one'],
    ['etcd-move-leader', { etcd: 1, etcdLeader: 'etcd1' }, 'no etcd member is there to take over: start another one'],
  ])('the lack of a failover candidate, for %s', (id, shape, message) => {
    expect(planOf(id, stackStateOf(h.healthySnapshot({}, shape))).missing).toContain(message);
  });

  test('a role that no member has', () => {
    const off = stackStateOf(h.healthySnapshot({}, { syncMode: 'off', syncStandbys: [] }));
    expect(planOf('patroni-standby-kill', off).missing).toEqual([
      'Patroni has no sync standby: wait until it has named one, or turn synchronous_mode on',
    ]);
  });

  test('missing or unchecked netem support, if the drill delays packets', () => {
    const delay = { fault: { kind: 'delay', ms: 50, jitterMs: 0 }, target: 'redis.replica' } as const;
    const drill = { ...drillById('sentinel-kill'), breaks: [delay] };
    expect(planDrill(drill, stackStateWith(), { ...facts, netem: false }).missing).toEqual([
      'this kernel cannot delay packets: load its module sch_netem, or use network-loss or network-rate',
    ]);
    expect(planOf('slow-network', stackStateWith(), { netem: null }).missing).toHaveLength(1);
    expect(planOf('network-loss', stackStateWith(), { netem: null }).missing).toEqual([]);
  });
});

describe('hold time and watchdog deadline', () => {
  const timesOf = (drill: Drill, state = stackStateWith()) => {
    const plan = planDrill(drill, state, facts);
    return [holdDownMs(plan), watchdogDelayMs(plan)];
  };
  const kill = drillById('patroni-leader-kill');

  test('a kill is held until the recovery target, and the watchdog deadline is 30 s later', () => {
    expect(timesOf(kill)).toEqual([60_000, 90_000]);
    expect(timesOf(drillById('redis-master-kill'))).toEqual([30_000, 60_000]);
  });

  test('a drill file can lengthen the target, but not shorten it', () => {
    expect(timesOf({ ...kill, limits: { patroni: { writableMs: 90_000 } } })).toEqual([90_000, 120_000]);
    expect(timesOf({ ...kill, limits: { patroni: { outageMs: 80_000 } } })).toEqual([80_000, 110_000]);
    expect(timesOf({ ...kill, limits: { patroni: { writableMs: 1 } } })).toEqual([60_000, 90_000]);
    const switchover = { ...drillById('patroni-switchover'), limits: { patroni: { writableMs: 90_000 } } };
    expect(timesOf(switchover)[1]).toBeGreaterThan(120_000);
  });

  test('the hold ignores the target if writes can only resume after healing', () => {
    expect(timesOf({ ...drillById('etcd-quorum-loss'), hold: 'recovered' })[0]).toBe(25_000);
    const both = [kill.breaks[0], { fault: { kind: 'kill' }, target: 'etcd.majority' }] as Drill['breaks'];
    expect(timesOf({ ...kill, breaks: both })[0]).toBe(25_000);
  });

  test('the watchdog deadline is at least 30 s after the hold ends', () => {
    const plan = planOf('etcd-quorum-loss');
    expect(holdDownMs(plan)).toBe(30_000);
    expect(watchdogDelayMs(plan)).toBeGreaterThanOrEqual(30_000 + 30_000);
    expect(holdDownMs(planOf('patroni-switchover'))).toBe(0);
    expect(watchdogDelayMs(planOf('patroni-switchover'))).toBeGreaterThanOrEqual(noHoldMs + 30_000);
  });
});
