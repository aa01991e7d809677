import type { System } from '../system.ts';
import { pgbouncerChanges } from './changes.ts';
import { pgbouncerDiscovery } from './find.ts';
import { pgbouncerMetrics } from './metrics.ts';
import { pgbouncerPane } from './pane.ts';
import type { PgbouncerStatus } from './parse-status.ts';
import { predictPgbouncer } from './predict.ts';
import { assessPgbouncer, type PgbouncerReport } from './rules.ts';

type Pgbouncer = { claims: { pgbouncer: PgbouncerStatus }; report: PgbouncerReport };

export const pgbouncer: System<Pgbouncer> = {
  title: 'PgBouncer',
  find: pgbouncerDiscovery,
  standsOn: ['patroni'],
  judge: assessPgbouncer,
  changes: pgbouncerChanges,
  figures: pgbouncerMetrics,
  pane: pgbouncerPane,
  status: async () => (await import('./status.ts')).status,
  probes: { pgbouncer: async () => (await import('./probe.ts')).openPgbouncerProbe },
  clients: async () => (await import('./clients.ts')).clients,
  writes: {
    through: 'patroni',
    ways: async (proxies, direct) => (await import('./pooled-routes.ts')).findPooledRoutes(proxies, direct),
    predict: predictPgbouncer,
  },
  operations: async () => (await import('./operations.ts')).operations,
  undo: { resume: async () => (await import('./pause.ts')).runUndo },
  doctor: async () => (await import('./doctor.ts')).examination,
};
