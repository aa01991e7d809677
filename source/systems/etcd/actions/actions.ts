import { handOver } from '../../kit/actions/hand-over.ts';
import { previewOf, refusedPreview } from '../../kit/preview.ts';
import type { Action } from '../../kit/types.ts';
import { etcdLeadership } from '../leadership.ts';
import { rejoin } from './rejoin.ts';
import { etcdSnapshot } from './snapshot.ts';
import { defragment, disarm, freeSpace } from './space.ts';

const moveLeader: Action = {
  scope: 'cluster',
  system: 'etcd',
  many: false,
  ask: null,
  id: 'etcd.move-leader',
  label: 'Move leader',
  does: 'Hands leadership of etcd to another member.',
  danger: 'disrupts',
  unavailable(_target, seen) {
    if (seen.report.etcd?.leader == null) return 'nobody leads';
    return etcdLeadership.heirs(seen, []).length > 0 ? null : 'nobody is there to take over';
  },
  async preview({ seen }) {
    const leader = seen.report.etcd?.leader ?? '';
    const candidates = etcdLeadership.heirs(seen, []);
    if (candidates.length === 0) return refusedPreview('nobody is there to take over');
    return previewOf({
      effects: [`${leader} hands over; etcd goes on, and nobody outside notices.`],
      literal: candidates.flatMap((candidate) => etcdLeadership.literal({ leader, candidate }, seen)),
      choices: candidates.map((name) => ({ id: name, label: `to ${name}` })),
    });
  },
  async run(running) {
    await handOver(running, etcdLeadership, { to: running.choice });
    return `${running.choice} leads etcd`;
  },
};

export const etcdActions: readonly Action[] = [moveLeader, rejoin, freeSpace, defragment, disarm, etcdSnapshot];
