import { expect, test } from 'vitest';
import type { DiscoveredStack } from '../../source/model/access.ts';
import { mergeDiscovery } from '../../source/monitor/merge-discovery.ts';
import { details } from '../helpers/fake-engine.ts';
import { accessTo } from '../systems/fake-server.ts';

/** Builds a discovery result from Redis member names and their aliases. */
function found(members: Readonly<Record<string, readonly string[]>>): DiscoveredStack {
  const access = Object.entries(members).map(([name, aliases]) =>
    accessTo(1, 'redis', { member: { name, system: 'redis', container: name, aliases } }),
  );
  const containers = access.map(({ member }) => ({
    ...details(member.name).container,
    name: member.name,
    role: 'redis' as const,
  }));
  const topology = { stack: 'x', profile: null, containers, members: access.map(({ member }) => member) };
  return { topology, access };
}

const aliases = ({ access }: DiscoveredStack) =>
  Object.fromEntries(access.map(({ member }) => [member.name, member.aliases]));

test('a member keeps its last address until another member takes it, even if its container is gone', () => {
  const first = found({ redis1: ['redis1', 'c0ffee', '10.0.0.1'], redis2: ['redis2', '10.0.0.2'] });
  const stopped = mergeDiscovery(first, found({ redis1: ['redis1'], redis2: ['redis2', '10.0.0.2'] }));
  expect(aliases(stopped)).toEqual({ redis1: ['redis1', '10.0.0.1'], redis2: ['redis2', '10.0.0.2'] });
  expect(stopped.topology.members).toEqual(stopped.access.map(({ member }) => member));
  const gone = mergeDiscovery(stopped, found({ redis2: ['redis2', '10.0.0.2'] }));
  expect(aliases(gone)).toEqual(aliases(stopped));
  const taken = mergeDiscovery(gone, found({ redis2: ['redis2', '10.0.0.1'] }));
  expect(aliases(taken)).toEqual({ redis1: ['redis1'], redis2: ['redis2', '10.0.0.1', '10.0.0.2'] });
});

test('a member whose container is gone stays in its cluster', () => {
  const first = found({ redis1: ['redis1'] });
  const [firstAccess] = first.access;
  if (firstAccess === undefined) throw new Error('no member was discovered');
  const member = { ...firstAccess.member, cluster: 'users', keptBy: ['etcd2'] };
  const before = { access: [{ ...firstAccess, member }], topology: { ...first.topology, members: [member] } };
  const missing = first.topology.containers.map((container) => ({ ...container, id: '', state: 'missing' as const }));
  const now = mergeDiscovery(before, { ...first, topology: { ...first.topology, containers: missing } });
  expect(now.topology.members).toEqual([member]);
});
