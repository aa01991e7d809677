import { describeToleratedLoss, type SystemOperations } from '../kit/actions/operations.ts';
import { etcdActions } from './actions/actions.ts';
import { buildEtcdConnectionStrings } from './connections.ts';
import { etcdConsole } from './console.ts';
import { etcdLeadership } from './leadership.ts';
import { etcdScaleDownRules } from './scale-down.ts';

export const etcdOperations: SystemOperations = {
  actions: { below: etcdActions },
  describeImpact: (names, away) => describeToleratedLoss(names, 'etcd keeps its quorum and its leader', away),
  describeOutage(left, { isTemporary }, { report }) {
    const { size, needed } = report.etcd?.quorum ?? { size: 0, needed: 0 };
    if (left >= needed) return null;
    const lost = size === 1 ? 'etcd has no other member' : `etcd loses its quorum (${left} left, ${needed} required)`;
    return `${lost}${isTemporary ? ' during the operation' : ''}`;
  },
  leadership: etcdLeadership,
  scaleDown: etcdScaleDownRules,
  console: etcdConsole,
  connections: buildEtcdConnectionStrings,
};
