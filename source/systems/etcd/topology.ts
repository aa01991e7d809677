import type { DescribeTopology } from '../contract/topology.ts';
import type { EtcdReport } from './types.ts';

export const describeTopology: DescribeTopology<EtcdReport> = ({ quorum: { healthy, needed, size }, members }) => ({
  kind: 'coordinator',
  facts: [`${healthy >= needed ? 'quorum' : 'no quorum'} ${healthy}/${size}`],
  members: members.map(({ name, leader, learner, alarms }) => {
    const voterRole = leader ? 'leader' : 'follower';
    return {
      name,
      isLeader: leader,
      facts: [learner ? 'learner' : voterRole],
      problem: alarms.length === 0 ? undefined : alarms.join(' '),
    };
  }),
});
