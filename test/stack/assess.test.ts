import { describe, expect, test } from 'vitest';
import type { Report } from '../../source/model/report.ts';
import type { Snapshot } from '../../source/model/snapshot.ts';
import { assessSnapshot } from '../../source/stack/assess.ts';
import * as h from '../helpers/snapshots.ts';

const assess = (...modifiers: h.Modifier[]) => assessSnapshot(h.withChanges(h.healthySnapshot(), ...modifiers));
/** Lists the code and the member of each reason. */
const reasonsOf = ({ verdict }: Report) => verdict.reasons.map(({ code, member }) => [code, member]);
const adding =
  (...containers: Snapshot['containers'][number][]): h.Modifier =>
  (snapshot) => ({ ...snapshot, containers: [...snapshot.containers, ...containers] });
const forAllMembers = (change: (member: string) => h.Modifier): h.Modifier[] =>
  h.healthySnapshot().containers.map((container) => change(container.service ?? ''));

describe('the overall verdict', () => {
  test.each([
    ['full', 13],
    ['backend', 6],
    ['minimal', 5],
  ])('a healthy %s profile is ok and has no reasons', (profile, containers) => {
    const result = assessSnapshot(h.healthySnapshot({ profile }));
    expect(result.verdict).toEqual({ level: 'ok', reasons: [] });
    expect(result.containers).toHaveLength(containers);
    expect([result.etcd, result.patroni, result.redis].map((system) => system?.verdict)).toEqual(['ok', 'ok', 'ok']);
  });

  test('the report is plain JSON with its time, stack and profile', () => {
    const result = assess();
    expect(JSON.parse(JSON.stringify(result))).toEqual(result);
    expect(result).toMatchObject({ schema: 1, at: '2026-01-15T21:04:11.000Z', stack: 'paws', profile: 'full' });
  });

  test('each PostgreSQL reading includes its age', () => {
    expect(assess().patroni?.members.map((row) => row.postgres.ageMs)).toEqual([160, 240, 320]);
  });

  test('a killed replica is named, two stopped etcd members give "no quorum", and a paused replica is degraded', () => {
    expect(assess(h.stopped('patroni3')).verdict).toMatchObject({
      level: 'degraded',
      reasons: [{ member: 'patroni3' }],
    });
    const down = assess(h.stopped('etcd1'), h.stopped('etcd2')).verdict;
    expect(down.level).toBe('down');
    expect(down.reasons[0]?.code).toBe('etcd.no-quorum');
    expect(assess(h.paused('redis2')).verdict.level).toBe('degraded');
  });

  test('reasons are sorted worst first, then by system, without duplicates', () => {
    const { reasons } = assess(
      h.stopped('backend'),
      h.stopped('sentinel1'),
      h.stopped('redis1'),
      h.stopped('etcd1'),
    ).verdict;
    expect(reasons.map((reason) => `${reason.level} ${reason.system}`)).toEqual([
      'down redis',
      'degraded etcd',
      'degraded sentinel',
      'degraded containers',
    ]);
    expect(new Set(reasons.map((reason) => reason.text)).size).toBe(reasons.length);
  });

  test('an unhealthy member is reported by its system only, not also as a container', () => {
    for (const problem of [
      h.stopped('redis2'),
      h.paused('redis2'),
      h.missing('redis2'),
      h.withContainerFields('redis2', { health: 'unhealthy' }),
    ]) {
      const { reasons } = assess(problem).verdict;
      expect(reasons.map((reason) => [reason.system, reason.member])).toEqual([['redis', 'redis2']]);
    }
  });

  test('a starting stack is down, with one root cause for each system', () => {
    const { verdict } = assessSnapshot(
      h.withChanges(h.healthySnapshot({ profile: 'minimal' }), ...forAllMembers((member) => h.starting(member))),
    );
    expect(verdict.level).toBe('down');
    expect(verdict.reasons.filter(({ cause }) => cause === undefined)).toMatchObject([
      { code: 'patroni.member-starting', member: 'patroni1' },
      { code: 'redis.member-starting', member: 'redis1' },
      { code: 'etcd.member-starting', text: expect.stringContaining('etcd1, etcd2 and etcd3') },
    ]);
  });

  test('a restarted member counts as starting, regardless of its probe results before the restart', () => {
    const again = [
      h.refusing('redis2'),
      h.withContainerFields('redis2', { health: 'starting', startedAt: h.now - 20 }),
    ];
    expect(reasonsOf(assess(...again))).toEqual([['redis.member-starting', 'redis2']]);
    const since = [
      h.refusing('redis2'),
      h.withContainerFields('redis2', { health: 'starting', startedAt: h.now - 9000 }),
    ];
    expect(reasonsOf(assess(...since))[0]).toEqual(['redis.member-refusing', 'redis2']);
  });

  test('members that have not been probed yet are unknown, not failed', () => {
    const fresh: h.Modifier = (snapshot) => ({
      ...snapshot,
      etcd:
        snapshot.etcd?.map((row) => ({
          ...row,
          reading: { status: 'stale' as const, value: null, at: null, tookMs: null, problem: null },
        })) ?? null,
    });
    const result = assess(fresh);
    expect(result.verdict).toMatchObject({
      level: 'unknown',
      reasons: [{ code: 'etcd.member-not-polled', text: expect.stringContaining('etcd1, etcd2 and etcd3') }],
    });
    expect(result.etcd?.members[0]).toMatchObject({
      reading: 'stale',
      ageMs: null,
      error: expect.any(String),
      code: 'precondition.not-polled',
      term: null,
    });
  });

  test('the verdict is unknown when there is nothing to monitor', () => {
    const empty = h.healthySnapshot({
      profile: null,
      containers: [],
      etcd: null,
      patroni: null,
      redis: [],
      sentinel: null,
    });
    expect(assessSnapshot(empty)).toMatchObject({ verdict: { level: 'unknown' }, etcd: null, redis: null });
    expect(assessSnapshot(empty).verdict.reasons[0]?.code).toBe('engine.nothing-to-watch');
  });

  test('timestamps in the future give an age of zero, never a negative one', () => {
    const ahead: h.Modifier = (snapshot) => ({ ...snapshot, at: snapshot.at - 60_000 });
    const result = assess(h.stopped('etcd1'), ahead);
    expect(result.verdict.level).toBe('degraded');
    for (const row of [...(result.etcd?.members ?? []), ...result.containers]) expect(row.ageMs ?? 0).toBe(0);
    expect(result.etcd?.members[0]?.error).toContain(' 0 ms ');
    expect(Math.min(...result.containers.map((row) => row.uptimeMs ?? 0))).toBeGreaterThanOrEqual(0);
  });
});

