import { describe, expect, test } from 'vitest';
import type { RedisProbeResult } from '../../source/base/usage.ts';
import { report } from '../../source/stack/assess.ts';
import { eventsBetween } from '../../source/stack/differences.ts';
import type { Report } from '../../source/stack/report.ts';
import * as h from '../helpers/snapshots.ts';

const healthy = h.healthySnapshot();
const reportWith = (...modifiers: h.Modifier[]): Report => report(h.having(healthy, ...modifiers));
/** Returns the events produced by the last of several reports. */
function between(...reports: readonly (Report | null)[]) {
  let last: ReturnType<typeof eventsBetween> | null = null;
  for (const next of reports) if (next !== null) last = eventsBetween(last?.known ?? null, next, 7);
  return last?.events ?? [];
}
const eventLines = (...reports: readonly (Report | null)[]) =>
  between(...reports).map((event) => `${event.level} ${event.source}: ${event.text}`);
/** Returns the events for a change, without the verdict events. */
const change = (...modifiers: h.Modifier[]) =>
  eventLines(reportWith(), reportWith(...modifiers)).filter((text) => !text.includes('paws-top:'));
const recovery = (...modifiers: h.Modifier[]) =>
  eventLines(reportWith(...modifiers), reportWith()).filter((text) => !text.includes('paws-top:'));
const patroniAll = (modify: Parameters<typeof h.withMemberStatus<'patroni'>>[2]) =>
  ['patroni1', 'patroni2', 'patroni3'].map((name) => h.withMemberStatus('patroni', name, modify));

test('the first report produces only a "watching" event', () => {
  expect(between(null, reportWith())).toEqual([
    { at: 7, source: 'paws-top', subject: null, level: 'info', text: 'watching paws: ok, 13 containers' },
  ]);
  expect(eventLines(null, reportWith(h.stopped('redis2')))).toEqual([
    'warning paws-top: watching paws: degraded, 13 containers',
  ]);
});

test('no events are produced when nothing changed', () => {
  expect(between(reportWith(), reportWith())).toEqual([]);
  const later = report({ ...healthy, at: healthy.at + 400 });
  expect(between(reportWith(), later)).toEqual([]);
});

describe('containers', () => {
  const backend = (fields: Parameters<typeof h.withContainerFields>[1]) => h.withContainerFields('backend', fields);
  const row: [string, h.Modifier, string[]][] = [
    ['killed', backend({ state: 'exited', exitCode: 137 }), ['bad docker: backend killed (exit 137)']],
    ['failed', backend({ state: 'exited', exitCode: 2 }), ['bad docker: backend failed (exit 2)']],
    ['stopped', backend({ state: 'exited', exitCode: 0 }), ['info docker: backend stopped (exit 0)']],
    ['paused', backend({ state: 'paused' }), ['warning docker: backend paused']],
    ['restarting', backend({ state: 'restarting', exitCode: 1 }), ['warning docker: backend restarting (exit 1)']],
    ['missing', backend({ state: 'missing' }), ['bad docker: backend removed, and missing']],
    ['unhealthy', backend({ health: 'unhealthy' }), ['bad docker: backend unhealthy']],
    ['restarted', backend({ restarts: 1 }), ['warning docker: backend restarted']],
    ['restarted by hand', backend({ startedAt: h.now - 500 }), ['warning docker: backend restarted']],
    ['recreated', backend({ id: 'other' }), ['info docker: backend recreated']],
    [
      'gone',
      (snapshot) => ({ ...snapshot, containers: snapshot.containers.slice(0, -1) }),
      ['info docker: backend removed'],
    ],
    [
      'new',
      (snapshot) => ({ ...snapshot, containers: [...snapshot.containers, h.container('extra', null)] }),
      ['info docker: extra appeared'],
    ],
  ];
  test.each(row)('%s', (_, modifier, events) => {
    expect(change(modifier)).toEqual(events);
  });

  test('setting the system clock back or forward is not reported as a restart', () => {
    const set = report({ ...healthy, at: healthy.at - 3_600_000 });
    expect(eventLines(reportWith(), set).join()).not.toContain('restarted');
    expect(eventLines(set, reportWith()).join()).not.toContain('restarted');
  });

  test('recoveries are reported', () => {
    expect(recovery(backend({ state: 'exited', exitCode: 137 }))).toEqual(['good docker: backend started']);
    expect(recovery(backend({ state: 'paused' }))).toEqual(['good docker: backend resumed']);
    expect(recovery(backend({ health: 'starting' }))).toEqual(['good docker: backend healthy']);
  });
});

