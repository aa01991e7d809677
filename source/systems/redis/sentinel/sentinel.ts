import { latencyMetric } from '../../contract/metrics.ts';
import type { System } from '../../system.ts';
import { splitRedisByMaster } from '../clusters.ts';
import { sentinelDiscovery } from '../discovery.ts';
import { sentinelPeerReports } from '../pane.ts';
import { diffSentinelReports, interpretSentinelFact } from './changes.ts';
import { assessSentinel, listReportedMasters, type SentinelConsensus } from './rules.ts';
import type { SentinelProbeResult, SentinelReport } from './types.ts';

type Sentinel = {
  probeResults: { sentinel: SentinelProbeResult };
  report: SentinelReport;
  shared: SentinelConsensus;
};

// Gives Sentinel its key in the types of snapshots and reports.
declare module '../../../base/system-types.ts' {
  interface CoreTypesBySystem {
    readonly sentinel: Sentinel;
  }
}

/** Registers Redis Sentinel as a monitored system. Most parts are imported only when they are first used. */
export const sentinel: System<Sentinel> = {
  title: 'Sentinel',
  purpose: { kind: 'elector', of: 'redis' },
  discovery: sentinelDiscovery,
  clusters: splitRedisByMaster,
  assess: (snapshot) => {
    const assessment = assessSentinel(snapshot);
    // The assessment is null without Sentinels. `shared` is passed on to Redis, whose verdict depends on it.
    return assessment && { ...assessment, shared: assessment.consensus };
  },
  listReferrals: listReportedMasters,
  canLose: ({ quorum }) => quorum.canLose,
  changes: diffSentinelReports,
  // A lost quorum is restored only once enough Sentinels answer.
  isRecoveryUnproven: (old, { verdict, quorum }) =>
    old?.verdict === 'down' && verdict !== 'down' && quorum.healthy < Math.max(quorum.needed, quorum.majority),
  interpretFact: interpretSentinelFact,
  status: async () => (await import('./status.ts')).sentinelStatusTable,
  topology: () => import('./topology.ts'),
  metrics: [latencyMetric('sentinel')],
  peerReports: sentinelPeerReports,
  probes: { sentinel: async () => (await import('./probe.ts')).openSentinelProbe },
  slowProbes: ['sentinel'],
  subscribe: async (emit) => (await import('./subscriptions.ts')).subscribeToSentinels(emit),
  operations: async () => (await import('./operations.ts')).sentinelOperations,
  // Sentinels learn of a new master from their peers' messages, sent every 2 s (sentinel.c, SENTINEL_PUBLISH_PERIOD).
  reportingDelay: { ms: 3_000 },
  inspection: async () => (await import('../inspection/sentinel.ts')).sentinelInspection,
  // The faults that a drill injects by sending commands. `undo` only lists the steps to run if `run` is interrupted.
  requests: {
    'sentinel-failover': {
      describe: (memberNames) =>
        `Asks a Sentinel to fail over from ${memberNames}, without protection against data loss.`,
      movesLeader: true,
      leavesOldPrimary: true,
      async run(_, { access, stackState }) {
        const masterName = stackState.report.redis?.masterName ?? null;
        return (await import('./failover.ts')).requestSentinelFailover({ access, masterName });
      },
    },
    'redis-switchover': {
      describe: (memberNames) => `Switches the master role away from ${memberNames}: writes pause, with no data loss.`,
      movesLeader: true,
      timestampClock: 'ours',
      async undo(_, { access }) {
        const { createRedisSwitchoverUndo } = await import('../actions/switchover-cleanup.ts');
        return [await createRedisSwitchoverUndo(access)];
      },
      async run(_, { access, note }) {
        const onStep = ({ at, text }: { readonly at: number; readonly text: string }) => note('paws-top', text, at);
        return (await import('../actions/switchover.ts')).switchOverRedis({ access, candidate: null, onStep });
      },
    },
  },
  drills: async () => (await import('./drills.ts')).sentinelDrills,
};
