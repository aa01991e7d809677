import type { DescribeTopology } from '../../contract/topology.ts';
import type { SentinelReport } from './types.ts';

function describeView({ odown, sdown }: SentinelReport['members'][number]): string {
  if (odown) return 'o_down';
  return sdown ? 's_down' : 'sees';
}

function describeQuorum({ healthy, size, needed, majority }: SentinelReport['quorum']): string {
  const label = healthy >= Math.max(needed, majority) ? 'quorum' : 'no quorum';
  return `${label} ${healthy}/${size}`;
}

export const describeTopology: DescribeTopology<SentinelReport> = ({ quorum, members }) => ({
  kind: 'coordinator',
  facts: [describeQuorum(quorum)],
  members: members.map((row) => ({
    name: row.name,
    facts: row.masterSeen === null ? [] : [`${describeView(row)} ${row.masterSeen}`],
    problem: row.tilt ? 'tilt' : undefined,
  })),
});
