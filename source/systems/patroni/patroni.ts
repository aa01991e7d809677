import { findMemberByAddress } from '../../base/members.ts';
import { findKnownTolerance } from '../../base/tolerance.ts';
import type { MemberAccess } from '../../model/access.ts';
import type { Snapshot } from '../../model/snapshot.ts';
import { requireCapability } from '../../platform/platform.ts';
import {
  currentValueOf,
  type HasNumericField,
  type HasReading,
  latencyMetric,
  type MetricDefinition,
  MiB,
  type RowMetric,
  rowMetric,
} from '../contract/metrics.ts';
import type { PostgresProbeResult } from '../postgres/index.ts';
import {
  findSessionToEnd,
  interpretPrimaryFact,
  loadPostgresCrash,
  loadPostgresProbe,
  postgresUndoSteps,
  postgresWriteSupport,
} from '../postgres/index.ts';
import type { System } from '../system.ts';
import { patroniChanges, patroniPastEvents } from './changes.ts';
import { splitPatroniClusters } from './clusters.ts';
import { patroniDiscovery } from './discovery.ts';
import { patroniPane, patroniPeerReports } from './pane.ts';
import { assessPatroni, findLeaseWait } from './rules.ts';
import { locatePatroniSettings } from './setting-places.ts';
import type { PatroniProbeResult, PatroniReport, PatroniRow } from './types.ts';

const postgresMetric = <Field extends string>(
  field: Field,
  metric: Omit<MetricDefinition, 'field'>,
): RowMetric<{ readonly postgres: HasReading & HasNumericField<Field> }> => ({
  ...metric,
  field,
  read: ({ postgres }) => currentValueOf(postgres, field),
});

/** The metrics recorded for each member, in the order of their graphs. */
const patroniMetrics: readonly RowMetric<PatroniRow>[] = [
  postgresMetric('tps', { key: 'tps', label: 'transactions', unit: 'per-second', minScale: 10 }),
  postgresMetric('connections', { key: 'connections', label: 'connections', unit: 'count', minScale: 10 }),
  rowMetric('lagBytes', { key: 'patroni-lag', label: 'replay lag', unit: 'bytes', minScale: 64 * 1_024 }),
  latencyMetric('patroni'),
  postgresMetric('sizeBytes', {
    key: 'patroni-size',
    label: 'database size',
    unit: 'bytes',
    minScale: MiB,
    autoBaseline: true,
  }),
];

type Patroni = {
  probeResults: { patroni: PatroniProbeResult; postgres: PostgresProbeResult };
  report: PatroniReport;
};

declare module '../../base/system-types.ts' {
  interface CoreTypesBySystem {
    readonly patroni: Patroni;
  }
}

const findMissingPermission = async (access: readonly MemberAccess[]): Promise<string | null> =>
  (await import('./actions/rest.ts')).findPatroniWriteRefusal(access);

