import { describe, expect, test } from 'vitest';
import { drillCatalogue } from '../../../source/drills/plan/catalogue.ts';
import { findStalePlanReasons, planDrill } from '../../../source/drills/plan/plan.ts';
import { resolveDrillTargets } from '../../../source/drills/plan/targets.ts';
import {
  maxFaultHoldMs,
  recoveryTimeoutWithoutUndoMs,
  watchdogDelayMs,
} from '../../../source/systems/contract/drills/durations.ts';
import type {
  Drill,
  DrillPlan,
  DrillTarget,
  JournalEntry,
  TargetSelector,
} from '../../../source/systems/contract/drills/types.ts';
import type { HaproxyBackend } from '../../../source/systems/haproxy/stats.ts';
import { haproxyMember } from '../../helpers/proxies.ts';
import * as h from '../../helpers/snapshots.ts';
import { drillById, facts, planOf, stackStateOf, stackStateWith, withPatroniSettings } from '../stack-state.ts';

const namesOf = (selector: TargetSelector, state = stackStateWith()) =>
  resolveDrillTargets(selector, state).map((target) => target.name);

const blocker = (code: string, values: RegExp) => ({ code, text: expect.stringMatching(values) });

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
    [{ member: 'unknown' }, []],
  ])('%s', (selector, names) => {
    expect(namesOf(selector)).toEqual(names);
  });

  test('includes the member’s container', () => {
    expect(resolveDrillTargets('redis.master', stackStateWith())).toEqual([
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
  const blockersOf = ({ missing, missingCodes }: DrillPlan) =>
    missing.map((text, at) => ({ code: missingCodes?.[at], text }));
  const blockers = (id: string, ...modifiers: h.Modifier[]) => blockersOf(planOf(id, stackStateWith(...modifiers)));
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
    expect(blockers('patroni-leader-kill', h.stopped('patroni3'))).toEqual([
      blocker('precondition.unhealthy', /^Patroni .*degraded.*patroni3/),
    ]);
    expect(blockers('redis-master-kill', h.stopped('patroni3'))).toEqual([]);
  });

  test('a degraded etcd, if Patroni has to fail over', () => {
    expect(blockers('patroni-leader-kill', h.stopped('etcd1'))).toEqual([
      blocker('precondition.unhealthy', /^etcd .*degraded/),
    ]);
  });

  test('a Sentinel in TILT', () => {
    const tilt = h.withMemberStatus('sentinel', 'sentinel1', () => ({ tilt: true }));
    expect(blockers('redis-master-kill', tilt)).toContainEqual(blocker('precondition.failover-blocked', /TILT/));
    expect(blockers('patroni-leader-kill', tilt)).toEqual([]);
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
    const code = 'precondition.failover-blocked';
    expect(blockers('patroni-leader-kill', ...paused)).toContainEqual(blocker(code, /maintenance/));
    expect(blockers('patroni-leader-kill', ...scheduled)).toContainEqual(blocker(code, /2026-01-16T03:00:00Z/));
  });

  test('a member that missed the latest poll', () => {
    expect(blockers('redis-failover', h.silent('redis2', 2000))).toEqual([
      blocker('precondition.unhealthy', /^Redis .*degraded.*redis2.* 2 s/),
    ]);
  });

  test('an unreachable engine', () => {
    expect(planOf('redis-failover', stackStateWith(h.engineLost(1000))).missingCodes).toContain('no-engine');
  });

  test('a fault in the journal', () => {
    expect(blockersOf(planOf('cascade', stackStateWith(), { journal: [entry] }))).toEqual([
      blocker('precondition.unhealed-fault', /pause of patroni2.*paws-top heal/),
    ]);
  });

  test('another process that is running a drill or an action', () => {
    const during = (drill: string) => blockersOf(planOf('cascade', stackStateWith(), { running: { pid: 71, drill } }));
    expect(during('redis-failover')).toEqual([blocker('precondition.busy', /71 .*redis-failover/)]);
    expect(during('action')).toEqual([blocker('precondition.busy', /71 (?!.*drill)/)]);
  });

  test('a target container that is not running', () => {
    const drill = {
      ...drillById('network-loss'),
      breaks: [{ fault: { kind: 'kill' }, target: { member: 'redis3' } }],
    } as const;
    expect(blockersOf(planDrill(drill, stackStateWith(h.stopped('redis3')), facts))).toContainEqual(
      blocker('precondition.container-not-running', /redis3.*exited/),
    );
  });

  test('faults beyond the tolerance, unless the drill allows that', () => {
    const majority = [{ fault: { kind: 'kill' }, target: 'etcd.majority' }] as const;
    const drill = { ...drillById('etcd-leader-kill'), breaks: majority };
    expect(blockersOf(planDrill(drill, stackStateWith(), facts))).toEqual([
      blocker('precondition.beyond-tolerance', /^etcd .* 1 .* 2$/),
    ]);
    expect(planDrill({ ...drill, beyondTolerance: true }, stackStateWith(), facts).missing).toEqual([]);
  });

  test('a small stack that has no member to spare', () => {
    const small = stackStateOf(h.healthySnapshot({ profile: 'minimal' }));
    expect(blockersOf(planOf('patroni-leader-kill', small))).toEqual([
      blocker('precondition.beyond-tolerance', /Patroni/),
    ]);
    expect(blockersOf(planOf('patroni-switchover', small))).toEqual([blocker('precondition.no-candidate', /Patroni/)]);
  });

  test.each([
    ['redis-failover', { redis: 1 }, /Redis/],
    ['redis-switchover', { redis: 1 }, /Redis/],
    ['etcd-move-leader', { etcd: 1, etcdLeader: 'etcd1' }, /etcd/],
  ])('the lack of a failover candidate, for %s', (id, shape, system) => {
    const plan = planOf(id, stackStateOf(h.healthySnapshot({}, shape)));
    expect(blockersOf(plan)).toContainEqual(blocker('precondition.no-candidate', system));
  });

  test('a role that no member has', () => {
    const off = stackStateOf(h.healthySnapshot({}, { syncMode: 'off', syncStandbys: [] }));
    expect(blockersOf(planOf('patroni-standby-kill', off))).toEqual([
      blocker('precondition.no-target', /synchronous_mode/),
    ]);
  });

  test('missing or unchecked netem support, if the drill delays packets', () => {
    const delay = { fault: { kind: 'delay', ms: 50, jitterMs: 0 }, target: 'redis.replica' } as const;
    const drill = { ...drillById('sentinel-kill'), breaks: [delay] };
    expect(blockersOf(planDrill(drill, stackStateWith(), { ...facts, netem: false }))).toEqual([
      blocker('precondition.no-netem', /sch_netem/),
    ]);
    expect(planOf('slow-network', stackStateWith(), { netem: null }).missingCodes).toEqual(['precondition.not-ready']);
    expect(planOf('network-loss', stackStateWith(), { netem: null }).missing).toEqual([]);
  });
});

