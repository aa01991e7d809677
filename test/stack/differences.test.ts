import { describe, expect, test } from 'vitest';
import type { Report } from '../../source/model/report.ts';
import { assessSnapshot } from '../../source/stack/assess.ts';
import { eventsBetween } from '../../source/stack/differences.ts';
import type { PostgresServerStatus } from '../../source/systems/postgres/types.ts';
import type { RedisProbeResult } from '../../source/systems/redis/types.ts';
import * as h from '../helpers/snapshots.ts';
import { primary, snapshotOf } from '../systems/postgres/servers.ts';

const healthy = h.healthySnapshot();
const reportWith = (...modifiers: h.Modifier[]): Report => assessSnapshot(h.withChanges(healthy, ...modifiers));
/** Returns the events produced by the last of several reports. */
function between(...reports: readonly (Report | null)[]) {
  let last: ReturnType<typeof eventsBetween> | null = null;
  for (const next of reports) if (next !== null) last = eventsBetween(last?.known ?? null, next, 7);
  return last?.events ?? [];
}
/** Lists the events as `LEVEL CODE SUBJECT`. */
const eventLines = (...reports: readonly (Report | null)[]) =>
  between(...reports).map(({ level, code, subject }) => [level, code, subject ?? []].flat().join(' '));
const isNotVerdict = (line: string) => !line.includes(' verdict.');
/** Returns the events for a change, without the verdict events. */
const change = (...modifiers: h.Modifier[]) => eventLines(reportWith(), reportWith(...modifiers)).filter(isNotVerdict);
const recovery = (...modifiers: h.Modifier[]) =>
  eventLines(reportWith(...modifiers), reportWith()).filter(isNotVerdict);
/** Returns the text of the event with this code, to check the values in it. */
const textOf = (code: string, ...reports: readonly Report[]) =>
  between(...reports).find((event) => event.code === code)?.text;
const patroniAll = (modify: Parameters<typeof h.withMemberStatus<'patroni'>>[2]) =>
  ['patroni1', 'patroni2', 'patroni3'].map((name) => h.withMemberStatus('patroni', name, modify));

test('the first report produces only a "watching" event', () => {
  expect(between(null, reportWith())).toEqual([
    {
      at: 7,
      source: 'paws-top',
      subject: null,
      level: 'info',
      code: 'monitor.started',
      text: expect.stringMatching(/paws.* ok.* 13 /),
    },
  ]);
  expect(between(null, reportWith(h.stopped('redis2')))).toMatchObject([
    { level: 'warning', code: 'monitor.started', text: expect.stringContaining('degraded') },
  ]);
});

test('before the first inspection, the "watching" event names a problem, but does not say ok', () => {
  const readText = (report: Report) => eventsBetween(null, report, 7, { awaitsInspection: true }).events[0]?.text;
  expect(readText(reportWith())).toBe('watching paws: 13 containers');
  expect(readText(reportWith(h.stopped('redis2')))).toContain('degraded');
});

test('no events are produced when nothing changed', () => {
  expect(between(reportWith(), reportWith())).toEqual([]);
  const later = assessSnapshot({ ...healthy, at: healthy.at + 400 });
  expect(between(reportWith(), later)).toEqual([]);
});

