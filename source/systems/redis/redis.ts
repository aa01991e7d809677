import type { RedisProbeResult } from '../../base/usage.ts';
import type { RedisReport } from '../../stack/report.ts';
import type { System } from '../system.ts';
import type { RedisSwitchoverUndo } from './actions/switchover-cleanup.ts';
import { redisChanges, redisMeaning } from './changes.ts';
import { redisClusters } from './clusters.ts';
import type { RedisFacts } from './doctor/examined.ts';
import { redisDiscovery } from './find.ts';
import { redisMetrics } from './metrics.ts';
import { redisPane, redisPeerReports } from './pane.ts';
import { assessRedis } from './rules.ts';

type Redis = { claims: { redis: RedisProbeResult }; report: RedisReport; examined: RedisFacts };

export const redis: System<Redis> = {
  title: 'Redis',
  find: redisDiscovery,
  standsOn: ['sentinel'],
  clusters: redisClusters,
  judge: (snapshot, { sentinel }) => assessRedis(snapshot, sentinel?.tells ?? null),
  canLose: ({ canLose }) => canLose,
  leader: ({ master }) => master,
  changes: redisChanges,
  means: redisMeaning,
  status: async () => (await import('./status.ts')).status,
  figures: redisMetrics,
  counters: ['offset'],
  pane: redisPane,
  hearsay: redisPeerReports,
  probes: { redis: async () => (await import('./ask/probe.ts')).openRedisProbe },
  clients: async () => (await import('./clients/clients.ts')).clients,
  hasMoved: (snapshot) => (snapshot.redis ?? []).some(({ reading }) => reading.value?.replicationIds?.length === 2),
  // The Sentinels detect the failure and elect the new master.
  clock: async (connections, emit) => (await import('./sentinel/watch.ts')).watchSentinels(connections, emit),
  // The current master is also derived from the Sentinels' reports, which can lag.
  belated: { ms: 3_000, of: 'sentinel' },
  writes: {
    role: 'master',
    ledger: async () => (await import('./drills/ledger.ts')).openRedisStore,
    targetMs: 30_000,
    // Replication is asynchronous.
    loss: 'as-configured',
    beat: async () => (await import('./heartbeat.ts')).openRedisHeartbeatConnection,
    prove: async () => (await import('./heartbeat.ts')).openRedisWriteCheck,
  },
  operations: async () => (await import('./operations.ts')).operations,
  doctor: async () => (await import('./doctor/doctor.ts')).examination,
  settle: async (undo: RedisSwitchoverUndo, connections) =>
    (await import('./actions/switchover-cleanup.ts')).cleanUpRedisSwitchover(undo, connections),
  drills: async () => (await import('./drills/drills.ts')).drills,
};