describe('the engine', () => {
  test('when it is unreachable and the readings are stale, every verdict is unknown', () => {
    const result = assess(h.stopped('etcd1'), h.engineLost(8000));
    expect(result.verdict.level).toBe('unknown');
    expect(result.verdict.reasons).toMatchObject([
      { code: 'engine.disconnected', text: expect.stringMatching(/8 s.*stale/) },
    ]);
    expect(result.engine).toMatchObject({ error: expect.any(String), code: 'no-engine' });
    expect([result.etcd, result.patroni, result.redis, result.sentinel].map((system) => system?.verdict)).toEqual([
      'unknown',
      'unknown',
      'unknown',
      'unknown',
    ]);
  });

  test('when it is briefly unreachable and the members still respond, their readings count', () => {
    expect(assess(h.engineLost(1000)).verdict.level).toBe('unknown');
    expect(assess(h.stopped('etcd1'), h.engineLost(1000)).verdict.level).toBe('degraded');
    expect(assess(h.engineLost(1000)).etcd?.verdict).toBe('ok');
  });

  test('when it responds but discovery fails, the error is reported instead of "nothing to watch"', () => {
    const problem = { kind: 'internal' as const, message: 'inspect failed', cause: null, tookMs: 3 };
    const failing: h.Modifier = (snapshot) => ({ ...snapshot, engine: { ...snapshot.engine, problem } });
    const text = expect.stringContaining('inspect failed');
    const reason = { system: 'engine', level: 'unknown', code: 'engine.discovery-failed', text };
    expect(assess(failing).verdict).toEqual({
      level: 'unknown',
      reasons: [reason],
    });
    const nothing = { containers: [], etcd: null, patroni: null, redis: null, sentinel: null };
    expect(assessSnapshot(h.withChanges(h.healthySnapshot(nothing), failing)).verdict.reasons).toEqual([reason]);
  });

  test('when it was never reachable, the connection error is the reason', () => {
    const none = h.healthySnapshot({
      containers: [],
      etcd: null,
      patroni: null,
      redis: null,
      sentinel: null,
      engine: {
        state: 'reconnecting',
        version: null,
        since: h.now,
        problem: { kind: 'no-engine', message: 'is Docker running?', cause: null, tookMs: 3 },
      },
    });
    expect(assessSnapshot(none).verdict).toMatchObject({
      level: 'unknown',
      reasons: [{ code: 'engine.unavailable', text: 'is Docker running?' }],
    });
  });
});

