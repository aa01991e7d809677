import { expect, test } from 'vitest';
import { accountForSilentServers } from '../../../source/drills/measure/silent-servers.ts';
import type { MeasuredRoute } from '../../../source/ledger/routes.ts';
import type { MemberAccess } from '../../../source/model/access.ts';
import type { Snapshot } from '../../../source/model/snapshot.ts';
import { assessSnapshot } from '../../../source/stack/assess.ts';
import { isWritable } from '../../../source/stack/components.ts';
import { buildRedisConnectionStrings } from '../../../source/systems/redis/connections.ts';
import { redisDrills } from '../../../source/systems/redis/drills/drills.ts';
import * as h from '../../helpers/snapshots.ts';

const names = ['redis1', 'redis2', 'redis3'];
const access: readonly MemberAccess[] = names.map((name) => ({
  member: { name, system: 'redis', container: name, aliases: [] },
  endpoint: null,
  credentials: { username: null, password: null },
  postgres: null,
  tls: false,
}));

const detach = (name: string) =>
  h.withMemberStatus('redis', name, () => ({
    role: 'master' as const,
    masterAddress: null,
    link: null,
    replicas: [],
    replicationIds: [name],
  }));
const replicated: Snapshot = { ...h.healthySnapshot(), sentinel: null };
const independent = h.withChanges(replicated, ...names.map(detach));
const oneLeft = h.withChanges(independent, h.stopped('redis2'), h.stopped('redis3'));
const neverSeen: Snapshot = {
  ...oneLeft,
  redis: (oneLeft.redis ?? []).map((node) =>
    node.name === 'redis1' ? node : { ...node, reading: { ...node.reading, value: null } },
  ),
};
const oneFull = h.withChanges(
  independent,
  h.withMemberStatus('redis', 'redis2', () => ({ full: 'memory' as const })),
);

test.each([
  ['independent servers have stopped', oneLeft, ['redis1']],
  ['the other servers have never answered', neverSeen, ['redis1']],
  ['all independent servers answer', independent, names],
  ['a replica is stopped', h.withChanges(replicated, h.stopped('redis3')), names],
  ['Sentinels monitor the only running server', { ...neverSeen, sentinel: h.healthySnapshot().sentinel }, names],
])('keeps every failover address, and names the measured servers, when %s', (_, snapshot, expected) => {
  const route = { system: 'redis', name: names.join(', '), targets: names } as unknown as MeasuredRoute;
  expect(accountForSilentServers(route, assessSnapshot(snapshot))).toEqual({ ...route, name: expected.join(', ') });
});

test.each([
  ['all are healthy', independent, true],
  ['one rejects writes', oneFull, null],
  ['some have stopped', oneLeft, false],
])('judges whether independent servers are writable when %s', (_, snapshot, expected) => {
  const { redis } = assessSnapshot(snapshot);
  expect(redis === null ? 'no Redis' : isWritable('redis', redis)).toBe(expected);
});

test('env and drills say how to select one of several independent servers', () => {
  const report = assessSnapshot(independent);
  const advice = expect.stringContaining('services: {NAME: none}');
  const { environment } = buildRedisConnectionStrings({ access, containers: [] }, report);
  expect(environment).toEqual({ variables: {}, notes: [advice] });
  expect(redisDrills.roles?.master?.explainMissing?.(report)).toEqual(advice);
});

test('replicas that have lost their master are not called independent', () => {
  const report = assessSnapshot(h.withChanges(replicated, h.stopped('redis1')));
  expect(redisDrills.roles?.master?.explainMissing?.(report)).toBeNull();
});
