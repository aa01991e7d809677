import { describe, expect, test } from 'vitest';
import { assessSnapshot } from '../../../source/stack/assess.ts';
import { matchingCode } from '../../helpers/code-matchers.ts';
import * as h from '../../helpers/snapshots.ts';

const assess = (...modifiers: h.Modifier[]) => assessSnapshot(h.withChanges(h.healthySnapshot(), ...modifiers));
const five = (...modifiers: h.Modifier[]) =>
  assessSnapshot(h.withChanges(h.healthySnapshot({}, { etcd: 5 }), ...modifiers));
const reasonsOf = (of: ReturnType<typeof assessSnapshot>) =>
  of.verdict.reasons.filter((reason) => reason.system === 'etcd');
const members = ['etcd1', 'etcd2', 'etcd3'];

test('three members that follow one leader form a quorum that can lose one member', () => {
  const { etcd } = assess();
  expect(etcd).toMatchObject({ verdict: 'ok', leader: 'etcd2', term: 4 });
  expect(etcd?.quorum).toEqual({ size: 3, needed: 2, healthy: 3, canLose: 1 });
  expect(etcd?.members.map((row) => [row.name, row.leader, row.lag])).toEqual([
    ['etcd1', false, 0],
    ['etcd2', true, 0],
    ['etcd3', false, 0],
  ]);
});

describe('unresponsive members', () => {
  const table: [string, h.Modifier[], string, number, unknown][] = [
    ['stopped', [h.stopped('etcd1')], 'degraded', 2, matchingCode('etcd.member-down', 'etcd1', '137', 'cannot lose')],
    ['paused', [h.paused('etcd3')], 'degraded', 2, matchingCode('etcd.member-down', 'etcd3', 'paused')],
    ['missing', [h.missing('etcd1')], 'degraded', 2, matchingCode('etcd.member-down', 'etcd1', 'missing')],
    [
      'briefly unresponsive',
      [h.silent('etcd1', 2000)],
      'degraded',
      2,
      matchingCode('etcd.member-unresponsive', 'etcd1', '2 s'),
    ],
    ['unresponsive', [h.silent('etcd1')], 'degraded', 2, matchingCode('etcd.member-unresponsive', 'etcd1', '4 s')],
    ['refusing connections', [h.refusing('etcd1')], 'degraded', 2, matchingCode('etcd.member-refusing', 'etcd1')],
    ['the leader, stopped', [h.stopped('etcd2')], 'degraded', 2, matchingCode('etcd.leader-down', 'etcd2', 'stopped')],
    ['two stopped', [h.stopped('etcd1'), h.stopped('etcd2')], 'down', 1, matchingCode('etcd.no-quorum', '1 of 3', '2')],
    ['two paused', [h.paused('etcd1'), h.paused('etcd2')], 'down', 1, matchingCode('etcd.no-quorum', '1 of 3')],
    ['one stopped, one refusing', [h.stopped('etcd1'), h.refusing('etcd2')], 'down', 1, matchingCode('etcd.no-quorum')],
    ['all stopped', members.map((name) => h.stopped(name)), 'down', 0, matchingCode('etcd.no-quorum', '0 of 3')],
    ['all unresponsive', members.map((name) => h.silent(name)), 'unknown', 0, matchingCode('etcd.state-unknown')],
    [
      'all briefly unresponsive',
      members.map((name) => h.silent(name, 2000)),
      'unknown',
      0,
      matchingCode('etcd.state-unknown'),
    ],
    [
      'all starting',
      members.map((name) => h.starting(name)),
      'unknown',
      0,
      matchingCode('etcd.member-starting', 'etcd1', 'etcd2', 'etcd3'),
    ],
  ];
  test.each(table)('%s', (_, modifiers, verdict, healthy, first) => {
    const result = assess(...modifiers);
    expect(result.etcd?.verdict).toBe(verdict);
    expect(result.etcd?.quorum.healthy).toBe(healthy);
    expect(reasonsOf(result)[0]).toEqual(first);
    expect(result.etcd?.quorum.canLose).toBe(0);
  });

  test('members that only we cannot reach do not lose the quorum while their peers report a leader', () => {
    const result = assess(h.silent('etcd1'), h.silent('etcd3'));
    expect(result.etcd).toMatchObject({ verdict: 'degraded', leader: 'etcd2' });
    expect(assess(h.silent('etcd1'), h.silent('etcd2'), h.leaderless('etcd3')).etcd?.verdict).toBe('down');
  });

  test('a leader whose container has stopped is no longer reported as leader', () => {
    const { etcd } = assess(h.stopped('etcd2'));
    expect(etcd?.leader).toBeNull();
    expect(etcd?.members.map((row) => row.leader)).toEqual([false, false, false]);
    expect(etcd?.members[1]).toMatchObject({
      reading: 'absent',
      ageMs: 3000,
      error: expect.stringMatching(/137.*3 s/),
    });
  });
});

