import type { System } from '../system.ts';
import { haproxyChanges } from './changes.ts';
import { haproxyDiscovery } from './find.ts';
import { haproxyMetrics } from './metrics.ts';
import { haproxyPane } from './pane.ts';
import type { HaproxyStatus } from './parse-stats.ts';
import { predictHaproxyDowntime } from './predict.ts';
import { assessHaproxy, type HaproxyReport } from './rules.ts';

type Haproxy = { probeResults: { haproxy: HaproxyStatus }; report: HaproxyReport };

export const haproxy: System<Haproxy> = {
  title: 'HAProxy',
  discovery: haproxyDiscovery,
  dependsOn: ['patroni', 'redis'],
  assess: assessHaproxy,
  changes: haproxyChanges,
  metrics: haproxyMetrics,
  pane: haproxyPane,
  status: async () => (await import('./status.ts')).haproxyStatusTable,
  probes: { haproxy: async () => (await import('./probe.ts')).openHaproxyProbe },
  writes: {
    backend: 'patroni',
    connections: async (proxies, direct) => (await import('./through.ts')).connectionsThroughHaproxy(proxies, direct),
    predict: predictHaproxyDowntime,
  },
  operations: async () => (await import('./operations.ts')).haproxyOperations,
  undo: { 'restore-state': async () => (await import('./admin-state.ts')).runAdminStateUndo },
  doctor: async () => (await import('./doctor.ts')).haproxyDoctor,
};