describe('containers', () => {
  const backend = (fields: Parameters<typeof h.withContainerFields>[1]) => h.withContainerFields('backend', fields);
  const row: [string, h.Modifier, string[]][] = [
    ['killed', backend({ state: 'exited', exitCode: 137 }), ['bad container.killed backend']],
    ['failed', backend({ state: 'exited', exitCode: 2 }), ['bad container.failed backend']],
    ['stopped', backend({ state: 'exited', exitCode: 0 }), ['info container.stopped backend']],
    ['paused', backend({ state: 'paused' }), ['warning container.paused backend']],
    ['restarting', backend({ state: 'restarting', exitCode: 1 }), ['warning container.restarting backend']],
    ['missing', backend({ state: 'missing' }), ['bad container.missing backend']],
    ['unhealthy', backend({ health: 'unhealthy' }), ['bad container.unhealthy backend']],
    ['restarted', backend({ restarts: 1 }), ['warning container.restarted backend']],
    ['restarted manually', backend({ startedAt: h.now - 500 }), ['warning container.restarted backend']],
    ['recreated', backend({ id: 'other' }), ['info container.recreated backend']],
    [
      'gone',
      (snapshot) => ({ ...snapshot, containers: snapshot.containers.slice(0, -1) }),
      ['info container.removed backend'],
    ],
    [
      'new',
      (snapshot) => ({ ...snapshot, containers: [...snapshot.containers, h.container('extra', null)] }),
      ['info container.appeared extra'],
    ],
  ];
  test.each(row)('%s', (_, modifier, events) => {
    expect(change(modifier)).toEqual(events);
  });

  test.each(['exited', 'restarting'] as const)('the event for the state %s has the exit code', (state) => {
    expect(between(reportWith(), reportWith(backend({ state, exitCode: 2 })))[0]?.text).toContain('exit 2');
  });

  test('setting the system clock back or forward is not reported as a restart', () => {
    const set = assessSnapshot({ ...healthy, at: healthy.at - 3_600_000 });
    expect(eventLines(reportWith(), set).join()).not.toContain('restarted');
    expect(eventLines(set, reportWith()).join()).not.toContain('restarted');
  });

  test('recoveries are reported', () => {
    expect(recovery(backend({ state: 'exited', exitCode: 137 }))).toEqual(['good container.started backend']);
    expect(recovery(backend({ state: 'paused' }))).toEqual(['good container.resumed backend']);
    expect(recovery(backend({ health: 'starting' }))).toEqual(['good container.healthy backend']);
  });
});

describe('members', () => {
  test('a stopped member is reported once, by its container event', () => {
    expect(change(h.stopped('patroni3'))).toEqual(['bad container.killed patroni3']);
    expect(recovery(h.stopped('patroni3'))).toEqual([
      'good container.started patroni3',
      'good container.healthy patroni3',
      'good patroni.member-responsive patroni3',
      'good patroni.streaming patroni3',
    ]);
  });

  test('a hung member is reported once its probe has failed, not while it is only late', () => {
    expect(change(h.silent('redis2', 2000))).toEqual([]);
    expect(change(h.silent('redis2'))).toEqual(['bad redis.member-unresponsive redis2']);
    expect(textOf('redis.member-unresponsive', reportWith(), reportWith(h.silent('redis2')))).toContain('1000 ms');
    expect(recovery(h.silent('redis2'))).toEqual(['good redis.member-responsive redis2']);
  });

  test('the first response of a new member is reported', () => {
    expect(recovery(h.starting('sentinel3'))).toContain('good sentinel.member-responsive sentinel3');
  });
});

describe('etcd', () => {
  test('reports a new leader with its term', () => {
    const elected = ['etcd1', 'etcd3'].map((name) =>
      h.withMemberStatus('etcd', name, () => ({ leaderId: h.etcdId('etcd1'), term: 5 })),
    );
    expect(change(h.stopped('etcd2'), ...elected)).toContain('info etcd.leader-changed etcd1');
    expect(textOf('etcd.leader-changed', reportWith(), reportWith(h.stopped('etcd2'), ...elected))).toContain('4→5');
  });

  test('reports the loss and recovery of the quorum', () => {
    const lost = [h.stopped('etcd1'), h.stopped('etcd3'), h.leaderless('etcd2')];
    expect(change(...lost)).toEqual(expect.arrayContaining(['bad etcd.quorum-lost', 'bad etcd.leader-lost']));
    expect(textOf('etcd.quorum-lost', reportWith(), reportWith(...lost))).toContain('0/3');
    expect(recovery(...lost)).toEqual(
      expect.arrayContaining(['good etcd.quorum-restored', 'info etcd.leader-changed etcd2']),
    );
  });

  test('reports the recovery of the quorum once, even if a leader is seen before a restarted member answers', () => {
    const lost = reportWith(h.stopped('etcd1'), h.stopped('etcd3'), h.leaderless('etcd2'));
    const elected = reportWith(h.silent('etcd1'), h.stopped('etcd3'));
    expect(elected.etcd).toMatchObject({ leader: 'etcd2', quorum: { healthy: 1, needed: 2 } });
    expect(eventLines(lost, elected)).toContain('good etcd.quorum-restored');
    expect(eventLines(lost, elected, reportWith())).not.toContain('good etcd.quorum-restored');
  });

  test('reports a new term under the same leader, and raised and cleared alarms', () => {
    const voted = ['etcd1', 'etcd2', 'etcd3'].map((name) => h.withMemberStatus('etcd', name, () => ({ term: 6 })));
    expect(change(...voted)).toEqual(['info etcd.term-changed']);
    expect(textOf('etcd.term-changed', reportWith(), reportWith(...voted))).toContain('4→6');
    const full = h.withMemberStatus('etcd', 'etcd1', ({ memberId }) => ({ alarms: [{ memberId, alarm: 'NOSPACE' }] }));
    expect(change(full)).toEqual(['bad etcd.alarm-raised etcd1']);
    expect(textOf('etcd.alarm-raised', reportWith(), reportWith(full))).toContain('NOSPACE');
    expect(recovery(full)).toEqual(['good etcd.alarm-cleared etcd1']);
  });
});