describe('containers', () => {
  test.each([
    ['stopped', h.stopped('backend', 0), 'containers.not-running', /stopped.*exit 0/],
    ['unhealthy', h.withContainerFields('backend', { health: 'unhealthy' }), 'containers.unhealthy', /backend/],
    ['starting', h.withContainerFields('backend', { health: 'starting' }), 'containers.starting', /backend/],
    [
      'restarting',
      h.withContainerFields('backend', { state: 'restarting', exitCode: 1 }),
      'containers.not-running',
      /restarting.*exit 1/,
    ],
    ['missing', h.missing('backend'), 'containers.not-running', /missing/],
  ])('reports the right reason when the backend is %s', (_, modifier, code, text) => {
    expect(assess(modifier).verdict.reasons).toMatchObject([
      { code, member: 'backend', text: expect.stringMatching(text) },
    ]);
  });

  test('reports no reason when the backend is healthy', () => {
    expect(assess(h.withContainerFields('backend', {})).verdict.reasons).toEqual([]);
  });

  test('a one-shot container that exited with 0 is ok, and one that failed is degraded', () => {
    const shot = {
      ...h.container('migrate', null),
      state: 'exited' as const,
      health: 'none' as const,
      startedAt: null,
    };
    expect(assess(adding({ ...shot, exitCode: 0 })).verdict.level).toBe('ok');
    expect(assess(adding({ ...shot, exitCode: 1 })).verdict).toMatchObject({
      level: 'degraded',
      reasons: [{ code: 'containers.not-running', member: 'migrate', text: expect.stringContaining('exit 1') }],
    });
  });

  test('a container without a name is identified by its id or by a placeholder', () => {
    const nameless = {
      ...h.container('x', null),
      name: '',
      service: null,
      health: 'unhealthy' as const,
      id: 'abcdef0123456789',
    };
    expect(reasonsOf(assess(adding(nameless)))).toEqual([['containers.unhealthy', 'abcdef012345']]);
    expect(assess(adding({ ...nameless, id: '' })).verdict.reasons[0]?.member).toContain('unnamed');
  });

  test('Unicode names are kept, and control sequences are removed', () => {
    const odd = { ...h.container('データ🐘\u001b[31m\n', null), health: 'unhealthy' as const };
    expect(assess(adding(odd)).verdict.reasons[0]?.text).toMatch(/^データ🐘 {2}\w/);
  });

  test('among 300 containers, those with the same problem share one reason', () => {
    const many = Array.from({ length: 300 }, (_, index) => ({
      ...h.container(`job${index}`, null),
      health: index < 120 ? ('unhealthy' as const) : ('healthy' as const),
    }));
    const result = assess(adding(...many));
    expect(result.containers).toHaveLength(313);
    expect(result.verdict.reasons).toMatchObject([
      { code: 'containers.unhealthy', text: expect.stringMatching(/120 .*job0, job1, job2 and 117 more/) },
    ]);
  });

  test('resource usage is hidden once sampling fails', () => {
    const usage =
      (status: 'stale' | 'failed'): h.Modifier =>
      (snapshot) => ({
        ...snapshot,
        containers: snapshot.containers.map((container) => ({ ...container, usage: { ...container.usage, status } })),
      });
    const none = { cpuPercent: null, memoryBytes: null, receivedBytesPerSecond: null, sentBytesPerSecond: null };
    expect(assess(h.paused('backend'), usage('failed')).containers.at(-1)).toMatchObject({
      reading: 'failed',
      ...none,
    });
    expect(assess(usage('stale')).containers[0]?.memoryBytes).toBeGreaterThan(0);
  });

  test('resource usage is hidden once the container stops', () => {
    const row = assess(h.stopped('backend')).containers.find((entry) => entry.service === 'backend');
    expect(row).toMatchObject({
      reading: 'absent',
      cpuPercent: null,
      memoryBytes: null,
      uptimeMs: null,
      exitCode: 137,
      error: expect.stringMatching(/137.* 3 s/),
      code: 'not-running.exited',
    });
  });
});

test('every error in a report has a code beside it', () => {
  const problem = {
    kind: 'unreachable',
    code: 'unreachable.ssh',
    message: 'no route',
    cause: null,
    tookMs: 1,
  } as const;
  const snapshot = h.withChanges(h.healthySnapshot(), h.stopped('patroni3'), h.silent('redis2'), h.refusing('etcd1'));
  const hosts = [null, problem].map((problem, index) => ({ name: `host${index}`, since: h.now, problem }));
  const unhealed = [{ what: 'pause: redis1', since: null, error: 'the undo failed' }];
  const codes: unknown[] = [];
  JSON.stringify(assessSnapshot({ ...snapshot, engine: { ...snapshot.engine, hosts }, unhealed }), (_, value) => {
    if (value?.error !== undefined) codes.push(value.code);
    return value;
  });
  const stopped = Array(3).fill('not-running.exited'); // the container, Patroni and PostgreSQL
  expect(codes.toSorted()).toEqual([...stopped, 'precondition.undo-failed', 'refused', 'timeout', 'unreachable.ssh']);
});

describe('the reported tolerance is accurate', () => {
  // Assumes that the surviving members follow the new leader, so only the remaining votes are checked.
  const systems = { etcd: ['etcd1', 'etcd2', 'etcd3'], sentinel: ['sentinel1', 'sentinel2', 'sentinel3'] } as const;
  test.each(['etcd', 'sentinel'] as const)(
    '%s: losing up to canLose members keeps the quorum, and one more loses it',
    (system) => {
      const canLose = assess()[system]?.quorum.canLose ?? 0;
      for (const first of systems[system]) {
        const kept = assess(h.stopped(first))[system];
        expect(kept?.quorum.healthy).toBeGreaterThanOrEqual(kept?.quorum.needed ?? 9);
        expect(kept?.quorum.canLose).toBe(canLose - 1);
        for (const second of systems[system].filter((name) => name !== first)) {
          expect(assess(h.stopped(first), h.stopped(second))[system]?.verdict).toBe('down');
        }
      }
    },
  );
});
