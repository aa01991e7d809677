import { roleDisplayName } from '../../base/format.ts';
import { findMemberByAddress } from '../../base/members.ts';
import { type DescribedMember, type DescribeTopology, lagFacts, rateFacts } from '../contract/topology.ts';
import type { RedisReport, RedisRow } from './types.ts';

export const describeTopology: DescribeTopology<RedisReport> = ({ members, master }, { snapshot }) => {
  const probed = snapshot.redis ?? [];

  function describeUpstream({ name, container, link, lagBytes }: RedisRow): NonNullable<DescribedMember['upstream']> {
    const probedMember = probed.find((member) => member.name === name && member.container === container);
    const address = probedMember?.reading.value?.masterAddress ?? null;
    const upstream = findMemberByAddress(probed, address)?.name ?? address;
    if (link !== 'up') return { name: upstream, isBroken: true, facts: ['link down'] };
    // Offsets are comparable only within one replication history.
    return { name: upstream, facts: ['async', ...lagFacts(upstream === master ? lagBytes : null)] };
  }

  return {
    kind: 'database',
    members: members.map((row) => ({
      name: row.name,
      isLeader: row.role === 'master',
      facts: [roleDisplayName(row.role), ...rateFacts(row.opsPerSecond, 'ops/s')],
      ...(row.role === 'slave' && { upstream: describeUpstream(row) }),
    })),
  };
};