describe('patroni', () => {
  test('reports the loss of the leader, then a new leader on the next timeline', () => {
    expect(change(h.noLeader)).toEqual(expect.arrayContaining(['bad patroni.leader-lost', 'bad patroni.not-writable']));
    const next = assessSnapshot(
      h.healthySnapshot({}, { patroniLeader: 'patroni1', syncStandbys: ['patroni3'], timeline: 8 }),
    );
    expect(eventLines(reportWith(h.noLeader), next)).toEqual(
      expect.arrayContaining(['info patroni.leader-changed patroni1', 'good patroni.writable patroni1']),
    );
    expect(eventLines(reportWith(), next)).toEqual(
      expect.arrayContaining(['info patroni.leader-changed patroni1', 'info patroni.sync-standby-changed']),
    );
    expect(textOf('patroni.leader-changed', reportWith(h.noLeader), next)).toContain('7→8');
    expect(textOf('patroni.sync-standby-changed', reportWith(), next)).toContain('patroni1 → patroni3');
  });

  test('reports the loss and return of the sync standby', () => {
    const none = patroniAll((status) => ({
      syncStandby: false,
      cluster: status.cluster && {
        ...status.cluster,
        members: status.cluster.members.map((row) => ({ ...row, role: row.role === 'leader' ? 'leader' : 'replica' })),
      },
    }));
    expect(change(...none)).toContain('warning patroni.sync-standby-lost');
    expect(recovery(...none)).toContain('info patroni.sync-standby-changed');
  });

  test('reports a pause, a replica that stops streaming, and a pending restart', () => {
    const pause = h.withMemberStatus('patroni', 'patroni2', () => ({ paused: true }));
    expect(change(pause)).toEqual(['warning patroni.maintenance-on']);
    expect(recovery(pause)).toEqual(['good patroni.maintenance-off']);
    const cut = h.withMemberStatus('patroni', 'patroni3', () => ({ state: 'running', replicationState: null }));
    expect(change(cut)).toEqual(['warning patroni.not-streaming patroni3']);
    expect(recovery(cut)).toEqual(['good patroni.streaming patroni3']);
    expect(change(h.withMemberStatus('patroni', 'patroni3', () => ({ pendingRestart: true })))).toEqual([
      'info patroni.restart-pending patroni3',
    ]);
  });
});

