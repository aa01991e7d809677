import type { ChangeEvent, Fact } from '../../base/events.ts';
import { createChangeEvent, eventFactFields, formatTransition, pairRowsByName } from '../contract/changes.ts';
import { latencyMetric, MiB, type RowMetric, rowMetric } from '../contract/metrics.ts';
import type { FactInterpretation, System } from '../system.ts';
import { listEtcdLinks, splitEtcdClusters } from './clusters.ts';
import { etcdDiscovery } from './discovery.ts';
import { etcdPane, etcdPeerReports } from './pane.ts';
import { assessEtcd, type EtcdQuorumState } from './rules.ts';
import type { EtcdProbeResult, EtcdReport, EtcdRow } from './types.ts';

function diffEtcdReports(old: EtcdReport, now: EtcdReport): ChangeEvent[] {
  const hasQuorum = (report: EtcdReport) => report.quorum.healthy >= report.quorum.needed;
  const isQuorumLost = (report: EtcdReport) => report.verdict === 'down' && !hasQuorum(report);
  const ratio = `${now.quorum.healthy}/${now.quorum.size}`;

  const events: ChangeEvent[] = [];
  if (!isQuorumLost(old) && isQuorumLost(now))
    events.push(createChangeEvent('etcd.quorum-lost', 'bad', `quorum lost · ${ratio}`));
  // A leader proves the quorum, even while too few voters answer paws-top. The ratio would then understate it.
  const isHeld = hasQuorum(now) || (now.verdict !== 'down' && now.leader !== null);
  if (isQuorumLost(old) && isHeld) {
    const text = hasQuorum(now) ? `quorum restored · ${ratio}` : 'quorum restored';
    events.push(createChangeEvent('etcd.quorum-restored', 'good', text));
  }

  events.push(...leaderChanges(old, now));
  for (const { previous, current } of pairRowsByName(old.members, now.members))
    events.push(...alarmChanges(previous, current));
  return events;
}

function alarmChanges(previous: EtcdRow, { name, alarms }: EtcdRow): ChangeEvent[] {
  const raised = alarms.filter((alarm) => !previous.alarms.includes(alarm));
  const cleared = previous.alarms.filter((alarm) => !alarms.includes(alarm));
  return [
    ...raised.map((alarm) => createChangeEvent('etcd.alarm-raised', 'bad', `${name} raised the ${alarm} alarm`, name)),
    ...cleared.map((alarm) =>
      createChangeEvent('etcd.alarm-cleared', 'good', `${name} cleared the ${alarm} alarm`, name),
    ),
  ];
}

function leaderChanges(old: EtcdReport, { leader, term }: EtcdReport): ChangeEvent[] {
  const leaderFact = eventFactFields('etcd.leader', leader === null ? null : `${leader} term ${term ?? '?'}`);
  const terms = `term ${formatTransition(old.term, term)}`;
  if (leader !== old.leader) {
    if (leader === null) return [{ ...createChangeEvent('etcd.leader-lost', 'bad', 'no leader'), ...leaderFact }];
    const text = `${leader} is now leader · ${terms}`;
    return [{ ...createChangeEvent('etcd.leader-changed', 'info', text, leader), ...leaderFact }];
  }
  if (term === null || old.term === null || term <= old.term) return [];

  const election = createChangeEvent('etcd.term-changed', 'info', `new election · ${terms}`);
  return [leader === null ? election : { ...election, ...leaderFact }];
}

/** A new etcd leader means that the failure was detected, a leader was elected and writes are accepted, all at once. */
function interpretEtcdFact({ topic, value }: Fact): FactInterpretation {
  if (topic !== 'etcd.leader') return {};
  return value === null ? { acceptsWrites: false } : { detected: true, elected: true, acceptsWrites: true };
}

/** The metrics recorded for each etcd member, in the order in which their graphs are shown. */
const etcdMetrics: readonly RowMetric<EtcdRow>[] = [
  latencyMetric('etcd'),
  rowMetric('lag', { key: 'etcd-lag', label: 'raft lag', unit: 'count', minScale: 10 }),
  rowMetric('dbBytes', { key: 'etcd-size', label: 'database size', unit: 'bytes', minScale: MiB, autoBaseline: true }),
];

type Etcd = {
  probeResults: { etcd: EtcdProbeResult };
  report: EtcdReport;
  shared: EtcdQuorumState;
};

declare module '../../base/system-types.ts' {
  interface CoreTypesBySystem {
    readonly etcd: Etcd;
  }
}

export const etcd: System<Etcd> = {
  title: 'etcd',
  purpose: { kind: 'store' },
  discovery: etcdDiscovery,
  clusters: splitEtcdClusters,
  listLiveLinks: listEtcdLinks,
  assess: (snapshot) => {
    const assessment = assessEtcd(snapshot);
    return assessment && { ...assessment, shared: assessment.quorum };
  },
  canLose: ({ quorum }) => quorum.canLose,
  leader: ({ leader }) => leader,
  changes: diffEtcdReports,
  interpretFact: interpretEtcdFact,
  status: async () => (await import('./status.ts')).etcdStatusTable,
  topology: () => import('./topology.ts'),
  metrics: etcdMetrics,
  counters: ['raftIndex', 'appliedIndex'],
  pane: etcdPane,
  peerReports: etcdPeerReports,
  probes: { etcd: async () => (await import('./probes/probe.ts')).openEtcdProbe },
  slowProbes: ['etcd'],
  subscribe: async (emit) => (await import('./probes/watch.ts')).watchEtcdLeaderOnDemand(emit),
  subscribeToFailover: async (connections, emit) =>
    (await import('./probes/watch.ts')).watchEtcdLeader(connections, emit),
  writes: {
    role: 'leader',
    ledger: async () => (await import('./drills/ledger.ts')).openEtcdLedgerStore,
    targetMs: 20_000,
    loss: 'none',
  },
  data: async () => (await import('./data.ts')).etcdDataRules,
  operations: async () => (await import('./operations.ts')).etcdOperations,
  inspection: async () => (await import('./inspection.ts')).etcdInspection,
  requests: {
    'etcd-move-leader': {
      describe: (member) => `Transfers etcd leadership away from ${member}.`,
      movesLeader: true,
      run: async (_, { access }) => (await import('./actions/move-leader.ts')).moveEtcdLeader({ access, to: null }),
    },
  },
  drills: async () => (await import('./drills/drills.ts')).etcdDrills,
};