describe('members', () => {
  test('a stopped member is reported once, by its container event', () => {
    expect(change(h.stopped('patroni3'))).toEqual(['bad docker: patroni3 killed (exit 137)']);
    expect(recovery(h.stopped('patroni3'))).toEqual([
      'good docker: patroni3 started',
      'good docker: patroni3 healthy',
      'good patroni: patroni3 answers again',
      'good patroni: patroni3 streams',
    ]);
  });

  test('a hung member is reported once its probe has failed, not while it is only late', () => {
    expect(change(h.silent('redis2', 2000))).toEqual([]);
    expect(change(h.silent('redis2'))).toEqual(['bad redis: redis2 does not answer: no answer within 1000 ms']);
    expect(recovery(h.silent('redis2'))).toEqual(['good redis: redis2 answers again']);
  });

  test('the first response of a new member is reported', () => {
    expect(recovery(h.starting('sentinel3'))).toContain('good sentinel: sentinel3 answers');
  });
});

describe('etcd', () => {
  test('reports a new leader with its term', () => {
    const elected = ['etcd1', 'etcd3'].map((name) =>
      h.withMemberStatus('etcd', name, () => ({ leaderId: h.etcdId('etcd1'), term: 5 })),
    );
    expect(change(h.stopped('etcd2'), ...elected)).toContain('info etcd: etcd1 leads · term 4→5');
  });

  test('reports the loss and recovery of the quorum', () => {
    const lost = [h.stopped('etcd1'), h.stopped('etcd3'), h.leaderless('etcd2')];
    expect(change(...lost)).toEqual(expect.arrayContaining(['bad etcd: quorum lost · 0/3', 'bad etcd: no leader']));
    expect(recovery(...lost)).toEqual(
      expect.arrayContaining(['good etcd: quorum back · 3/3', 'info etcd: etcd2 leads · term 5→4']),
    );
  });

  test('reports a new term under the same leader, and raised and cleared alarms', () => {
    const voted = ['etcd1', 'etcd2', 'etcd3'].map((name) => h.withMemberStatus('etcd', name, () => ({ term: 6 })));
    expect(change(...voted)).toEqual(['info etcd: term 4→6']);
    const full = h.withMemberStatus('etcd', 'etcd1', ({ memberId }) => ({ alarms: [{ memberId, alarm: 'NOSPACE' }] }));
    expect(change(full)).toEqual(['bad etcd: etcd1 raised NOSPACE']);
    expect(recovery(full)).toEqual(['good etcd: etcd1 cleared NOSPACE']);
  });
});