describe('redis and its Sentinels', () => {
  const isMaster = (): Partial<RedisProbeResult> => ({ role: 'master', masterAddress: null, link: null });

  test('reports the loss of the master and the new master', () => {
    expect(change(h.stopped('redis1'))).toEqual(['bad container.killed redis1', 'bad redis.leader-lost']);
    const next = assessSnapshot(h.withChanges(h.healthySnapshot({}, { redisMaster: 'redis3' })));
    expect(eventLines(reportWith(), next)).toContain('info redis.leader-changed redis3');
    expect(textOf('redis.leader-changed', reportWith(), next)).toContain('redis1');
    expect(eventLines(reportWith(h.stopped('redis1')), next)).toContain('info redis.leader-changed redis3');
  });

  test('reports a split brain with two masters, and its end', () => {
    const split = h.withMemberStatus('redis', 'redis3', isMaster);
    expect(change(split)).toEqual(['bad redis.split-brain']);
    expect(textOf('redis.split-brain', reportWith(), reportWith(split))).toContain('redis1 and redis3');
    expect(recovery(split)).toEqual(['good redis.split-brain-resolved']);
  });

  test('reports a replication link going down and up', () => {
    const cut = h.withMemberStatus('redis', 'redis2', () => ({ link: 'down' }));
    expect(change(cut)).toEqual(['warning redis.link-lost redis2']);
    expect(recovery(cut)).toEqual(['good redis.link-restored redis2']);
  });

  test('a link that was not seen to be up is not called lost', () => {
    const withLink = (link: string | null) => reportWith(h.withMemberStatus('redis', 'redis2', () => ({ link })));
    expect(textOf('redis.link-lost', withLink('up'), withLink('down'))).toContain('lost its link');
    expect(textOf('redis.link-lost', withLink(null), withLink('down'))).toContain('has no link');
  });

  test('reports s_down and o_down being set and cleared', () => {
    const opinion = (name: string, odown: boolean) =>
      h.withMemberStatus('sentinel', name, (status) => ({
        masters: status.masters.map((master) => ({ ...master, sdown: true, odown })),
      }));
    const both = [opinion('sentinel1', true), opinion('sentinel2', true)];
    expect(change(...both)).toEqual(['bad sentinel.sdown redis1', 'bad sentinel.odown redis1']);
    expect(textOf('sentinel.odown', reportWith(), reportWith(...both))).toContain('sentinel1 and sentinel2');
    expect(recovery(...both)).toEqual(['good sentinel.sdown-cleared redis1', 'good sentinel.odown-cleared redis1']);
  });

  test('reports disagreement between Sentinels, TILT mode and a lost majority', () => {
    const other = h.withMemberStatus('sentinel', 'sentinel3', (status) => ({
      masters: status.masters.map((master) => ({ ...master, address: h.redisAddress('redis2') })),
    }));
    expect(change(other)).toEqual(['warning sentinel.leader-disagreement']);
    expect(textOf('sentinel.leader-disagreement', reportWith(), reportWith(other))).toMatch(
      /sentinel3.*redis2.*redis1/,
    );
    expect(recovery(other)).toEqual(['good sentinel.leader-agreed']);
    const tilt = h.withMemberStatus('sentinel', 'sentinel2', () => ({ tilt: true }));
    expect(change(tilt)).toEqual(['bad sentinel.tilt-entered sentinel2']);
    expect(recovery(tilt)).toEqual(['good sentinel.tilt-exited sentinel2']);
    expect(change(h.stopped('sentinel1'), h.stopped('sentinel2'))).toContain('bad sentinel.quorum-lost');
    expect(recovery(h.stopped('sentinel1'), h.stopped('sentinel2'))).toContain('good sentinel.quorum-restored');
  });
});

