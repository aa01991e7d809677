import { isUndecided } from '../../contract/pane.ts';
import type { DescribeTopology } from '../../contract/topology.ts';
import type { SentinelReport } from './types.ts';

function describeView({ odown, sdown }: SentinelReport['members'][number]): string {
  if (odown) return 'o_down';
  return sdown ? 's_down' : 'sees';
}

function describeQuorum(report: SentinelReport): string {
  const { healthy, size, needed, majority } = report.quorum;
  if (healthy >= Math.max(needed, majority)) return `quorum ${healthy}/${size}`;
  return isUndecided(report) ? 'quorum unknown' : `no quorum ${healthy}/${size}`;
}

export const describeTopology: DescribeTopology<SentinelReport> = (report) => ({
  kind: 'coordinator',
  facts: [describeQuorum(report)],
  members: report.members.map((row) => ({
    name: row.name,
    facts: row.masterSeen === null ? [] : [`${describeView(row)} ${row.masterSeen}`],
    problem: row.tilt ? 'tilt' : undefined,
  })),
});
