import { expect, test } from 'vitest';
import type { Snapshot } from '../../../source/model/snapshot.ts';
import { assessSnapshot } from '../../../source/stack/assess.ts';
import { redis as redisSystem } from '../../../source/systems/redis/redis.ts';
import { assessRedisCluster } from '../../../source/systems/redis/shards.ts';
import type { RedisClusterView } from '../../../source/systems/redis/types.ts';
import { planOf, stackStateOf } from '../../drills/stack-state.ts';
import { matchingCode } from '../../helpers/code-matchers.ts';
import { withMemberStatus } from '../../helpers/situations.ts';
import { healthySnapshot, redisAddress, silent, stopped, withChanges } from '../../helpers/snapshots.ts';

test('cluster-mode nodes without assigned slots are reported as a cluster that has not been created', () => {
  const snapshot = healthySnapshot();
  const redis = (snapshot.redis ?? []).map((node) => {
    const self = { id: node.name, address: node.name, masterId: null, failed: false, slots: 0, self: true as const };
    const cluster: RedisClusterView = { ok: false, nodes: [self] };
    const { value } = node.reading;
    const alone = value && { ...value, role: 'master' as const, masterAddress: null, replicas: [], replicationIds: [] };
    return { ...node, reading: { ...node.reading, value: alone && { ...alone, cluster } } };
  });
  const { verdict } = assessSnapshot({ ...snapshot, redis, sentinel: null });
  expect(verdict).toEqual({
    level: 'down',
    reasons: [matchingCode('redis.cluster-down', 'redis-cli --cluster create')],
  });
});

const slots = 5_461;
/** One node's view of masters 1 to 3 and replicas 4 to 6. `taken` maps a former master to the node that replaced it. */
const viewOf = (self: string, taken: Readonly<Record<string, string>> = {}): RedisClusterView['nodes'] =>
  [1, 2, 3, 4, 5, 6].map((number) => {
    const name = `redis${number}`;
    const own = number > 3 ? `redis${number - 3}` : name;
    const masterId = taken[own] ?? own;
    return {
      id: name,
      address: redisAddress(name),
      masterId: masterId === name ? null : masterId,
      failed: false,
      slots: masterId === name ? slots : 0,
      ...(name === self ? { self: true as const } : {}),
    };
  });
const clustered = (clusterViewOf: (name: string) => RedisClusterView): Snapshot => {
  const snapshot = healthySnapshot({}, { redis: 7, sentinel: 0 });
  const redis = (snapshot.redis ?? []).map((node) => {
    const { value } = node.reading;
    if (value === null) return node;
    const alone = {
      ...value,
      role: 'master' as const,
      masterAddress: null,
      link: null,
      replicas: [],
      replicationIds: [],
    };
    if (node.name === 'redis7') return { ...node, reading: { ...node.reading, value: alone } };
    const cluster = clusterViewOf(node.name);
    const master = cluster.nodes.find(({ self }) => self)?.masterId ?? null;
    const follows = { role: 'slave' as const, masterAddress: redisAddress(master ?? ''), link: 'up' };
    return { ...node, reading: { ...node.reading, value: { ...alone, ...(master === null ? {} : follows), cluster } } };
  });
  return { ...snapshot, redis };
};
const healthy = () => clustered((name) => ({ ok: true, nodes: viewOf(name) }));
const members = ['redis1', 'redis2', 'redis3', 'redis4', 'redis5', 'redis6'];

test('a standalone server next to a Redis Cluster is not counted as part of it', () => {
  const { redis, verdict } = assessSnapshot(healthy());
  expect(verdict.reasons).toEqual([]);
  expect(redis).toMatchObject({ masters: ['redis1', 'redis2', 'redis3'], canLose: 1 });
  expect(redis?.members.filter(({ replicated }) => !replicated).map(({ name }) => name)).toEqual(['redis7']);
});

test('a standalone server next to a Redis Cluster gets the only test write, and is judged', () => {
  const refusing = withMemberStatus('redis', 'redis7', () => ({ full: 'replicas' as const }));
  const { redis, verdict } = assessSnapshot(withChanges(healthy(), refusing));
  expect(redis && redisSystem.standaloneMembers?.(redis)).toEqual(['redis7']);
  expect(verdict.reasons).toMatchObject([{ code: 'redis.too-few-replicas', level: 'degraded', member: 'redis7' }]);
});

test('a healthy standalone server does not hide an outage of the cluster', () => {
  const gone = assessSnapshot(withChanges(healthy(), ...members.map((name) => stopped(name))));
  expect(gone.verdict.level).toBe('down');
  expect(gone.verdict.reasons[0]).toEqual(matchingCode('redis.cluster-down', '100 %'));
  const silenced = assessSnapshot(withChanges(healthy(), ...members.map((name) => silent(name, 30_000))));
  expect(silenced.redis?.verdict).toBe('unknown');
});

test('a cluster whose nodes are all down gets no warning about its replicas', () => {
  const snapshot = withChanges(healthy(), ...members.map((name) => stopped(name)));
  const codes = assessRedisCluster(snapshot)?.reasons.map(({ code }) => code);
  expect(new Set(codes)).toEqual(new Set(['redis.cluster-down', 'redis.member-down']));
});

test('the view of a partitioned node is ignored when determining the masters', () => {
  const { redis } = assessSnapshot(
    clustered((name) =>
      name === 'redis1' ? { ok: false, nodes: viewOf(name) } : { ok: true, nodes: viewOf(name, { redis1: 'redis4' }) },
    ),
  );
  expect(redis?.masters).toEqual(['redis2', 'redis3', 'redis4']);
});

test.each(['redis-switchover', 'redis-master-kill'])('%s says that it does not support a Redis Cluster', (id) => {
  expect(planOf(id, stackStateOf(healthy())).missing).toEqual([expect.stringContaining('Redis Cluster')]);
});
