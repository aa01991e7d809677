import type { System } from '../system.ts';
import { pgbouncerChanges } from './changes.ts';
import { pgbouncerDiscovery } from './find.ts';
import { pgbouncerMetrics } from './metrics.ts';
import { pgbouncerPane } from './pane.ts';
import type { PgbouncerStatus } from './parse-status.ts';
import { predictPgbouncerDowntime } from './predict.ts';
import { assessPgbouncer, type PgbouncerReport } from './rules.ts';

type Pgbouncer = { probeResults: { pgbouncer: PgbouncerStatus }; report: PgbouncerReport };

export const pgbouncer: System<Pgbouncer> = {
  title: 'PgBouncer',
  discovery: pgbouncerDiscovery,
  dependsOn: ['patroni'],
  assess: assessPgbouncer,
  changes: pgbouncerChanges,
  metrics: pgbouncerMetrics,
  pane: pgbouncerPane,
  status: async () => (await import('./status.ts')).pgbouncerStatusTable,
  probes: { pgbouncer: async () => (await import('./probe.ts')).openPgbouncerProbe },
  clients: async () => (await import('./clients.ts')).pgbouncerClientQueries,
  writes: {
    backend: 'patroni',
    connections: async (proxies, direct) => (await import('./pooled-routes.ts')).findPooledRoutes(proxies, direct),
    predict: predictPgbouncerDowntime,
  },
  operations: async () => (await import('./operations.ts')).pgbouncerOperations,
  undo: { resume: async () => (await import('./pause.ts')).runPauseUndo },
  doctor: async () => (await import('./doctor.ts')).pgbouncerDoctor,
};
