import { isUndecided } from '../contract/pane.ts';
import type { DescribeTopology } from '../contract/topology.ts';
import type { EtcdReport } from './types.ts';

function describeQuorum(report: EtcdReport): string {
  const { healthy, needed, size } = report.quorum;
  if (healthy >= needed) return `quorum ${healthy}/${size}`;
  return isUndecided(report) ? 'quorum unknown' : `no quorum ${healthy}/${size}`;
}

export const describeTopology: DescribeTopology<EtcdReport> = (report) => ({
  kind: 'coordinator',
  facts: [describeQuorum(report)],
  members: report.members.map(({ name, leader, learner, alarms }) => {
    const voterRole = leader ? 'leader' : 'follower';
    return {
      name,
      isLeader: leader,
      facts: [learner ? 'learner' : voterRole],
      problem: alarms.length === 0 ? undefined : alarms.join(' '),
    };
  }),
});
