import type { ChangeEvent } from '../../base/events.ts';
import { createChangeEvent, pairRowsByName } from '../contract/changes.ts';
import { latencyMetric, type RowMetric, rowMetric } from '../contract/metrics.ts';
import { postgresSystemNames } from '../postgres/index.ts';
import type { System } from '../system.ts';
import { pgbouncerDiscovery } from './discovery.ts';
import { pgbouncerPane } from './pane.ts';
import type { PgbouncerStatus } from './parse-status.ts';
import { assessPgbouncer, listConfiguredHosts, type PgbouncerReport, type PgbouncerRow } from './rules.ts';

/** Reports the members that were paused or resumed between two reports. */
const pgbouncerChanges = (old: PgbouncerReport, now: PgbouncerReport): readonly ChangeEvent[] =>
  pairRowsByName(old.members, now.members).flatMap(({ previous, current }) => {
    if (previous.paused === null || current.paused === null || previous.paused === current.paused) return [];
    return current.paused
      ? [createChangeEvent('pgbouncer.paused', 'bad', `${current.name} paused`, current.name)]
      : [createChangeEvent('pgbouncer.resumed', 'good', `${current.name} resumed`, current.name)];
  });

const pgbouncerMetrics: readonly RowMetric<PgbouncerRow>[] = [
  rowMetric('clients', { key: 'pgbouncer-clients', label: 'clients', unit: 'count', minScale: 10 }),
  rowMetric('waiting', { key: 'pgbouncer-waiting', label: 'waiting clients', unit: 'count', minScale: 10 }),
  rowMetric('servers', { key: 'pgbouncer-servers', label: 'server connections', unit: 'count', minScale: 10 }),
  latencyMetric('pgbouncer'),
];

type Pgbouncer = { probeResults: { pgbouncer: PgbouncerStatus }; report: PgbouncerReport };

declare module '../../base/system-types.ts' {
  interface TypesBySystem {
    readonly pgbouncer: Pgbouncer;
  }
}

export const pgbouncer: System<Pgbouncer> = {
  title: 'PgBouncer',
  purpose: { kind: 'proxy' },
  discovery: pgbouncerDiscovery,
  dependsOn: postgresSystemNames,
  assess: assessPgbouncer,
  changes: pgbouncerChanges,
  metrics: pgbouncerMetrics,
  pane: pgbouncerPane,
  status: async () => (await import('./status.ts')).pgbouncerStatusTable,
  topology: () => import('./topology.ts'),
  probes: { pgbouncer: async () => (await import('./console.ts')).openPgbouncerProbe },
  clients: async () => (await import('./clients.ts')).pgbouncerClientQueries,
  writes: {
    backends: postgresSystemNames,
    serversOf: listConfiguredHosts,
    connections: async (proxies, direct) =>
      (await import('./pooled-routes.ts')).connectionsThroughPgbouncer(proxies, direct),
    predict: async () => (await import('./predict.ts')).predictPgbouncerDowntime,
  },
  operations: async () => (await import('./actions.ts')).pgbouncerOperations,
  undo: { resume: async () => (await import('./pause.ts')).runPauseUndo },
  inspection: async () => (await import('./inspection.ts')).pgbouncerInspection,
};
