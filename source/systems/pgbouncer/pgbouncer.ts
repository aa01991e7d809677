import type { System } from '../system.ts';
import { pgbouncerChanges } from './changes.ts';
import type { PgbouncerStatus } from './claim.ts';
import { pgbouncerMetrics } from './figures.ts';
import { pgbouncerDiscovery } from './find.ts';
import { pgbouncerPane } from './pane.ts';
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
    ways: async (proxies, direct) => (await import('./through.ts')).findPooledRoutes(proxies, direct),
    predict: predictPgbouncer,
  },
  operations: async () => (await import('./operations.ts')).operations,
  undo: { resume: async () => (await import('./pause.ts')).runUndo },
  doctor: async () => (await import('./doctor.ts')).examination,
};
