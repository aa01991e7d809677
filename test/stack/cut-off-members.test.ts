import { expect, test } from 'vitest';
import type { Snapshot } from '../../source/model/snapshot.ts';
import { assessSnapshot } from '../../source/stack/assess.ts';
import { orderByCause } from '../../source/stack/causes/groups.ts';
import { discountCutOffMembers } from '../../source/stack/cut-off-members.ts';
import { proxySnapshot } from '../helpers/proxies.ts';
import * as h from '../helpers/snapshots.ts';
import * as plain from '../systems/postgres/servers.ts';

const assess = (start: Snapshot, ...changes: readonly h.Modifier[]) =>
  assessSnapshot(discountCutOffMembers(h.withChanges(start, ...changes)));

const moved = (member: string): h.Modifier =>
  h.withContainerFields(member, {
    networkLoss: { kind: 'address', network: 'paws', declaredAddress: '172.28.3.1', address: '172.28.0.2', fix: 'up' },
  });

test.each([
  ['two Sentinels', ['sentinel1', 'sentinel2']],
  ['both replicas', ['redis2', 'redis3']],
])('a master without its network is the first cause of the outage, also with %s stopped', (_, others) => {
  const { verdict, redis } = assess(
    h.healthySnapshot(),
    h.disconnected('redis1'),
    ...others.map((name) => h.stopped(name)),
  );
  const [first, second] = orderByCause(verdict.reasons);
  expect(first).toMatchObject({ code: 'redis.network-lost', level: 'down', member: 'redis1', fix: h.reconnectFix });
  expect(second).toMatchObject({ code: 'redis.leader-down', cause: { code: 'redis.network-lost' } });
  expect(second?.fix).toBeUndefined();
  expect(redis).toMatchObject({ master: null, canLose: 0 });
  expect(redis?.members[0]).toMatchObject({ reading: 'absent', code: 'unreachable.network-lost' });
});

test('an old master that only the tunnel reaches is no split brain, and no successor', () => {
  const failedOver = h.healthySnapshot({}, { redisMaster: 'redis2' });
  const { verdict, redis } = assess(failedOver, h.twoMasters('redis1'), h.disconnected('redis1'));
  expect(verdict).toMatchObject({ level: 'degraded', reasons: [{ code: 'redis.network-lost', member: 'redis1' }] });
  expect(redis).toMatchObject({ master: 'redis2', canLose: 1 });
});

test('a voter without its network has no vote', () => {
  const { etcd, sentinel } = assess(h.healthySnapshot(), h.disconnected('sentinel2'), h.disconnected('etcd1'));
  expect(etcd?.quorum).toMatchObject({ healthy: 2, canLose: 0 });
  expect(sentinel?.quorum).toMatchObject({ healthy: 2, canLose: 0 });
});

test.each(['haproxy', 'pgbouncer'] as const)('the only %s is down without its network', (system) => {
  const { verdict } = assess(proxySnapshot(), h.disconnected(system));
  expect(orderByCause(verdict.reasons)[0]).toMatchObject({ code: `${system}.network-lost`, level: 'down' });
});

test('a single PostgreSQL is down without its network', () => {
  const { verdict, postgres } = assess(plain.snapshotOf(plain.primary('db')), h.disconnected('db'));
  expect(orderByCause(verdict.reasons).map(({ code }) => code)).toEqual(['postgres.network-lost', 'postgres.all-down']);
  expect(postgres).toMatchObject({ verdict: 'down', writable: false });
});

test('the consequences do not take a disconnected primary for a stopped one', () => {
  const textOf = (code: string, ...servers: readonly plain.Server[]) =>
    assess(plain.snapshotOf(...servers), h.disconnected('db')).verdict.reasons.find((reason) => reason.code === code)
      ?.text;
  expect(textOf('postgres.all-down', plain.primary('db'))).toContain('network');
  expect(textOf('postgres.no-primary', plain.primary('db'), plain.standby('copy', 'db'))).toContain('reconnect');
});

test('a member that is paused and disconnected has both findings', () => {
  const { verdict } = assess(h.healthySnapshot(), h.disconnected('redis3'), h.paused('redis3'));
  expect(verdict.reasons.map(({ code }) => code)).toEqual(['redis.network-lost', 'redis.member-down']);
});

test('a master with another address is down, until the Sentinels send clients there', () => {
  expect(assess(h.healthySnapshot(), moved('redis1')).redis).toMatchObject({ verdict: 'down', master: null });

  const referrals = ['sentinel1', 'sentinel2', 'sentinel3'].map((name) =>
    h.withMemberStatus('sentinel', name, ({ masters }) => ({
      masters: masters.map((master) => ({ ...master, address: '172.28.0.2:6379' })),
    })),
  );
  const withNewAddress: h.Modifier = (snapshot) => ({
    ...snapshot,
    redis:
      snapshot.redis?.map((node, index) =>
        index === 0 ? { ...node, aliases: [...node.aliases, '172.28.0.2'] } : node,
      ) ?? null,
  });
  const { verdict, redis } = assess(h.healthySnapshot(), moved('redis1'), withNewAddress, ...referrals);
  expect(redis).toMatchObject({ verdict: 'degraded', master: 'redis1' });
  expect(verdict.reasons.map(({ code }) => code)).toEqual(['redis.network-lost']);
});
