import { expect, test } from 'vitest';
import type { Snapshot } from '../../../source/model/snapshot.ts';
import { assessSnapshot } from '../../../source/stack/assess.ts';
import { narrowReportToCluster } from '../../../source/stack/clusters.ts';
import { eventsBetween } from '../../../source/stack/differences.ts';
import { silent, withChanges, withMemberStatus } from '../../helpers/situations.ts';
import { healthySnapshot } from '../../helpers/snapshots.ts';

const oneCluster = healthySnapshot();
/** Returns a copy with different names and addresses. */
const moved = <T>(value: T): T =>
  JSON.parse(
    JSON.stringify(value)
      .replaceAll(/(?<!-)redis(?=\d)/g, 'cache')
      .replaceAll(/sentinel(?=\d)/g, 'watcher')
      .replaceAll('172.28.3.', '172.28.9.')
      .replaceAll('8c0ffee8', '9c0ffee9'),
  );
const twoClusters = (second: Pick<Snapshot, 'redis' | 'sentinel'> = oneCluster): Snapshot => ({
  ...oneCluster,
  redis: [...(oneCluster.redis ?? []), ...moved(second.redis ?? [])],
  sentinel: [...(oneCluster.sentinel ?? []), ...moved(second.sentinel ?? [])],
});
const namesIn = (snapshot: Snapshot, system: string) =>
  (assessSnapshot(snapshot).clusters ?? [])
    .filter((cluster) => cluster.system === system)
    .map(({ name, members }) => [name, members.map((member) => member.name).join(' ')]);

test('distinguishes two groups with the same master name, and emits no events between equal reports', () => {
  expect(namesIn(twoClusters(), 'redis')).toEqual([
    ['paws-redis-master/cache1', 'cache1 cache2 cache3'],
    ['paws-redis-master/redis1', 'redis1 redis2 redis3'],
  ]);
  const { known } = eventsBetween(null, assessSnapshot(twoClusters()), 0);
  expect(eventsBetween(known, assessSnapshot(twoClusters()), 1).events).toEqual([]);
});

test('still lists a Sentinel that monitors no master yet', () => {
  const idle = withMemberStatus('sentinel', 'sentinel3', () => ({ masters: [] }))(oneCluster);
  expect(namesIn({ ...twoClusters(), sentinel: idle.sentinel }, 'sentinel').flatMap(([, members]) => members)).toEqual([
    'sentinel1 sentinel2 sentinel3',
  ]);
});

test('a group without Sentinels is not shown with the Sentinels of another group', () => {
  const watchers = twoClusters().sentinel?.filter(({ name }) => name.startsWith('watcher')) ?? [];
  const result = assessSnapshot({ ...twoClusters(), sentinel: watchers });
  const bare = result.clusters?.find(({ members }) => members[0]?.name === 'redis1');
  expect(bare && narrowReportToCluster(result, bare).redis?.members[0]?.name).toBe('redis1');
  expect(bare && narrowReportToCluster(result, bare).sentinel).toBeNull();
});

test('a standalone server does not become a cluster because an unknown replica copies it', () => {
  const cache = moved(oneCluster.redis?.[0]);
  const copied = withMemberStatus('redis', 'cache1', () => ({
    replicas: [{ address: '172.28.9.99:6379', state: 'online', offset: 1, lagSeconds: 0 }],
  }))({ ...oneCluster, redis: [...(oneCluster.redis ?? []), ...(cache ? [cache] : [])] });
  expect(assessSnapshot(copied).clusters).toBeUndefined();
});

test('emits one event when a Sentinel shared by several groups becomes unresponsive', () => {
  const masters = new Map(twoClusters().sentinel?.map(({ name, reading }) => [name, reading.value?.masters ?? []]));
  const shared: Snapshot = withChanges(
    { ...twoClusters(), sentinel: oneCluster.sentinel },
    ...['sentinel1', 'sentinel2', 'sentinel3'].map((name) =>
      withMemberStatus('sentinel', name, (status) => ({
        masters: [...status.masters, ...(masters.get(name.replace('sentinel', 'watcher')) ?? [])],
      })),
    ),
  );
  const { known } = eventsBetween(null, assessSnapshot(shared), 0);
  const { events } = eventsBetween(known, assessSnapshot(silent('sentinel1')(shared)), 1);
  expect(namesIn(shared, 'sentinel')).toHaveLength(2);
  expect(
    events.filter(({ code, subject }) => code === 'sentinel.member-unresponsive' && subject === 'sentinel1'),
  ).toHaveLength(1);
});

test('the first group stays first after it loses a member', () => {
  const fewer = twoClusters().redis?.filter(({ name }) => name !== 'cache3') ?? [];
  expect(assessSnapshot({ ...twoClusters(), redis: fewer }).redis?.members.map(({ name }) => name)).toEqual([
    'cache1',
    'cache2',
  ]);
});