describe('patroni', () => {
  test('reports the loss of the leader, then a new leader on the next timeline', () => {
    expect(change(h.noLeader)).toEqual(expect.arrayContaining(['bad patroni: no leader', 'bad patroni: not writable']));
    const next = report(h.healthySnapshot({}, { patroniLeader: 'patroni1', syncStandbys: ['patroni3'], timeline: 8 }));
    expect(eventLines(reportWith(h.noLeader), next)).toEqual(
      expect.arrayContaining(['info patroni: patroni1 leads · TL 7→8', 'good patroni: patroni1 is writable']),
    );
    expect(eventLines(reportWith(), next)).toEqual(
      expect.arrayContaining([
        'info patroni: patroni1 leads · TL 7→8',
        'info patroni: sync standby patroni1 → patroni3',
      ]),
    );
  });

  test('reports the loss and return of the sync standby', () => {
    const none = patroniAll((status) => ({
      syncStandby: false,
      cluster: status.cluster && {
        ...status.cluster,
        members: status.cluster.members.map((row) => ({ ...row, role: row.role === 'leader' ? 'leader' : 'replica' })),
      },
    }));
    expect(change(...none)).toContain('warning patroni: no sync standby');
    expect(recovery(...none)).toContain('info patroni: sync standby patroni1');
  });

  test('reports a pause, a replica that stops streaming, and a pending restart', () => {
    const pause = h.withMemberStatus('patroni', 'patroni2', () => ({ paused: true }));
    expect(change(pause)).toEqual(['warning patroni: paused: no automatic failover']);
    expect(recovery(pause)).toEqual(['good patroni: resumed']);
    const cut = h.withMemberStatus('patroni', 'patroni3', () => ({ state: 'running', replicationState: null }));
    expect(change(cut)).toEqual(['warning patroni: patroni3 does not stream (running)']);
    expect(recovery(cut)).toEqual(['good patroni: patroni3 streams']);
    expect(change(h.withMemberStatus('patroni', 'patroni3', () => ({ pendingRestart: true })))).toEqual([
      'info patroni: patroni3 waits for a restart',
    ]);
  });
});

describe('redis and its Sentinels', () => {
  const isMaster = (): Partial<RedisProbeResult> => ({ role: 'master', masterAddress: null, link: null });

  test('reports the loss of the master and the new master', () => {
    expect(change(h.stopped('redis1'))).toEqual(['bad docker: redis1 killed (exit 137)', 'bad redis: no master']);
    const next = report(h.having(h.healthySnapshot({}, { redisMaster: 'redis3' })));
    expect(eventLines(reportWith(), next)).toContain('info redis: redis3 is master (was redis1)');
    expect(eventLines(reportWith(h.stopped('redis1')), next)).toContain('info redis: redis3 is master');
  });

  test('reports a split brain with two masters, and its end', () => {
    const split = h.withMemberStatus('redis', 'redis3', isMaster);
    expect(change(split)).toEqual(['bad redis: redis1 and redis3 are both master']);
    expect(recovery(split)).toEqual(['good redis: one master again: redis1']);
  });

  test('reports a replication link going down and up', () => {
    const cut = h.withMemberStatus('redis', 'redis2', () => ({ link: 'down' }));
    expect(change(cut)).toEqual(['warning redis: redis2 lost its link to the master']);
    expect(recovery(cut)).toEqual(['good redis: redis2 is linked again']);
  });

  test('reports s_down and o_down being set and cleared', () => {
    const opinion = (name: string, odown: boolean) =>
      h.withMemberStatus('sentinel', name, (status) => ({
        masters: status.masters.map((master) => ({ ...master, sdown: true, odown })),
      }));
    const both = [opinion('sentinel1', true), opinion('sentinel2', true)];
    expect(change(...both)).toEqual([
      'bad sentinel: +s_down redis1 · sentinel1 and sentinel2',
      'bad sentinel: +o_down redis1 · sentinel1 and sentinel2',
    ]);
    expect(recovery(...both)).toEqual([
      'good sentinel: −s_down redis1 · sentinel1 and sentinel2',
      'good sentinel: −o_down redis1 · sentinel1 and sentinel2',
    ]);
  });

  test('reports disagreement between Sentinels, TILT mode and a lost majority', () => {
    const other = h.withMemberStatus('sentinel', 'sentinel3', (status) => ({
      masters: status.masters.map((master) => ({ ...master, address: h.redisAddress('redis2') })),
    }));
    expect(change(other)).toEqual(['warning sentinel: sentinel3 says redis2, the others redis1']);
    expect(recovery(other)).toEqual(['good sentinel: Sentinels agree on redis1']);
    const tilt = h.withMemberStatus('sentinel', 'sentinel2', () => ({ tilt: true }));
    expect(change(tilt)).toEqual(['bad sentinel: sentinel2 is in TILT']);
    expect(recovery(tilt)).toEqual(['good sentinel: sentinel2 has left TILT']);
    expect(change(h.stopped('sentinel1'), h.stopped('sentinel2'))).toContain(
      'bad sentinel: too few Sentinels to fail over · 1/3',
    );
    expect(recovery(h.stopped('sentinel1'), h.stopped('sentinel2'))).toContain(
      'good sentinel: Sentinels can fail over again',
    );
  });
});

