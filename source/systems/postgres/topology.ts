import { roleDisplayName } from '../../base/format.ts';
import { type DescribeTopology, lagFacts, rateFacts, syncModeOf } from '../contract/topology.ts';
import { listFailoverFacts } from './rows.ts';
import type { PostgresReport } from './types.ts';

export const describeTopology: DescribeTopology<PostgresReport> = (report) => ({
  kind: 'database',
  facts: listFailoverFacts(report),
  members: report.members.map(({ name, role, state, upstream, lagBytes, tps }) => {
    const member = { name, isLeader: role === 'primary', facts: [roleDisplayName(role), ...rateFacts(tps, 'tps')] };
    if (!role?.endsWith('standby')) return member;

    const isBroken = state !== 'streaming' && state !== 'running';
    if (isBroken) return { ...member, upstream: { name: upstream, isBroken, facts: ['not streaming'] } };
    return { ...member, upstream: { name: upstream, facts: [syncModeOf(role), ...lagFacts(lagBytes)] } };
  }),
});
