import type { EtcdProbeResult } from '../../base/probe-results.ts';
import type { EtcdReport, EtcdRow } from '../../stack/report.ts';
import { latencyMetric, MiB, type RowMetric, rowMetric } from '../kit/metrics.ts';
import type { System } from '../system.ts';
import { diffEtcdReports, interpretEtcdFact } from './changes.ts';
import { splitEtcdClusters } from './clusters.ts';
import { etcdDiscovery } from './discovery.ts';
import type { EtcdFacts } from './doctor/examine.ts';
import { etcdPane, etcdPeerReports } from './pane.ts';
import { assessEtcd, type EtcdQuorumState } from './rules.ts';

/** In the order of their graphs. */
const etcdMetrics: readonly RowMetric<EtcdRow>[] = [
  latencyMetric('etcd'),
  rowMetric('lag', { key: 'etcd-lag', label: 'raft lag', unit: 'count', minScale: 10 }),
  rowMetric('dbBytes', { key: 'etcd-size', label: 'database size', unit: 'bytes', minScale: MiB, autoBaseline: true }),
];

type Etcd = {
  probeResults: { etcd: EtcdProbeResult };
  report: EtcdReport;
  shared: EtcdQuorumState;
  doctorFacts: EtcdFacts;
};

export const etcd: System<Etcd> = {
  title: 'etcd',
  discovery: etcdDiscovery,
  clusters: splitEtcdClusters,
  assess: (snapshot) => {
    const assessment = assessEtcd(snapshot);
    return assessment && { ...assessment, shared: assessment.quorum };
  },
  canLose: ({ quorum }) => quorum.canLose,
  leader: ({ leader }) => leader,
  changes: diffEtcdReports,
  interpretFact: interpretEtcdFact,
  status: async () => (await import('./status.ts')).etcdStatusTable,
  metrics: etcdMetrics,
  counters: ['raftIndex', 'appliedIndex'],
  pane: etcdPane,
  peerReports: etcdPeerReports,
  probes: { etcd: async () => (await import('./probes/probe.ts')).openEtcdProbe },
  subscribe: async (emit) => (await import('./probes/watch.ts')).watchEtcdLeaderOnDemand(emit),
  subscribeToFailover: async (connections, emit) =>
    (await import('./probes/watch.ts')).watchEtcdLeader(connections, emit),
  writes: {
    role: 'leader',
    ledger: async () => (await import('./drills/ledger.ts')).openEtcdLedgerStore,
    targetMs: 20_000,
    loss: 'none',
  },
  operations: async () => (await import('./operations.ts')).etcdOperations,
  doctor: async () => (await import('./doctor/checks.ts')).etcdDoctor,
  requests: {
    'etcd-move-leader': {
      describe: (member) => `Transfers etcd leadership away from ${member}.`,
      movesLeader: true,
      run: async (_, { access }) => (await import('./actions/move-leader.ts')).moveEtcdLeader({ access, to: null }),
    },
  },
  drills: async () => (await import('./drills/drills.ts')).etcdDrills,
};
