import type { SentinelProbeResult } from '../../../base/usage.ts';
import type { SentinelReport } from '../../../stack/report.ts';
import type { System } from '../../system.ts';
import { redisClusters } from '../clusters.ts';
import { sentinelDiscovery } from '../find.ts';
import { sentinelPeerReports } from '../pane.ts';
import { sentinelChanges, sentinelMeaning } from './changes.ts';
import type { SentinelFacts } from './examined.ts';
import { sentinelMetrics } from './metrics.ts';
import { assessSentinel, type SentinelConsensus } from './rules.ts';

type Sentinel = {
  claims: { sentinel: SentinelProbeResult };
  report: SentinelReport;
  tells: SentinelConsensus;
  examined: SentinelFacts;
};

export const sentinel: System<Sentinel> = {
  title: 'Sentinel',
  find: sentinelDiscovery,
  clusters: redisClusters,
  judge: (snapshot) => {
    const judged = assessSentinel(snapshot);
    return judged && { ...judged, tells: judged.view };
  },
  canLose: ({ quorum }) => quorum.canLose,
  changes: sentinelChanges,
  means: sentinelMeaning,
  status: async () => (await import('./status.ts')).status,
  figures: sentinelMetrics,
  hearsay: sentinelPeerReports,
  probes: { sentinel: async () => (await import('./probe.ts')).openSentinelProbe },
  keep: async (emit) => (await import('./subscriptions.ts')).subscribeToSentinels(emit),
  operations: async () => (await import('./operations.ts')).operations,
  // Sentinels learn of a new master from their peers' messages, sent every 2 s (sentinel.c, SENTINEL_PUBLISH_PERIOD).
  belated: { ms: 3_000 },
  doctor: async () => (await import('./doctor.ts')).examination,
  requests: {
    'sentinel-failover': {
      does: (memberNames) => `Asks a Sentinel to fail over from ${memberNames}, without protection against data loss.`,
      handsOver: true,
      leavesOldPrimary: true,
      run: async (_, { access, seen: { report } }) =>
        (await import('./failover.ts')).failOverSentinel({ access, masterName: report.redis?.masterName ?? null }),
    },
    'redis-switchover': {
      does: (memberNames) => `Switches the master role away from ${memberNames}: writes pause, with no data loss.`,
      handsOver: true,
      dated: 'ours',
      undo: async (_, { access }) => [
        await (await import('../actions/switchover-cleanup.ts')).redisSwitchoverUndo(access),
      ],
      async run(_, { access, note }) {
        const onStep = ({ at, text }: { readonly at: number; readonly text: string }) => note('paws-top', text, at);
        return (await import('../actions/switchover.ts')).switchOverRedis({ access, candidate: null, onStep });
      },
    },
  },
  drills: async () => (await import('./drills.ts')).drills,
};
