/** A node that a start has stopped for its writes must not simply be started, which is the usual fix for a stopped one. */
import { type Cause, type CauseSearch, listContainers } from '../../contract/diagnosis/cause-search.ts';
import { findConflictTime } from '../start-order/conflicts.ts';

export const savedConflictSearch: CauseSearch = {
  what: 'whether a start has stopped a node for its writes',
  explains: ['redis.member-down'],
  async find(context) {
    const causes: Cause[] = [];
    for (const [member, { container, lastStartAt = 0 }] of listContainers('redis', context)) {
      const recordedAt = findConflictTime(container);
      // A node that has been started since may have copied its master.
      if (recordedAt === null || recordedAt < lastStartAt) continue;
      causes.push({
        code: 'redis.member-down',
        member,
        text: `${member} was stopped for its writes`,
        evidence: [`an earlier start stopped ${member}, which had returned as a master and accepted writes`],
        fix: `Do not start ${member} with Docker, which would erase those writes. Back up the volumes, and say whose data to keep: run paws-top up with --leader NAME.`,
      });
    }
    return causes;
  },
};
