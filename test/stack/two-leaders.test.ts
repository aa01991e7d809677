/** Members that belong together stay one cluster, whatever they report. */
import { describe, expect, test } from 'vitest';
import type { Member } from '../../source/base/topology.ts';
import type { Snapshot } from '../../source/model/snapshot.ts';
import { SeenLinks } from '../../source/monitor/members/members.ts';
import { assessSnapshot } from '../../source/stack/assess.ts';
import { listKnownSets } from '../../source/systems/contract/clusters.ts';
import { etcdDiscovery } from '../../source/systems/etcd/discovery.ts';
import type { DiscoveryRules, MemberConfig } from '../../source/systems/find/discovery-types.ts';
import { postgresDiscovery } from '../../source/systems/postgres/discovery.ts';
import { redisDiscovery, sentinelDiscovery } from '../../source/systems/redis/discovery.ts';
import type { RedisProbeResult } from '../../source/systems/redis/types.ts';
import * as h from '../helpers/snapshots.ts';
import { primary, snapshotOf, standby } from '../systems/postgres/servers.ts';

type SystemName = 'redis' | 'sentinel' | 'etcd' | 'postgres';

const withFields =
  (system: SystemName, name: string, fields: Partial<Member>): h.Modifier =>
  (snapshot) => ({
    ...snapshot,
    [system]: snapshot[system]?.map((member) => (member.name === name ? { ...member, ...fields } : member)),
  });

const listCodes = (snapshot: Snapshot) => assessSnapshot(snapshot).verdict.reasons.map(({ code }) => code);

/** Adds what a monitor remembers of an earlier snapshot. */
function remember(system: SystemName, earlier: Snapshot, later: Snapshot): Snapshot {
  const links = new SeenLinks();
  links.record(earlier);
  const changes = (later[system] ?? []).map(({ name }) =>
    withFields(system, name, { seenSources: links.sourcesOf({ system, name }) ?? [] }),
  );
  return h.withChanges(later, ...changes);
}

const script = (text: string): string[] => ['sh', '-c', text];

const redisReplica = { REDIS_REPLICATION_MODE: 'slave', REDIS_MASTER_HOST: 'a' };
const postgresStandby = { POSTGRESQL_REPLICATION_MODE: 'slave', POSTGRESQL_MASTER_HOST: 'a' };
const bitnamiSentinel = { BITNAMI_APP_NAME: 'redis-sentinel', REDIS_MASTER_HOST: 'a' };
const repmgrNode = { BITNAMI_APP_NAME: 'postgresql-repmgr', REPMGR_PARTNER_NODES: 'a,b,w' };

