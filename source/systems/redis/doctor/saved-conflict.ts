/**
 * Finds nodes that paws-top stopped during a start because they have writes that their master lacks. It replaces the
 * usual fix for a stopped node, starting it, which would erase those writes.
 */
import { type Cause, type CauseSearch, listContainers } from '../../contract/diagnosis/cause-search.ts';
import { findConflictTime } from '../start-order/conflicts.ts';

export const savedConflictSearch: CauseSearch = {
  what: 'whether a start has stopped a node for its writes',
  explains: ['redis.member-down'],
  async find(context) {
    const causes: Cause[] = [];
    for (const [member, { container, lastStartAt = 0 }] of listContainers('redis', context)) {
      const recordedAt = findConflictTime(container);
      // Ignore a record from before the node's last start: the node may have copied its master's data since.
      if (recordedAt === null || recordedAt < lastStartAt) continue;
      causes.push({
        code: 'redis.member-down',
        member,
        text: `${member} was stopped for its writes`,
        evidence: [`an earlier start stopped ${member}, which had returned as a master and accepted writes`],
        fix: `Do not start ${member} with Docker, which would erase those writes. Back up the volumes, and say whose data to keep: run \`paws-top up\` with --leader NAME.`,
      });
    }
    return causes;
  },
};