describe("while a system's state is unknown", () => {
  const allUnresponsive = (system: string) => [1, 2, 3].map((number) => h.silent(`${system}${number}`));
  test.each(['etcd', 'patroni', 'redis', 'sentinel'])(
    '%s: no leader change is reported when all members stop responding or respond again',
    (system) => {
      const silent = reportWith(...allUnresponsive(system));
      expect(eventLines(reportWith(), silent).filter((text) => !/member-unresponsive|verdict/.test(text))).toEqual([]);
      expect(
        eventLines(reportWith(), silent, reportWith()).filter((text) => !/member-responsive|verdict/.test(text)),
      ).toEqual([]);
    },
  );

  test('changes are reported afterwards, relative to the last known state', () => {
    const [first, second] = [reportWith(...allUnresponsive('patroni')), reportWith(...allUnresponsive('patroni'))];
    expect(eventLines(reportWith(), first, second)).toEqual([]);
    const next = assessSnapshot(
      h.healthySnapshot({}, { patroniLeader: 'patroni1', syncStandbys: ['patroni2'], timeline: 8 }),
    );
    expect(eventLines(reportWith(), first, second, next)).toEqual(
      expect.arrayContaining(['info patroni.leader-changed patroni1', 'info patroni.sync-standby-changed']),
    );
    expect(textOf('patroni.leader-changed', reportWith(), first, second, next)).toContain('7→8');
    expect(textOf('patroni.sync-standby-changed', reportWith(), first, second, next)).toContain('patroni1 → patroni2');
  });

  test('briefly unknown writability produces no event, but a changed value does', () => {
    const unsure = () => reportWith(h.postgres('patroni2', { replication: [] }));
    const [first, second] = [unsure(), unsure()];
    expect(first.patroni?.writable).toBeNull();
    const writable = (...reports: readonly Report[]) =>
      eventLines(...reports).filter((text) => text.includes('writable'));
    expect([...writable(reportWith(), first), ...writable(reportWith(), first, reportWith())]).toEqual([]);
    const readOnly = reportWith(h.postgres('patroni2', { readOnly: true }));
    expect(writable(readOnly, second)).toEqual([]);
    expect(writable(readOnly, second, reportWith())).toEqual(['good patroni.writable patroni2']);
  });

  test('the state is also unknown when some members are stopped and the rest are unresponsive', () => {
    const silent = reportWith(h.stopped('etcd1'), h.silent('etcd2'), h.silent('etcd3'));
    expect(silent.etcd).toMatchObject({ verdict: 'degraded', leader: null });
    expect(eventLines(reportWith(), silent).join()).not.toContain('leader-lost');
  });

  test('Sentinels without a majority are not reported as recovered when they stop responding', () => {
    const few = reportWith(h.stopped('sentinel1'), h.stopped('sentinel2'));
    const silent = reportWith(...allUnresponsive('sentinel'));
    expect(eventLines(few, silent).join()).not.toContain('quorum-restored');
    expect(eventLines(few, silent, reportWith())).toContain('good sentinel.quorum-restored');
  });

  test('nor are they when a second Sentinel runs again, but has yet to answer', () => {
    const few = reportWith(h.stopped('sentinel1'), h.stopped('sentinel2'));
    const undecided = reportWith(h.stopped('sentinel1'), h.silent('sentinel2'));
    expect(undecided.sentinel?.verdict).toBe('degraded');
    expect(eventLines(few, undecided).join()).not.toContain('quorum-restored');
    expect(eventLines(few, undecided, reportWith())).toContain('good sentinel.quorum-restored');
  });
});

test('a new etcd leader is reported even if only one of the three members is monitored', () => {
  const reportOfOne = (...modifiers: h.Modifier[]): Report => {
    const snapshot = h.withChanges(healthy, ...modifiers);
    return assessSnapshot({ ...snapshot, etcd: snapshot.etcd?.slice(0, 1) ?? null });
  };
  const leaderless = reportOfOne(h.withMemberStatus('etcd', 'etcd1', (status) => ({ ...status, leaderId: null })));
  const elected = reportOfOne();
  expect(leaderless.etcd?.verdict).toBe('down');
  expect(elected.etcd?.quorum).toMatchObject({ healthy: 1, needed: 2 });
  expect(between(leaderless, elected).map(({ code }) => code)).toContain('etcd.leader-changed');
});

test('a stale reading of the old master is not reported as a split brain with the new master', () => {
  const before = h.withChanges(healthy, h.stopped('redis1'));
  const after = h.withChanges(h.healthySnapshot({}, { redisMaster: 'redis3' }), h.twoMasters('redis1'));
  const redis1Before = after.redis?.map((row) =>
    row.name === 'redis1' ? { ...row, reading: { ...row.reading, at: h.now - 900 } } : row,
  );
  expect(
    eventLines(assessSnapshot(before), assessSnapshot({ ...after, redis: redis1Before ?? null })).join(),
  ).not.toContain('split-brain');
});