describe("while a system's state is unknown", () => {
  const allUnresponsive = (system: string) => [1, 2, 3].map((number) => h.silent(`${system}${number}`));
  test.each(['etcd', 'patroni', 'redis', 'sentinel'])(
    '%s: no leader change is reported when all members stop responding or respond again',
    (system) => {
      const silent = reportWith(...allUnresponsive(system));
      expect(eventLines(reportWith(), silent).filter((text) => !/does not answer|paws-top/.test(text))).toEqual([]);
      expect(
        eventLines(reportWith(), silent, reportWith()).filter((text) => !/answers again|paws-top/.test(text)),
      ).toEqual([]);
    },
  );

  test('changes are reported afterwards, relative to the last known state', () => {
    const [first, second] = [reportWith(...allUnresponsive('patroni')), reportWith(...allUnresponsive('patroni'))];
    expect(eventLines(reportWith(), first, second)).toEqual([]);
    const next = report(h.healthySnapshot({}, { patroniLeader: 'patroni1', syncStandbys: ['patroni2'], timeline: 8 }));
    expect(eventLines(reportWith(), first, second, next)).toEqual(
      expect.arrayContaining([
        'info patroni: patroni1 leads · TL 7→8',
        'info patroni: sync standby patroni1 → patroni2',
      ]),
    );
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
    expect(writable(readOnly, second, reportWith())).toEqual(['good patroni: patroni2 is writable']);
  });

  test('the state is also unknown when some members are stopped and the rest are unresponsive', () => {
    const silent = reportWith(h.stopped('etcd1'), h.silent('etcd2'), h.silent('etcd3'));
    expect(silent.etcd).toMatchObject({ verdict: 'degraded', leader: null });
    expect(eventLines(reportWith(), silent).join()).not.toContain('no leader');
  });

  test('Sentinels without a majority are not reported as recovered when they stop responding', () => {
    const few = reportWith(h.stopped('sentinel1'), h.stopped('sentinel2'));
    const silent = reportWith(...allUnresponsive('sentinel'));
    expect(eventLines(few, silent).join()).not.toContain('can fail over');
    expect(eventLines(few, silent, reportWith())).toContain('good sentinel: Sentinels can fail over again');
  });
});

test('a stale reading of the old master is not reported as a split brain with the new master', () => {
  const before = h.having(healthy, h.stopped('redis1'));
  const after = h.having(h.healthySnapshot({}, { redisMaster: 'redis3' }), h.twoMasters('redis1'));
  const redis1Before = after.redis?.map((row) =>
    row.name === 'redis1' ? { ...row, reading: { ...row.reading, at: h.now - 900 } } : row,
  );
  expect(eventLines(report(before), report({ ...after, redis: redis1Before ?? null })).join()).not.toContain(
    'both master',
  );
});