test.each<[DiscoveryRules, Partial<MemberConfig> & { argv?: string[] }, string[]]>([
  [redisDiscovery, { argv: ['redis-server', '--replicaof', 'a', '6380'] }, ['b', 'a:6380']],
  [
    redisDiscovery,
    { argv: script('printf "port 6379\\nslaveof a 6379" > r.conf; redis-server r.conf') },
    ['b', 'a:6379'],
  ],
  [redisDiscovery, { args: ['/r.conf'], file: { replicaof: 'a 6379' } }, ['b', 'a:6379']],
  [redisDiscovery, { file: { replicaof: 'a 6379' } }, []],
  [redisDiscovery, { argv: ['redis-server', '--replicaof', 'no', 'one'] }, []],
  [redisDiscovery, { env: { ...redisReplica, BITNAMI_APP_NAME: 'redis' } }, ['b', 'a']],
  [redisDiscovery, { env: redisReplica }, []],
  [redisDiscovery, { argv: script('redis-server --replicaof $REDIS_MASTER_HOST 1'), env: redisReplica }, ['b', 'a:1']],
  [redisDiscovery, { argv: script(`redis-server --replicaof \${MASTER:-a} 1`) }, ['b', 'a:1']],
  [redisDiscovery, { env: { REDIS_EXTRA_FLAGS: '--replicaof a 1', BITNAMI_APP_NAME: 'redis' } }, ['b', 'a:1']],
  [redisDiscovery, { env: { VALKEY_EXTRA_FLAGS: '--replicaof a 1', VALKEY_VERSION: '8' } }, ['b', 'a:1']],
  [redisDiscovery, { argv: ['/entrypoint.sh'], env: { REDIS_ARGS: '--replicaof a 1' } }, ['b', 'a:1']],
  [redisDiscovery, { argv: ['redis-server'], env: { REDIS_EXTRA_FLAGS: '--replicaof a 1' } }, []],
  [redisDiscovery, { env: { REDIS_MASTER_HOST: 'a' } }, []],
  [redisDiscovery, { argv: ['/etc/paws/redis/start'], env: { REDIS_PEERS: 'a:6379,c:6379' } }, ['a:6379', 'c:6379']],
  [redisDiscovery, { argv: ['redis-server'], env: { REDIS_PEERS: 'a:6379,c:6379' } }, []],
  [sentinelDiscovery, { env: { REDIS_MASTER_HOST: 'a' } }, []],
  [sentinelDiscovery, { env: bitnamiSentinel }, ['a']],
  [sentinelDiscovery, { env: bitnamiSentinel, file: { 'sentinel monitor shop': 'c 6379 2' } }, ['c:6379']],
  [sentinelDiscovery, { file: { 'sentinel monitor shop': 'a 6379 2' } }, ['a:6379']],
  [sentinelDiscovery, { file: { 'sentinel monitor x': 'a 6379 2', 'sentinel monitor y': 'c 6379 2' } }, []],
  [postgresDiscovery, { argv: script('pg_basebackup -h $FROM -D /d -R && postgres'), env: { FROM: 'a' } }, ['b', 'a']],
  [postgresDiscovery, { argv: script('pg_basebackup -h a -D /d && postgres') }, []],
  [postgresDiscovery, { env: { ...postgresStandby, BITNAMI_APP_NAME: 'postgresql' } }, ['b', 'a']],
  [postgresDiscovery, { env: postgresStandby }, []],
  [postgresDiscovery, { env: repmgrNode }, ['a', 'b', 'w']],
  [postgresDiscovery, { env: { ...repmgrNode, REPMGR_PRIMARY_HOST: 'a' } }, ['b', 'a']],
  [postgresDiscovery, { env: { ...repmgrNode, REPMGR_PRIMARY_HOST: 'a', REPMGR_NODE_TYPE: 'witness' } }, []],
  [postgresDiscovery, { env: { REPMGR_PARTNER_NODES: 'a,b' } }, []],
  [etcdDiscovery, { args: ['--config-file', '/e'], env: { ETCD_INITIAL_CLUSTER: 'a=http://a:1,c=http://c:1' } }, []],
  [etcdDiscovery, { env: { ETCD_INITIAL_CLUSTER: 'a=http://a:2380,b=http://b:2380' } }, ['a:2380', 'b:2380']],
])('the set that a configuration declares: %#', (discovery, { argv = [], ...config }, expected) => {
  expect(discovery.declaredSet?.({ args: [], env: {}, file: null, ...config }, { name: 'b', argv })).toEqual(expected);
});

describe('Redis nodes whose Sentinels know only an old master', () => {
  const node = (name: string, status: Partial<RedisProbeResult>) => h.withMemberStatus('redis', name, () => status);
  const forgetful = ['sentinel1', 'sentinel2', 'sentinel3'].map((name) =>
    h.withMemberStatus('sentinel', name, ({ masters }) => ({
      masters: masters.map((master) => ({ ...master, replicas: [] })),
    })),
  );
  const apart = h.withChanges(
    h.healthySnapshot(),
    ...forgetful,
    h.twoMasters('redis3'),
    node('redis1', { replicationIds: ['old'], replicas: [] }),
    node('redis2', { replicationIds: ['new'], masterAddress: h.redisAddress('redis3') }),
    node('redis3', { replicationIds: ['new'] }),
  );
  const declared = h.withChanges(apart, withFields('redis', 'redis2', { declaredSet: ['redis2', 'redis1:6379'] }));
  const findSplitBrain = (...changes: readonly h.Modifier[]) =>
    assessSnapshot(h.withChanges(declared, ...changes)).verdict.reasons.find(
      ({ code }) => code === 'redis.split-brain',
    );

  test('are independent if nothing says otherwise', () => {
    expect(listCodes(apart)).not.toContain('redis.split-brain');
  });

  test('are a split brain if they are declared as one, or were seen to replicate', () => {
    expect(findSplitBrain()).toMatchObject({ level: 'down', isLasting: true });
    expect(listCodes(remember('redis', h.healthySnapshot(), apart))).toContain('redis.split-brain');
  });

  const promoted = node('redis3', { replicationIds: ['new', 'old'], forkOffset: 101 });
  test.each([
    ['one is empty', [node('redis1', { keys: 0 })], 'redis3 has'],
    ['the other is empty', [node('redis3', { keys: 0 })], 'redis1 has'],
    ['one has not advanced since the promotion', [promoted, node('redis1', { offset: 100 })], 'redis3 has'],
    ['both have advanced', [promoted, node('redis1', { offset: 101 })], 'unknown which has'],
    ['one has more keys and a higher offset', [node('redis1', { keys: 9_999, offset: 1e9 })], 'unknown which has'],
  ])('the later writes, if %s', (_, changes, expected) => {
    expect(findSplitBrain(...changes)?.text).toContain(`${expected} the later writes`);
  });

  test.each([
    ['redis1', ['172.28.3.3 6379', 'NO ONE', '172.28.3.1 6379']],
    ['redis3', ['172.28.3.1 6379']],
  ])('no step copies the empty %s', (empty, expected) => {
    expect(findSplitBrain(node(empty, { keys: 0 }))?.fix?.match(/(?<=REPLICAOF ).*/g)).toEqual(expected);
  });

  test('a split brain that the Sentinels know of is left to them', () => {
    const [finding] = assessSnapshot(h.withChanges(h.healthySnapshot(), h.twoMasters())).verdict.reasons;
    expect(finding?.code).toBe('redis.split-brain');
    expect(finding?.isLasting).toBeUndefined();
  });
});