describe('the verdict', () => {
  const verdicts = (...reports: readonly Report[]) =>
    between(...reports).flatMap(({ code, text, fact, whole = null }) =>
      fact?.topic.startsWith('verdict') ? [{ code, text, ...fact, whole }] : [],
    );

  test('a verdict change comes last, as one event if one system caused it', () => {
    expect(between(reportWith(), reportWith(h.stopped('redis2'))).at(-1)).toEqual({
      at: 7,
      source: 'paws-top',
      system: 'redis',
      subject: 'redis2',
      level: 'warning',
      code: 'verdict.changed',
      text: expect.stringContaining(`ok → degraded: ${reportWith(h.stopped('redis2')).verdict.reasons[0]?.text}`),
      fact: { topic: 'verdict.redis', value: 'degraded' },
      whole: 'degraded',
      implies: [{ topic: 'verdict', value: 'degraded' }],
    });
    expect(eventLines(reportWith(h.stopped('redis2')), reportWith()).at(-1)).toBe('good verdict.changed');
  });

  test('a change in several systems gives one event each, and an overall event that repeats no reason', () => {
    const broken = reportWith(h.stopped('redis2'), h.stopped('etcd3'));
    expect(verdicts(reportWith(), broken)).toMatchObject([
      {
        topic: 'verdict.etcd',
        value: 'degraded',
        whole: null,
        text: expect.stringMatching(/etcd3/),
      },
      {
        topic: 'verdict.redis',
        value: 'degraded',
        whole: null,
        text: expect.stringMatching(/redis2/),
      },
      {
        topic: 'verdict',
        value: 'degraded',
        whole: 'degraded',
        code: 'verdict.stack-changed',
        text: expect.not.stringMatching(/etcd3|redis2/),
      },
    ]);
  });

  test('when one system recovers first, the overall verdict is reported only if it changes, with the remaining reason', () => {
    const [both, one] = [reportWith(h.stopped('redis2'), h.stopped('etcd3')), reportWith(h.stopped('etcd3'))];
    expect(verdicts(both, one)).toMatchObject([{ topic: 'verdict.redis', value: 'ok', whole: null }]);
    const worse = reportWith(h.stopped('etcd1'), h.stopped('etcd2'), h.stopped('redis2'));
    const better = verdicts(worse, reportWith(h.stopped('redis2')));
    expect(better.at(-1)).toMatchObject({ whole: 'degraded', text: expect.stringMatching(/down → degraded: redis2/) });
  });

  test('removing an unhealthy system is reported and ends its incident, and removing a healthy one is not reported', () => {
    const gone = reportWith((snapshot) => ({ ...snapshot, sentinel: null }));
    const left = { topic: 'verdict.sentinel', value: null, whole: 'ok', code: 'verdict.component-removed' };
    expect(verdicts(reportWith(h.stopped('sentinel2')), gone)).toMatchObject([left]);
    expect(verdicts(reportWith(), gone)).toEqual([]);
  });

  test('changes while the engine was unreachable are reported afterwards, relative to the last known state', () => {
    const [first, second] = [reportWith(h.engineLost(5_000)), reportWith(h.stopped('redis2'), h.engineLost(5_000))];
    expect(verdicts(reportWith(), first).map(({ topic }) => topic)).toEqual(['verdict.engine']);
    expect(verdicts(reportWith(), first, second)).toEqual([]);
    expect(verdicts(reportWith(), first, second, reportWith(h.stopped('redis2')))).toMatchObject([
      { code: 'engine.reconnected' },
      { topic: 'verdict.redis', value: 'degraded', text: expect.stringContaining('ok → degraded') },
      { topic: 'verdict', value: 'degraded', text: expect.stringContaining('unknown → degraded') },
    ]);
  });
});

test('losing and regaining the engine produce one event each', () => {
  const lost = eventLines(reportWith(), reportWith(h.engineLost(500)));
  expect(lost).toEqual(['bad engine.disconnected']);
  expect(textOf('engine.disconnected', reportWith(), reportWith(h.engineLost(500)))).toContain('Docker daemon');
  expect(eventLines(reportWith(h.engineLost(500)), reportWith())).toEqual(['good engine.reconnected']);
});

test('no failure produces the same event text twice', () => {
  const breaks = healthy.containers
    .filter((container) => container.role !== 'backend')
    .flatMap((container) => [h.stopped, h.paused, h.silent, h.missing].map((how) => how(container.service ?? '')));
  for (const modifier of breaks) {
    const texts = between(reportWith(), reportWith(modifier)).map(({ text }) => text);
    expect(new Set(texts).size).toBe(texts.length);
    expect(texts.length).toBeGreaterThan(0);
  }
});

test('a recovery names what ended, and claims redundancy only if the tolerance has risen', () => {
  const recoveryFrom = (changes: Partial<PostgresServerStatus>) =>
    textOf('verdict.changed', ...[changes, {}].map((status) => assessSnapshot(snapshotOf(primary('db', status)))));
  expect(recoveryFrom({ held: { locks: { sessions: 1, ms: 10_000, by: null } } })).toMatch(/lock wait ended$/);
  expect(recoveryFrom({ readOnly: true })).toMatch(/resolved: .*read-only/);
});
