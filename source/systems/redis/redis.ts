import { findMemberByAddress } from '../../base/members.ts';
import type { Snapshot } from '../../model/snapshot.ts';
import { locateCommandLineSettings } from '../advice/setting-places.ts';
import { latencyMetric, MiB, type RowMetric, rowMetric } from '../contract/metrics.ts';
import type { System } from '../system.ts';
import { diffRedisReports, interpretRedisFact } from './changes.ts';
import { splitRedisByMaster } from './clusters.ts';
import { redisDiscovery } from './discovery.ts';
import { redisPane, redisPeerReports } from './pane.ts';
import { findRedisReplicationSets, hasOnlyIndependentServers, listRedisLinks } from './replication-sets.ts';
import { assessRedis } from './rules.ts';
import { findSentinelWait } from './sentinel/rules.ts';
import type { RedisProbeResult, RedisReport, RedisRow } from './types.ts';

/** A master's INFO lists each of its replicas, with the offset that the replica has acknowledged. */
function listReportedReplicas(snapshot: Snapshot): readonly string[] {
  const members = snapshot.redis ?? [];
  const masters = members.filter(({ reading }) => reading.value?.role === 'master');
  const links = masters.flatMap(({ reading }) => reading.value?.replicas ?? []);

  const names: string[] = [];
  for (const { address, state } of links) {
    const member = findMemberByAddress(members, address);
    if (state === 'online' && member?.reading.value?.role === 'slave') names.push(member.name);
  }
  return names;
}

/** The metrics recorded for each Redis member, in graph order. */
const redisMetrics: readonly RowMetric<RedisRow>[] = [
  rowMetric('opsPerSecond', { key: 'ops', label: 'operations', unit: 'per-second', minScale: 20 }),
  rowMetric('memoryBytes', {
    key: 'redis-memory',
    label: 'used memory',
    unit: 'bytes',
    minScale: MiB,
    autoBaseline: true,
  }),
  rowMetric('clients', { key: 'clients', label: 'clients', unit: 'count', minScale: 10 }),
  rowMetric('lagBytes', { key: 'redis-lag', label: 'lag', unit: 'bytes', minScale: 64 * 1_024 }),
  latencyMetric('redis'),
];

const loadHang = () => import('./drills/hang.ts');

type Redis = { probeResults: { redis: RedisProbeResult }; report: RedisReport };

declare module '../../base/system-types.ts' {
  interface CoreTypesBySystem {
    readonly redis: Redis;
  }
}

export const redis: System<Redis> = {
  title: 'Redis',
  purpose: { kind: 'store' },
  discovery: redisDiscovery,
  dependsOn: ['sentinel'],
  clusters: splitRedisByMaster,
  replicationSets: findRedisReplicationSets,
  listLiveLinks: listRedisLinks,
  locateSettings: (snapshot, member) =>
    locateCommandLineSettings(
      snapshot.redis ?? [],
      member,
      'With CONFIG SET, a change lasts only until the next start.',
    ),
  assess: (snapshot, { sentinel }) => assessRedis(snapshot, sentinel?.shared ?? null),
  canLose: ({ canLose, provider }) => (provider === undefined ? canLose : null),
  canLoseAtBest: ({ canLoseAtBest }) => canLoseAtBest ?? null,
  leader: ({ master }) => master,
  standaloneMembers: ({ members }) =>
    members.filter(({ role, replicated }) => role === 'master' && !replicated).map(({ name }) => name),
  hasOnlyIndependentServers,
  changes: diffRedisReports,
  interpretFact: interpretRedisFact,
  status: async () => (await import('./status.ts')).redisStatusTable,
  topology: () => import('./topology.ts'),
  metrics: redisMetrics,
  // The offset grows on every poll, which does not count as a change of state.
  counters: ['offset'],
  pane: redisPane,
  peerReports: redisPeerReports,
  probes: { redis: async () => (await import('./probes/probe.ts')).openRedisProbe },
  listReportedReplicas,
  clients: async () => (await import('./clients/clients.ts')).redisClientQueries,
  // A second replication ID shows a change of master, because a node keeps the previous master's ID.
  hasLeaderChanged: (snapshot) =>
    (snapshot.redis ?? []).some(({ reading }) => reading.value?.replicationIds.length === 2),
  // The Sentinels detect the failure and elect the new master.
  subscribeToFailover: async (connections, emit) =>
    (await import('./sentinel/watch.ts')).watchSentinelFailover(connections, emit),
  // The reported master depends partly on the Sentinels, which can be this far behind.
  reportingDelay: { ms: 3_000, of: 'sentinel' },
  relay: {
    schemes: ['redis', 'rediss'],
    urlVariable: 'REDIS_URL',
    open: async (source) => (await import('./relay/target.ts')).openRedisRelayTarget(source),
    attach: async () => (await import('./relay/attach-support.ts')).redisAttachSupport,
  },
  writes: {
    role: 'master',
    ledger: async () => (await import('./drills/ledger.ts')).openRedisLedgerStore,
    clientRoute: {
      schemes: ['redis', 'rediss'],
      open: async (source, run) => (await import('./drills/client-route.ts')).openRedisRoute(source, run),
    },
    targetMs: 30_000,
    // Replication is asynchronous, so a failover can lose acknowledged writes.
    loss: 'as-configured',
    heartbeat: async () => (await import('./heartbeat.ts')).openRedisHeartbeatConnection,
    testWrite: async () => (await import('./heartbeat.ts')).openRedisWriteTest,
  },
  data: async () => (await import('./data.ts')).redisDataRules,
  operations: async () => (await import('./operations.ts')).redisOperations,
  inspection: async () => (await import('./inspection/inspection.ts')).redisInspection,
  // These faults are injected by a request to the server. Their `undo` only plans the steps for the journal, before
  // `run`. The system's `undo`, further down, carries those steps out.
  requests: {
    'redis-hang': {
      describe: (name) => `Makes ${name} stop answering clients and Sentinels (CLIENT PAUSE).`,
      actsLike: { kind: 'pause' },
      leavesOldPrimary: true,
      timestampClock: 'ours',
      undo: async ({ name }) => [(await loadHang()).planHang(name)],
      run: async ({ name }, { access }) => (await loadHang()).startHang(name, access),
    },
  },
  undo: {
    settle: async () => (await import('./actions/switchover-cleanup.ts')).undoRedisSwitchover,
    hang: async () => (await loadHang()).undoHang,
    'put-back-file': async () => (await import('./memory.ts')).putFileBack,
  },
  failoverWait: findSentinelWait,
  drills: async () => (await import('./drills/drills.ts')).redisDrills,
};
