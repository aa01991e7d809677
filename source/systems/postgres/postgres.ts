import { findKnownTolerance } from '../../base/tolerance.ts';
import type { OpenProbe } from '../clients/connection.ts';
import { pairRowsByName } from '../contract/changes.ts';
import { latencyMetric, MiB, type RowMetric, rowMetric } from '../contract/metrics.ts';
import type { System } from '../system.ts';
import { interpretPrimaryFact, primaryChanges, streamingChanges } from './changes.ts';
import { findSessionToEnd } from './client-problems.ts';
import { findPostgresReplicationSets, listPostgresLinks, splitPostgresClusters } from './clusters.ts';
import { postgresDiscovery } from './discovery.ts';
import { postgresPane } from './pane.ts';
import { assessPostgres } from './rules.ts';
import { locatePostgresSettings } from './setting-places.ts';
import type { PostgresManager, PostgresReport, PostgresRow, PostgresServerStatus } from './types.ts';
import { postgresUndoSteps, postgresWriteSupport } from './writes.ts';

const metrics: readonly RowMetric<PostgresRow>[] = [
  rowMetric('tps', { key: 'postgres-tps', label: 'transactions', unit: 'per-second', minScale: 10 }),
  rowMetric('connections', { key: 'postgres-connections', label: 'connections', unit: 'count', minScale: 10 }),
  rowMetric('lagBytes', { key: 'postgres-lag', label: 'replay lag', unit: 'bytes', minScale: 64 * 1_024 }),
  latencyMetric('postgres'),
  rowMetric('sizeBytes', {
    key: 'postgres-size',
    label: 'database size',
    unit: 'bytes',
    minScale: MiB,
    autoBaseline: true,
  }),
];

const loadDemotion = () => import('./drills/demote.ts');

type Postgres = {
  probeResults: { postgres: PostgresServerStatus };
  report: PostgresReport;
};

declare module '../../base/system-types.ts' {
  interface TypesBySystem {
    readonly postgres: Postgres;
  }
}

/** PostgreSQL without Patroni: a single server, streaming replication, or a cluster under one of these managers. */
export function createPostgresSystem(
  managerLoaders: readonly (() => Promise<{ readonly manager: PostgresManager }>)[],
): System<Postgres> {
  async function loadProbe(): Promise<OpenProbe<PostgresServerStatus>> {
    const [{ openServerProbe }, loaded] = await Promise.all([
      import('./probes/server.ts'),
      Promise.all(managerLoaders.map((load) => load())),
    ]);
    const managers = loaded.map(({ manager }) => manager);
    return (access, timeoutMs) => openServerProbe(access, timeoutMs, managers);
  }

  return {
    title: 'PostgreSQL',
    purpose: { kind: 'store' },
    discovery: {
      ...postgresDiscovery,
      start: {
        schemes: ['postgres', 'postgresql'],
        async load() {
          const [{ findPostgresCluster }, openProbe] = await Promise.all([import('./start.ts'), loadProbe()]);
          return (search) => findPostgresCluster(search, openProbe);
        },
      },
    },
    mayBeUnrelated: true,
    clusters: splitPostgresClusters,
    replicationSets: findPostgresReplicationSets,
    listLiveLinks: listPostgresLinks,
    locateSettings: locatePostgresSettings,
    assess: (snapshot, _, stack) => assessPostgres(snapshot, stack),
    canLose: (report) =>
      report.provider === undefined && report.hasAutomaticFailover !== null ? findKnownTolerance(report) : null,
    canLoseAtBest: ({ canLoseAtBest }) => canLoseAtBest ?? null,
    leader: ({ leader }) => leader,
    changes: (old, now) => [
      ...primaryChanges('postgres', old, now),
      ...pairRowsByName(old.members, now.members).flatMap(({ previous, current }) =>
        streamingChanges('postgres', previous, current, now.leader),
      ),
    ],
    interpretFact: interpretPrimaryFact,
    status: async () => (await import('./status.ts')).postgresStatusTable,
    topology: () => import('./topology.ts'),
    metrics,
    pane: postgresPane,
    probes: { postgres: loadProbe },
    sessionToEnd: ({ code, member }, { postgres }) =>
      findSessionToEnd(code, postgres?.find(({ name }) => name === member)?.reading.value),
    clients: async () => (await import('./clients/queries.ts')).postgresClientQueries,
    writes: postgresWriteSupport('postgres'),
    relay: {
      schemes: ['postgres', 'postgresql'],
      urlVariable: 'DATABASE_URL',
      open: async (source) => (await import('./relay/target.ts')).openPostgresRelayTarget(source),
      attach: async () => (await import('./relay/attach-support.ts')).postgresAttachSupport,
    },
    data: async () => (await import('./data.ts')).postgresDataRules,
    operations: async () => (await import('./operations.ts')).postgresOperations,
    inspection: async () => (await import('./inspection/standalone.ts')).postgresInspection,
    // Faults that are injected with a request to the server. A fault's `undo` is called before `run`, and only returns
    // the steps to record in the undo journal. The `undo` property further down has the functions that carry them out.
    requests: {
      'postgres-demote': {
        describe: (name) => `Makes the open connections to ${name} read-only; new connections can write.`,
        timestampClock: 'ours',
        async undo({ name }, { access }) {
          const { planDemotion } = await loadDemotion();
          return [await planDemotion(name, access)];
        },
        run: async ({ name }, { access }) => (await loadDemotion()).demoteOpenSessions(name, access),
      },
    },
    undo: { ...postgresUndoSteps, demote: async () => (await loadDemotion()).undoDemotion },
    drills: async () => (await import('./drills/drills.ts')).postgresDrills,
  };
}
