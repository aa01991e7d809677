import { createActionPreview, refusedPreview } from '../../contract/actions/preview.ts';
import { performSwitchover } from '../../contract/actions/switchover.ts';
import type { Action } from '../../contract/actions/types.ts';
import { etcdLeadership } from '../leadership.ts';
import { etcdRejoinAction } from './rejoin.ts';
import { etcdSnapshotAction } from './snapshot.ts';
import { etcdDefragmentAction, etcdDisarmAlarmAction, etcdFreeSpaceAction } from './space.ts';

const noCandidate = 'no other member can become the leader';

const moveLeader: Action = {
  scope: 'cluster',
  system: 'etcd',
  acceptsMultiple: false,
  prompt: null,
  id: 'etcd.move-leader',
  label: 'Move leader',
  description: 'Transfers etcd leadership to another member.',
  danger: 'disrupts',
  unavailable(_target, state) {
    if (state.report.etcd?.leader == null) return 'etcd has no leader';
    return etcdLeadership.candidates(state, []).length > 0 ? null : noCandidate;
  },
  async preview({ stackState }) {
    const leader = stackState.report.etcd?.leader ?? '';
    const candidates = etcdLeadership.candidates(stackState, []);
    if (candidates.length === 0) return refusedPreview(noCandidate);

    return createActionPreview({
      effects: [`${leader} transfers leadership; etcd stays available and clients are not affected.`],
      commands: candidates.flatMap((candidate) => etcdLeadership.switchoverCommands({ leader, candidate }, stackState)),
      choices: candidates.map((name) => ({ id: name, label: `to ${name}` })),
    });
  },
  async run(context) {
    await performSwitchover(context, etcdLeadership, { to: context.choice });
    return `${context.choice} is now the etcd leader`;
  },
};

export const etcdActions: readonly Action[] = [
  moveLeader,
  etcdRejoinAction,
  etcdFreeSpaceAction,
  etcdDefragmentAction,
  etcdDisarmAlarmAction,
  etcdSnapshotAction,
];