describe('determining the leader', () => {
  test('the cluster is down when all members respond and none has a leader', () => {
    const result = assess(h.leaderless(...members));
    expect(result.etcd).toMatchObject({ verdict: 'down', leader: null, quorum: { healthy: 0, canLose: 0 } });
    expect(reasonsOf(result)[0]).toEqual(matchingCode('etcd.no-leader', '3 of 3'));
  });

  test('an isolated member does not outvote two that agree', () => {
    const result = assess(h.leaderless('etcd1'));
    expect(result.etcd).toMatchObject({ verdict: 'degraded', leader: 'etcd2', term: 4, quorum: { healthy: 2 } });
    expect(reasonsOf(result)).toContainEqual(matchingCode('etcd.member-no-leader', 'etcd1'));
  });

  test('with two leaders in different terms, the majority wins and the disagreement is reported', () => {
    const newer = () => ({ leaderId: h.etcdId('etcd3'), term: 5 });
    const result = assess(h.withMemberStatus('etcd', 'etcd1', newer), h.withMemberStatus('etcd', 'etcd3', newer));
    expect(result.etcd).toMatchObject({ leader: 'etcd3', term: 5, verdict: 'degraded', quorum: { healthy: 2 } });
    expect(reasonsOf(result)[0]).toEqual(
      matchingCode('etcd.leader-disagreement', 'etcd1 and etcd3', 'etcd3 (term 5)', 'etcd2', 'etcd2 (term 4)'),
    );
  });
});

describe('the member list', () => {
  test('five members can lose two, and after losing two they can lose no more', () => {
    expect(five().etcd?.quorum).toEqual({ size: 5, needed: 3, healthy: 5, canLose: 2 });
    expect(five(h.stopped('etcd1')).etcd?.quorum.canLose).toBe(1);
    expect(reasonsOf(five(h.stopped('etcd1')))[0]).toEqual(matchingCode('etcd.member-down', 'etcd1', 'can lose 1'));
    expect(five(h.stopped('etcd1'), h.stopped('etcd3')).etcd).toMatchObject({
      verdict: 'degraded',
      quorum: { canLose: 0 },
    });
    expect(five(h.stopped('etcd1'), h.stopped('etcd3'), h.stopped('etcd4')).etcd?.verdict).toBe('down');
  });

  test('a learner never counts towards the quorum', () => {
    const withLearner = members.map((name) =>
      h.withMemberStatus('etcd', name, (status) => ({
        learner: name === 'etcd3',
        roster: status.roster?.map((peer) => ({ ...peer, learner: peer.name === 'etcd3' })) ?? null,
      })),
    );
    expect(assess(...withLearner).etcd).toMatchObject({
      verdict: 'ok',
      quorum: { size: 2, needed: 2, healthy: 2, canLose: 0 },
    });
    expect(assess(...withLearner, h.stopped('etcd3')).etcd).toMatchObject({
      verdict: 'degraded',
      quorum: { healthy: 2 },
    });
    expect(assess(...withLearner, h.stopped('etcd1')).etcd?.verdict).toBe('down');
  });

  test('the member list of the most advanced member is used, and voters without a container count against the quorum', () => {
    const grown = h.withMemberStatus('etcd', 'etcd2', (status) => ({
      raftIndex: status.raftIndex + 5,
      roster: [
        ...(status.roster ?? []),
        { memberId: 'abc', name: 'etcd9', learner: false, clientUrls: [], peerUrls: ['http://10.9.9.9:2380'] },
      ],
    }));
    const result = assess(grown);
    expect(result.etcd?.quorum).toEqual({ size: 4, needed: 3, healthy: 3, canLose: 0 });
    expect(reasonsOf(result)).toEqual([matchingCode('etcd.unknown-voter', 'etcd9')]);
    expect(result.etcd?.members.map((row) => row.lag)).toEqual([5, 0, 5]);
  });

  test('a member that was removed from the member list is reported', () => {
    const without = members.map((name) =>
      h.withMemberStatus('etcd', name, (status) => ({
        roster: status.roster?.filter((peer) => peer.name !== 'etcd3') ?? null,
      })),
    );
    expect(reasonsOf(assess(...without))).toContainEqual(matchingCode('etcd.not-a-member', 'etcd3'));
  });

  test('without a member list, the discovered members are counted as voters', () => {
    const unknown = members.map((name) => h.withMemberStatus('etcd', name, () => ({ roster: null })));
    expect(assess(...unknown).etcd?.quorum).toEqual({ size: 3, needed: 2, healthy: 3, canLose: 1 });
  });
});

