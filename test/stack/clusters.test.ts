import { expect, test } from 'vitest';
import { buildConnectionStrings } from '../../source/actions/connections.ts';
import { loadSystemOperations } from '../../source/changes/operable-systems.ts';
import type { Snapshot } from '../../source/model/snapshot.ts';
import { assessSnapshot } from '../../source/stack/assess.ts';
import { ambiguousClusterMessage, describeStackSize, narrowSnapshotToCluster } from '../../source/stack/clusters.ts';
import { eventsBetween } from '../../source/stack/differences.ts';
import { toIncidentSignal } from '../../source/stack/incident-signals.ts';
import { stopped, withChanges } from '../helpers/situations.ts';
import { healthySnapshot } from '../helpers/snapshots.ts';

const singleCluster = healthySnapshot();
const renamed = <T>(value: T): T =>
  JSON.parse(JSON.stringify(value).replaceAll('patroni', 'users').replaceAll('"scope":"paws"', '"scope":"users"'));
/** Builds a stack with two Patroni clusters: that of `first`, and that of `second` renamed to "users". */
const twoClusters = (first: Snapshot = singleCluster, second: Snapshot = singleCluster): Snapshot => ({
  ...first,
  containers: [
    ...first.containers,
    ...renamed(second.containers.filter(({ role }) => role === 'patroni')).map((container) => ({
      ...container,
      role: 'patroni' as const,
    })),
  ],
  patroni: [...(first.patroni ?? []), ...renamed(second.patroni ?? [])],
});

test('each cluster has its own report, and a reason names the cluster that it is about', () => {
  const healthy = assessSnapshot(twoClusters());
  expect(healthy.verdict).toEqual({ level: 'ok', reasons: [] });
  expect(healthy.clusters?.map(({ system, name }) => `${system} ${name}`)).toEqual(['patroni paws', 'patroni users']);
  expect(healthy.patroni).toEqual(assessSnapshot(singleCluster).patroni);
  const lost = assessSnapshot(
    twoClusters(
      singleCluster,
      withChanges(singleCluster, stopped('patroni1'), stopped('patroni2'), stopped('patroni3')),
    ),
  );
  expect(lost.clusters?.map(({ verdict }) => verdict)).toEqual(['ok', 'down']);
  expect(lost.verdict.reasons).toContainEqual(
    expect.objectContaining({ cluster: 'users', code: 'patroni.all-down', text: expect.stringMatching(/^users: /) }),
  );
});

test('selecting one cluster gives a report as if the others did not exist', () => {
  const users = assessSnapshot(narrowSnapshotToCluster(twoClusters(), 'users') ?? twoClusters());
  expect(users.clusters).toBeUndefined();
  expect(users.patroni?.members.map(({ name }) => name)).toEqual(['users1', 'users2', 'users3']);
  expect(users.containers.filter(({ role }) => role === 'patroni')).toHaveLength(3);
  expect(users.etcd).toEqual(assessSnapshot(singleCluster).etcd);
  expect(narrowSnapshotToCluster(twoClusters(), 'other')).toBeNull();
});

test('selecting a cluster by name still works when it is the only one left', () => {
  const patroni = assessSnapshot(narrowSnapshotToCluster(singleCluster, 'paws') ?? twoClusters()).patroni;
  expect(patroni).toEqual(assessSnapshot(singleCluster).patroni);
  expect(narrowSnapshotToCluster(singleCluster, 'paws-redis-master')?.redis).toEqual(singleCluster.redis);
  expect(narrowSnapshotToCluster(singleCluster, 'etcd1')?.etcd).toEqual(singleCluster.etcd);
  expect(narrowSnapshotToCluster(singleCluster, '')).toBeNull();
});

test('timeline events name the cluster that lost its leader and leave the other cluster unaffected', () => {
  const before = eventsBetween(null, assessSnapshot(twoClusters()), 0).known;
  const after = assessSnapshot(
    twoClusters(
      singleCluster,
      withChanges(singleCluster, stopped('patroni1'), stopped('patroni2'), stopped('patroni3')),
    ),
  );
  const events = eventsBetween(before, after, 1).events;
  const leader = events.find(({ code }) => code === 'patroni.leader-lost');
  expect(leader?.text).toMatch(/^users: /);
  expect(leader?.fact).toEqual({ topic: 'patroni.leader@users', value: null });
  expect(events.some(({ fact }) => fact?.topic === 'patroni.leader')).toBe(false);
  const writes = events.find(({ fact }) => fact?.topic === 'patroni.writable@users');
  for (const topic of [writes?.fact?.topic, 'patroni.writable@users@dc1'])
    expect(toIncidentSignal({ ...writes, id: 1, seenAt: 1, fact: { topic, value: 'no' } } as never).acceptsWrites).toBe(
      false,
    );
});

test('a connection string lists the members of only one cluster', async () => {
  const access = (twoClusters().patroni ?? []).map(({ name, container, aliases }, index) => ({
    member: { name, container, aliases, system: 'patroni' as const },
    endpoint: null,
    credentials: { username: null, password: null },
    tls: false as const,
    postgres: {
      endpoint: { via: 'published' as const, host: '127.0.0.1', port: 5_000 + index },
      credentials: { username: 'boss', password: 'secret' },
      database: 'shop',
    },
  }));
  const strings = buildConnectionStrings(
    await loadSystemOperations(),
    { access, containers: [] },
    assessSnapshot(twoClusters()),
  );
  const writes = strings.filter(({ title }) => title.endsWith('psql, libpq: writes'));
  expect(writes.map(({ title, redacted }) => `${title} ${/@([^/]+)/.exec(redacted)?.[1]}`)).toEqual([
    'paws · psql, libpq: writes 127.0.0.1:5000,127.0.0.1:5001,127.0.0.1:5002',
    'users · psql, libpq: writes 127.0.0.1:5003,127.0.0.1:5004,127.0.0.1:5005',
  ]);
});

test('a failing heartbeat in one cluster does not affect the other clusters', () => {
  const leader = assessSnapshot(singleCluster).patroni?.leader ?? '';
  const since = singleCluster.at - 60_000;
  const { clusters } = assessSnapshot({
    ...twoClusters(),
    heartbeat: { patroni: { member: leader, since, why: null } },
  });
  expect(clusters?.map(({ name, verdict }) => `${name} ${verdict}`)).toEqual(['paws down', 'users ok']);
});

test('a cluster name is required only for operations on the system that has several clusters', () => {
  const twoClusterReport = assessSnapshot(twoClusters());
  expect(ambiguousClusterMessage(twoClusterReport)).toMatch(/paws and users.*--cluster/);
  expect(ambiguousClusterMessage(twoClusterReport, ['patroni'])).toBe(ambiguousClusterMessage(twoClusterReport));
  expect(ambiguousClusterMessage(twoClusterReport, ['redis'])).toBeNull();
});

test('the scope that members report takes precedence over the scope in their configuration', () => {
  const as = (...clusters: readonly string[]) =>
    assessSnapshot({
      ...singleCluster,
      patroni: (singleCluster.patroni ?? []).map((node, at) => ({ ...node, cluster: clusters[at] ?? 'paws' })),
    });
  expect(as('@SCOPE@', 'paws').clusters).toBeUndefined();
  expect(as('paws/0', 'paws/1', 'paws/1').clusters?.map(({ name }) => name)).toEqual(['paws/0', 'paws/1']);
});

test('the size of a stack without containers includes the members of every cluster', () => {
  expect(describeStackSize({ ...assessSnapshot(twoClusters()), containers: [] })).toBe('15 members');
});
