import type { EtcdProbeResult } from '../../base/usage.ts';
import type { EtcdReport } from '../../stack/report.ts';
import type { System } from '../system.ts';
import { etcdChanges, interpretEtcdFact } from './changes.ts';
import { etcdClusters } from './clusters.ts';
import type { EtcdFacts } from './doctor/facts.ts';
import { etcdDiscovery } from './find.ts';
import { etcdMetrics } from './metrics.ts';
import { etcdPane, etcdPeerReports } from './pane.ts';
import { assessEtcd, type QuorumState } from './rules.ts';

type Etcd = { claims: { etcd: EtcdProbeResult }; report: EtcdReport; tells: QuorumState; examined: EtcdFacts };

export const etcd: System<Etcd> = {
  title: 'etcd',
  find: etcdDiscovery,
  clusters: etcdClusters,
  judge: (snapshot) => {
    const judged = assessEtcd(snapshot);
    return judged && { ...judged, tells: judged.quorum };
  },
  canLose: ({ quorum }) => quorum.canLose,
  leader: ({ leader }) => leader,
  changes: etcdChanges,
  means: interpretEtcdFact,
  status: async () => (await import('./status.ts')).status,
  figures: etcdMetrics,
  counters: ['raftIndex', 'appliedIndex'],
  pane: etcdPane,
  hearsay: etcdPeerReports,
  probes: { etcd: async () => (await import('./ask/probe.ts')).openEtcdProbe },
  keep: async (emit) => (await import('./ask/watch.ts')).watchEtcdOnDemand(emit),
  clock: async (connections, emit) => (await import('./ask/watch.ts')).watchEtcd(connections, emit),
  writes: {
    role: 'leader',
    ledger: async () => (await import('./drills/ledger.ts')).openEtcdStore,
    targetMs: 20_000,
    loss: 'none',
  },
  operations: async () => (await import('./operations.ts')).operations,
  doctor: async () => (await import('./doctor/doctor.ts')).examination,
  requests: {
    'etcd-move-leader': {
      does: (member) => `Transfers etcd leadership away from ${member}.`,
      handsOver: true,
      run: async (_, { access }) => (await import('./actions/move-leader.ts')).moveEtcdLeader({ access, to: null }),
    },
  },
  drills: async () => (await import('./drills/drills.ts')).drills,
};
