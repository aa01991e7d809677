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
