import { expect, test } from 'vitest';
import type { SystemName } from '../../../source/base/topology.ts';
import { keepVoters } from '../../../source/commands/daily/client.ts';
import type { MemberAccess } from '../../../source/model/access.ts';

const access = (['etcd', 'haproxy', 'patroni', 'redis', 'sentinel'] as const).map(
  (system): MemberAccess => ({
    member: { name: system, system, container: system, aliases: [] },
    endpoint: null,
    credentials: { username: null, password: null },
    postgres: null,
    tls: false,
  }),
);
const topology = { stack: 'shop', profile: null, containers: [], members: access.map(({ member }) => member) };

test.each<[SystemName, readonly SystemName[]]>([
  ['patroni', ['patroni']],
  // After a failover, only the Sentinels tell the new master from an old one that has returned.
  ['redis', ['redis', 'sentinel']],
])('to find the leader of %s, only %j are polled', (system, polled) => {
  const servers = access.filter(({ member }) => member.system === system);
  const kept = keepVoters({ topology, access }, servers);
  expect(kept.access.map(({ member }) => member.system)).toEqual(polled);
  expect(kept.topology.members.map((member) => member.system)).toEqual(polled);
});
