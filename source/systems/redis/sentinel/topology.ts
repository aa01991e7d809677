import type { DescribeTopology } from '../../kit/topology.ts';
import type { SentinelReport } from './types.ts';

export const describeTopology: DescribeTopology<SentinelReport> = ({ quorum, members }) => ({
  kind: 'coordinator',
  facts: [
    `${quorum.healthy >= Math.max(quorum.needed, quorum.majority) ? '' : 'no '}quorum ${quorum.healthy}/${quorum.size}`,
  ],
  members: members.map(({ name, masterSeen, sdown, odown, tilt }) => ({
    name,
    facts: masterSeen === null ? [] : [`${odown ? 'o_down' : sdown ? 's_down' : 'sees'} ${masterSeen}`],
    problem: tilt ? 'tilt' : undefined,
  })),
});
