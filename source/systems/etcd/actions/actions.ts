import { handOver } from '../../kit/actions/hand-over.ts';
import { previewOf, refusedPreview } from '../../kit/preview.ts';
import type { Action } from '../../kit/types.ts';
import { etcdLeadership } from '../leadership.ts';
import { rejoin } from './rejoin.ts';
import { etcdSnapshot } from './snapshot.ts';
import { defragment, disarm, freeSpace } from './space.ts';

const noCandidate = 'no other member can become the leader';

const moveLeader: Action = {
  scope: 'cluster',
  system: 'etcd',
  many: false,
  ask: null,
  id: 'etcd.move-leader',
  label: 'Move leader',
  does: 'Transfers etcd leadership to another member.',
  danger: 'disrupts',
  unavailable(_target, seen) {
    if (seen.report.etcd?.leader == null) return 'etcd has no leader';
    return etcdLeadership.heirs(seen, []).length > 0 ? null : noCandidate;
  },
  async preview({ seen }) {
    const leader = seen.report.etcd?.leader ?? '';
    const candidates = etcdLeadership.heirs(seen, []);
    if (candidates.length === 0) return refusedPreview(noCandidate);
    return previewOf({
      effects: [`${leader} transfers leadership; etcd stays available and clients are not affected.`],
      literal: candidates.flatMap((candidate) => etcdLeadership.literal({ leader, candidate }, seen)),
      choices: candidates.map((name) => ({ id: name, label: `to ${name}` })),
    });
  },
  async run(running) {
    await handOver(running, etcdLeadership, { to: running.choice });
    return `${running.choice} is now the etcd leader`;
  },
};

export const etcdActions: readonly Action[] = [moveLeader, rejoin, freeSpace, defragment, disarm, etcdSnapshot];