describe('the verdict', () => {
  const verdicts = (...reports: readonly Report[]) =>
    between(...reports).flatMap(({ text, fact, whole = null }) =>
      fact?.topic.startsWith('verdict') ? [{ text, ...fact, whole }] : [],
    );

  test('a verdict change comes last, as one event if one system caused it', () => {
    expect(between(reportWith(), reportWith(h.stopped('redis2'))).at(-1)).toEqual({
      at: 7,
      source: 'paws-top',
      system: 'redis',
      subject: 'redis2',
      level: 'warning',
      text: 'redis ok → degraded: redis2 (replica) is stopped (exit 137); the cluster still tolerates 1 more',
      fact: { topic: 'verdict.redis', value: 'degraded' },
      whole: 'degraded',
      implies: [{ topic: 'verdict', value: 'degraded' }],
    });
    expect(eventLines(reportWith(h.stopped('redis2')), reportWith()).at(-1)).toBe(
      'good paws-top: redis degraded → ok: redundant again',
    );
  });

  test('a change in several systems gives one event each, and an overall event that repeats no reason', () => {
    const broken = reportWith(h.stopped('redis2'), h.stopped('etcd3'));
    expect(verdicts(reportWith(), broken)).toEqual([
      {
        topic: 'verdict.etcd',
        value: 'degraded',
        whole: null,
        text: expect.stringMatching(/^etcd ok → degraded: etcd3/),
      },
      {
        topic: 'verdict.redis',
        value: 'degraded',
        whole: null,
        text: expect.stringMatching(/^redis ok → degraded: r/),
      },
      { topic: 'verdict', value: 'degraded', whole: 'degraded', text: 'ok → degraded' },
    ]);
  });

  test('when one system recovers first, the overall verdict is reported only if it changes, with the remaining reason', () => {
    const [both, one] = [reportWith(h.stopped('redis2'), h.stopped('etcd3')), reportWith(h.stopped('etcd3'))];
    expect(verdicts(both, one).map(({ text }) => text)).toEqual(['redis degraded → ok: redundant again']);
    const worse = reportWith(h.stopped('etcd1'), h.stopped('etcd2'), h.stopped('redis2'));
    const better = verdicts(worse, reportWith(h.stopped('redis2')));
    expect(better.at(-1)).toMatchObject({ whole: 'degraded', text: expect.stringMatching(/^down → degraded: redis2/) });
  });

  test('removing an unhealthy system is reported and ends its incident, and removing a healthy one is not reported', () => {
    const gone = reportWith((snapshot) => ({ ...snapshot, sentinel: null }));
    const text = 'sentinel is no longer part of the stack';
    const left = { topic: 'verdict.sentinel', value: null, whole: 'ok', text };
    expect(verdicts(reportWith(h.stopped('sentinel2')), gone)).toEqual([left]);
    expect(verdicts(reportWith(), gone)).toEqual([]);
  });

  test('changes while the engine was unreachable are reported afterwards, relative to the last known state', () => {
    const [first, second] = [reportWith(h.engineLost(5_000)), reportWith(h.stopped('redis2'), h.engineLost(5_000))];
    expect(verdicts(reportWith(), first).map(({ topic }) => topic)).toEqual(['verdict.engine']);
    expect(verdicts(reportWith(), first, second)).toEqual([]);
    expect(verdicts(reportWith(), first, second, reportWith(h.stopped('redis2'))).map(({ text }) => text)).toEqual([
      'engine answers again',
      expect.stringMatching(/^redis ok → degraded/),
      'unknown → degraded',
    ]);
  });
});

test('losing and regaining the engine produce one event each', () => {
  const lost = eventLines(reportWith(), reportWith(h.engineLost(500)));
  expect(lost).toEqual(['bad docker: engine lost: cannot connect to the Docker daemon']);
  expect(eventLines(reportWith(h.engineLost(500)), reportWith())).toEqual(['good docker: engine answers again']);
});

test('no failure produces the same event text twice', () => {
  const breaks = healthy.containers
    .filter((box) => box.role !== 'backend')
    .flatMap((box) => [h.stopped, h.paused, h.silent, h.missing].map((how) => how(box.service ?? '')));
  for (const modifier of breaks) {
    const texts = eventLines(reportWith(), reportWith(modifier));
    expect(new Set(texts).size).toBe(texts.length);
    expect(texts.length).toBeGreaterThan(0);
  }
});
