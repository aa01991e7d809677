import type { System } from '../system.ts';
import { haproxyChanges } from './changes.ts';
import { haproxyDiscovery } from './find.ts';
import { haproxyMetrics } from './metrics.ts';
import { haproxyPane } from './pane.ts';
import type { HaproxyStatus } from './parse-stats.ts';
import { predictHaproxy } from './predict.ts';
import { assessHaproxy, type HaproxyReport } from './rules.ts';

type Haproxy = { claims: { haproxy: HaproxyStatus }; report: HaproxyReport };

export const haproxy: System<Haproxy> = {
  title: 'HAProxy',
  find: haproxyDiscovery,
  standsOn: ['patroni', 'redis'],
  judge: assessHaproxy,
  changes: haproxyChanges,
  figures: haproxyMetrics,
  pane: haproxyPane,
  status: async () => (await import('./status.ts')).status,
  probes: { haproxy: async () => (await import('./probe.ts')).openHaproxyProbe },
  writes: {
    through: 'patroni',
    ways: async (proxies, direct) => (await import('./through.ts')).connectionsThroughHaproxy(proxies, direct),
    predict: predictHaproxy,
  },
  operations: async () => (await import('./operations.ts')).operations,
  undo: { 'restore-state': async () => (await import('./admin-state.ts')).runUndo },
  doctor: async () => (await import('./doctor.ts')).examination,
};