test('an earlier link alone makes no cluster of members that have never answered', () => {
  const member = (name: string, value: unknown, seenSources: string[] = []) => ({
    name,
    aliases: [name],
    seenSources,
    reading: { value },
  });
  expect(listKnownSets([member('a', null), member('b', null, ['a'])])).toEqual([]);
  expect(listKnownSets([member('a', {}), member('b', null, ['a'])])).toEqual([['b', 'a']]);
});

test('a PostgreSQL standby that has initialised a cluster of its own is a split brain', () => {
  const apart = snapshotOf(primary('a'), primary('b', { systemId: '8' }));
  expect(assessSnapshot(apart).verdict.level).toBe('ok');
  const declared = h.withChanges(apart, withFields('postgres', 'b', { declaredSet: ['b', 'a'] }));
  expect(listCodes(declared)).toContain('postgres.split-brain');
  const seen = remember('postgres', snapshotOf(primary('a'), standby('b', 'a')), apart);
  expect(listCodes(seen)).toContain('postgres.split-brain');
});

test('a repmgr witness that is declared with its servers is no second primary', () => {
  const manager = { name: 'repmgr', failover: null, witnesses: [{ host: 'w', port: 5432 }] };
  const servers = [primary('a', { manager }), primary('w', { systemId: '8' })];
  const partners = withFields('postgres', 'a', { declaredSet: ['a', 'b', 'w'] });
  const healthy = h.withChanges(snapshotOf(...servers, standby('b', 'a')), partners);
  expect(listCodes(healthy)).not.toContain('postgres.split-brain');
  const apart = h.withChanges(snapshotOf(...servers, primary('b', { systemId: '9' })), partners);
  expect(listCodes(apart)).toContain('postgres.split-brain');
});

test('an etcd member that has founded a cluster of its own is not ok', () => {
  const alone = h.withMemberStatus('etcd', 'etcd3', ({ roster }) => ({
    memberId: 'f00',
    leaderId: 'f00',
    term: 2,
    roster: roster?.slice(2).map((peer) => ({ ...peer, memberId: 'f00' })) ?? null,
  }));
  const others = ['etcd1', 'etcd2'].map((name) =>
    h.withMemberStatus('etcd', name, ({ roster }) => ({ roster: roster?.slice(0, 2) ?? null })),
  );
  const apart = h.withChanges(h.healthySnapshot(), alone, ...others);
  const declared = h.withChanges(apart, withFields('etcd', 'etcd1', { declaredSet: ['etcd1:2380', 'etcd3:2380'] }));
  expect(listCodes(apart)).toEqual([]);
  expect(listCodes(declared)).toContain('etcd.not-a-member');
  expect(listCodes(remember('etcd', h.healthySnapshot(), apart))).toContain('etcd.not-a-member');
});

test('a Patroni member that leads a cluster of its own under the same name is a split brain', () => {
  const founder = h.withMemberStatus('patroni', 'patroni3', () => ({ role: 'primary', timeline: 1, cluster: null }));
  const writable = h.postgres('patroni3', { inRecovery: false });
  expect(listCodes(h.withChanges(h.healthySnapshot(), founder, writable))).toContain('patroni.split-brain');
});