describe('problems that members report', () => {
  const raised = (alarm: string, by: string) =>
    members.map((name) => h.withMemberStatus('etcd', name, () => ({ alarms: [{ memberId: h.etcdId(by), alarm }] })));

  test('a NOSPACE alarm is reported once, and makes the whole cluster down', () => {
    const result = assess(...raised('NOSPACE', 'etcd1'));
    expect(result.etcd).toMatchObject({ verdict: 'down', quorum: { healthy: 3, canLose: 0 } });
    expect(result.etcd?.members.map((row) => row.alarms)).toEqual([['NOSPACE'], [], []]);
    expect(reasonsOf(result)).toEqual([matchingCode('etcd.no-space', 'etcd1', '2.1M', 'NOSPACE')]);
  });

  test('an alarm applies to the cluster as long as any responding member reports it', () => {
    const result = assess(...raised('NOSPACE', 'etcd1'), h.silent('etcd1'));
    expect(result.etcd).toMatchObject({ verdict: 'down', quorum: { canLose: 0 } });
    expect(result.etcd?.members[0]?.alarms).toEqual(['NOSPACE']);
    const other = assess(...raised('NOSPACE', 'etcd3').slice(1, 2));
    expect(other.etcd?.members.map((row) => row.alarms)).toEqual([[], [], ['NOSPACE']]);
  });

  test.each(['NOSPACE', 'CORRUPT'])('%s: the Patroni leader stays, but no failover is possible', (alarm) => {
    const result = assess(...raised(alarm, 'etcd1'));
    expect(result.etcd?.verdict).toBe('down');
    expect(result.patroni).toMatchObject({ verdict: 'degraded', leader: 'patroni2', writable: true, canLose: 0 });
    expect(result.verdict.reasons).toContainEqual(matchingCode('patroni.etcd-read-only', 'patroni2'));
  });

  test('an alarm known only to an unresponsive member is not treated as active', () => {
    const result = assess(
      h.withMemberStatus('etcd', 'etcd1', ({ memberId }) => ({ alarms: [{ memberId, alarm: 'CORRUPT' }] })),
      h.silent('etcd1'),
    );
    expect(result.verdict.level).toBe('degraded');
  });

  test('a large Raft lag is reported, and a small one is not', () => {
    const behind = (entries: number) =>
      assess(h.withMemberStatus('etcd', 'etcd1', (status) => ({ raftIndex: status.raftIndex - entries })));
    expect(behind(400).verdict.level).toBe('ok');
    expect(behind(400).etcd?.members[0]?.lag).toBe(400);
    expect(reasonsOf(behind(6000))).toEqual([matchingCode('etcd.replica-lagging', 'etcd1', '6 000')]);
  });
});
