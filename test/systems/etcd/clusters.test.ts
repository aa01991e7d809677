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
  ['voter', 'http://10.9.9.9:2380', 4],
  ['voter', 'http://etcd1:12380', 4],
  ['learner', 'http://10.9.9.9:2380', 3],
])('by address, a new %s at %s that is not monitored degrades the verdict', (role, url, size) => {
  const added = { memberId: 'abc', name: 'new', learner: role === 'learner', clientUrls: [], peerUrls: [url] };
  const changes = ['etcd1', 'etcd2', 'etcd3'].map((name) =>
    withMemberStatus('etcd', name, ({ roster }) => ({ roster: [...(roster ?? []), added] })),
  );
  const grown = withChanges(healthySnapshot(), ...changes);
  const report = assessSnapshot({ ...grown, etcd: (grown.etcd ?? []).map((member) => ({ ...member, container: '' })) });
  expect(report.verdict).toMatchObject({ level: 'degraded', reasons: [{ code: `etcd.unknown-${role}` }] });
  expect(report.etcd?.quorum.size).toBe(size);
});
