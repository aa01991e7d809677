import { expect, test } from 'vitest';
import type { Snapshot } from '../../../source/model/snapshot.ts';
import { assessSnapshot } from '../../../source/stack/assess.ts';
import { withChanges, withMemberStatus } from '../../helpers/situations.ts';
import { etcdId, healthySnapshot } from '../../helpers/snapshots.ts';

/** A member with the default address, from which etcd derives its id (etcd server/etcdserver/api/membership/member.go). */
const byDefault = (name: string) =>
  withMemberStatus('etcd', name, () => ({
    memberId: etcdId('etcd4'),
    leaderId: etcdId('etcd4'),
    roster: [
      {
        memberId: etcdId('etcd4'),
        name: 'default',
        learner: false,
        clientUrls: ['http://localhost:2379'],
        peerUrls: ['http://localhost:2380'],
      },
    ],
  }));

test('two members with default configuration are separate clusters, although they have the same id', () => {
  const two: Snapshot = withChanges(healthySnapshot({}, { etcd: 2 }), byDefault('etcd1'), byDefault('etcd2'));
  const { verdict, clusters } = assessSnapshot(two);
  expect(clusters?.map(({ name, members }) => [name, members.length])).toEqual([
    ['etcd1', 1],
    ['etcd2', 1],
  ]);
  expect(verdict.level).toBe('ok');
});

test.each([
  ['voter', 'http://10.9.9.9:2380', 'degraded', 4, 'new'],
  ['voter', 'http://etcd1:12380', 'degraded', 4, ''],
  ['voter', 'http://etcd1:12380', 'ok', 3, 'new'],
  ['learner', 'http://10.9.9.9:2380', 'ok', 3, 'new'],
])('by address, a new %s at %s that is not monitored has the level %s', (role, url, level, size, peerName) => {
  const added = { memberId: 'abc', name: peerName, learner: role === 'learner', clientUrls: [], peerUrls: [url] };
  const changes = ['etcd1', 'etcd2', 'etcd3'].map((name) =>
    withMemberStatus('etcd', name, ({ roster }) => ({ roster: [...(roster ?? []), added] })),
  );
  const grown = withChanges(healthySnapshot(), ...changes);
  const report = assessSnapshot({ ...grown, etcd: (grown.etcd ?? []).map((member) => ({ ...member, container: '' })) });
  expect(report.verdict).toMatchObject({ level, reasons: [{ code: `etcd.unknown-${role}` }] });
  expect(report.etcd?.quorum).toMatchObject({ size, canLose: role === 'learner' ? 1 : 0 });
});

test('by address, listing one of three members that share a host is ok', () => {
  const onOneHost = withMemberStatus('etcd', 'etcd1', ({ roster }) => ({
    roster: (roster ?? []).map((peer, index) => ({ ...peer, peerUrls: [`http://etcd1:${2380 + index}`] })),
  }));
  const snapshot = withChanges(healthySnapshot(), onOneHost);
  const etcd = (snapshot.etcd ?? []).slice(0, 1).map((member) => ({ ...member, container: '' }));
  const note = { code: 'etcd.unknown-voter', level: 'ok' };
  expect(assessSnapshot({ ...snapshot, etcd }).verdict).toMatchObject({ level: 'ok', reasons: [note, note] });
});
