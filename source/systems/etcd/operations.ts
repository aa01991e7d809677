import { describeToleratedLoss, type Operations } from '../kit/actions/operations.ts';
import { etcdActions } from './actions/actions.ts';
import { etcdConnections } from './connections.ts';
import { etcdConsole } from './console.ts';
import { etcdLeadership } from './leadership.ts';
import { etcdScaleDown } from './scale-down.ts';

export const operations: Operations = {
  actions: { below: etcdActions },
  spares: (names, away) => describeToleratedLoss(names, 'etcd keeps its quorum and its leader', away),
  breaks(left, { passing }, { report }) {
    const { size, needed } = report.etcd?.quorum ?? { size: 0, needed: 0 };
    if (left >= needed) return null;
    const lost = size === 1 ? 'etcd has no other member' : `etcd loses its quorum (${left} left, ${needed} required)`;
    return `${lost}${passing ? ' during the operation' : ''}`;
  },
  leadership: etcdLeadership,
  leaving: etcdScaleDown,
  console: etcdConsole,
  connections: etcdConnections,
};