test('a confirmed plan is out of date if its target or the target’s container has changed', () => {
  const plan = planOf('patroni-leader-kill');
  const withTarget = (change: Partial<DrillTarget>): DrillPlan => ({
    ...plan,
    breaks: plan.breaks.map((injection) => ({
      ...injection,
      targets: injection.targets.map((target) => ({ ...target, ...change })),
    })),
  });
  const code = 'precondition.stack-changed';
  expect(findStalePlanReasons(plan, plan)).toEqual([]);
  expect(findStalePlanReasons(plan, withTarget({ name: 'patroni3' }))).toEqual([blocker(code, /patroni2.*patroni3/)]);
  expect(findStalePlanReasons(plan, withTarget({ containerId: 'new' }))).toEqual([
    blocker(code, /container.*patroni2/),
  ]);
});

describe('hold time and watchdog deadline', () => {
  const timesOf = (drill: Drill, state = stackStateWith()) => {
    const plan = planDrill(drill, state, facts);
    return [maxFaultHoldMs(plan), watchdogDelayMs(plan)];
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
    expect(maxFaultHoldMs(plan)).toBe(30_000);
    expect(watchdogDelayMs(plan)).toBeGreaterThanOrEqual(30_000 + 30_000);
    expect(maxFaultHoldMs(planOf('patroni-switchover'))).toBe(0);
    expect(watchdogDelayMs(planOf('patroni-switchover'))).toBeGreaterThanOrEqual(recoveryTimeoutWithoutUndoMs + 30_000);
  });
});

test.each([
  ['patroni-leader-kill', { patroni: null }, /no Patroni$/],
  ['etcd-move-leader', { etcd: null }, /no etcd$/],
  ['redis-switchover', { sentinel: null }, /no Sentinel$/],
  ['cascade', { patroni: null, etcd: null }, /no etcd and no Patroni$/],
])('%s names the systems that the stack lacks, and gives no other advice', (id, absent, text) => {
  const plan = planOf(id, stackStateOf(h.healthySnapshot(absent)));
  expect(plan).toMatchObject({ missing: [expect.stringMatching(text)], missingCodes: ['precondition.no-target'] });
});

test.each([
  ['patroni-switchover', 'none'],
  ['patroni-replica-kill', 'none'],
  ['patroni-leader-kill', 'as-configured'],
])('without synchronous mode, %s expects the loss %s', (id, loss) => {
  const state = stackStateWith(...withPatroniSettings({ synchronousMode: 'off' }));
  expect(planOf(id, state).drill.expects.patroni?.loss).toBe(loss);
});

test('a proxy is an entry point, unless it is known to serve something else', () => {
  function isMeasured(backend: Partial<HaproxyBackend>): boolean {
    const state = stackStateOf(h.healthySnapshot({ haproxy: [haproxyMember('patroni2', backend)] }));
    return 'haproxy' in planOf('patroni-leader-kill', state).drill.expects;
  }
  const servers = [{ name: 'web1', address: null, status: 'UP', sessions: 0, backup: false, check: null }];
  expect(isMeasured({ wants: null })).toBe(true);
  expect(isMeasured({ servers })).toBe(true);
  expect(isMeasured({ servers, wants: null })).toBe(false);
});