export const patroni: System<Patroni> = {
  title: 'Patroni',
  shortTitle: 'pg',
  purpose: { kind: 'store' },
  discovery: patroniDiscovery,
  dependsOn: ['etcd'],
  clusters: splitPatroniClusters,
  locateSettings: locatePatroniSettings,
  // `etcd.shared` is the state of etcd's quorum.
  assess: (snapshot, { etcd }) => assessPatroni(snapshot, etcd?.shared ?? null),
  canLose: findKnownTolerance,
  canLoseAtBest: ({ canLoseAtBest }) => canLoseAtBest ?? null,
  leader: ({ leader }) => leader,
  changes: patroniChanges,
  interpretFact: interpretPrimaryFact,
  pastEvents: patroniPastEvents,
  status: async () => (await import('./status.ts')).patroniStatusTable,
  topology: () => import('./topology.ts'),
  metrics: patroniMetrics,
  pane: patroniPane,
  peerReports: patroniPeerReports,
  probes: {
    patroni: async () => (await import('./probes/probe.ts')).openPatroniProbe,
    postgres: async () => (await loadPostgresProbe()).openPostgresProbe,
  },
  // Poll Patroni less often: each request costs it a new connection, and PostgreSQL also reports roles and replication.
  slowProbes: ['patroni'],
  listReportedReplicas,
  sessionToEnd: ({ code, member }, { patroni }) =>
    findSessionToEnd(code, patroni?.find(({ name }) => name === member)?.postgres.value),
  clients: async () => (await import('./clients.ts')).patroniClientQueries,
  // A cluster starts on timeline 1, and every promotion begins a new one.
  hasLeaderChanged: (snapshot) => (snapshot.patroni ?? []).some(({ reading }) => (reading.value?.timeline ?? 1) > 1),
  subscribe: async (emit, onWatchEnded) =>
    (await import('./dcs/etcd/maintain-key-watches.ts')).maintainPatroniKeyWatches(emit, onWatchEnded),
  subscribeToFailover: async (connections, emit) =>
    (await import('./dcs/watch-failover.ts')).watchFailover(connections, emit),
  // Each member caches the etcd keys, so its reports can lag (patroni/dcs/etcd3.py, KVCache).
  reportingDelay: { ms: 2_000 },
  writes: { ...postgresWriteSupport('patroni'), writerName: 'Patroni and PostgreSQL' },
  data: async () => (await import('./data.ts')).patroniDataRules,
  operations: async () => (await import('./operations.ts')).patroniOperations,
  inspection: async () => (await import('./inspection/inspection.ts')).patroniInspection,
  // The faults that drills inject through Patroni or Postgres, rather than through the platform.
  requests: {
    crash: {
      describe: (name) => `Kills the postgres process inside ${name}; the container keeps running.`,
      isCrash: true,
      timestampClock: 'engine',
      undo: async ({ containerId, name }) => [{ op: 'start', container: containerId, name }], // the container may exit with Postgres
      async run(target, { platform }) {
        const { crashPostgres } = await loadPostgresCrash();
        const control = requireCapability(platform, 'control');
        return { at: await crashPostgres(control, target) };
      },
    },
    'patroni-switchover': {
      describe: (name) => `Asks Patroni to switch over from ${name}.`,
      movesLeader: true,
      findMissingPermission,
      async run({ name }, { access }) {
        const { requestPatroniSwitchover } = await import('./actions/switchover.ts');
        return requestPatroniSwitchover({ access, leader: name, candidate: null });
      },
    },
    'patroni-failover': {
      describe: (name) => `Asks Patroni to fail over from ${name}.`,
      movesLeader: true,
      findMissingPermission,
      async run({ name }, { access, stackState: { report } }) {
        const others = (report.patroni?.members ?? []).filter((member) => member.name !== name);
        const preferred = others.find(({ role }) => role === 'sync_standby') ?? others[0];
        const { requestPatroniFailover } = await import('./actions/switchover.ts');
        return requestPatroniFailover({ access, candidate: preferred?.name ?? name });
      },
    },
  },
  undo: {
    ...postgresUndoSteps,
    settle: async () => (await import('./actions/sync.ts')).restoreSyncNodeCount,
  },
  failoverWait: findLeaseWait,
  drills: async () => (await import('./drills/drills.ts')).patroniDrills,
};

/** Lists the standbys that a primary reports as streaming. That needs the role pg_monitor, which may see their addresses. */
function listReportedReplicas(snapshot: Snapshot): readonly string[] {
  const members = snapshot.patroni ?? [];
  const primaries = members.filter(({ postgres }) => postgres.value?.inRecovery === false);
  const streams = primaries.flatMap(({ postgres }) => postgres.value?.replication ?? []);

  const names: string[] = [];
  for (const { address, state } of streams) {
    const member = findMemberByAddress(members, address);
    if (state === 'streaming' && member?.postgres.value?.inRecovery) names.push(member.name);
  }
  return names;
}
