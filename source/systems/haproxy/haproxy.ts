import type { System } from '../system.ts';
import { haproxyChanges } from './changes.ts';
import type { HaproxyClaim } from './claim.ts';
import { haproxyFigures } from './figures.ts';
import { haproxyFinding } from './find.ts';
import { haproxyPane } from './pane.ts';
import { predictHaproxy } from './predict.ts';
import { assessHaproxy, type HaproxyReport } from './rules.ts';

type Haproxy = { claims: { haproxy: HaproxyClaim }; report: HaproxyReport };

export const haproxy: System<Haproxy> = {
  title: 'HAProxy',
  find: haproxyFinding,
  standsOn: ['patroni', 'redis'],
  judge: assessHaproxy,
  changes: haproxyChanges,
  figures: haproxyFigures,
  pane: haproxyPane,
  status: async () => (await import('./status.ts')).status,
  probes: { haproxy: async () => (await import('./probe.ts')).openHaproxyProbe },
  writes: {
    through: 'patroni',
    ways: async (proxies, direct) => (await import('./through.ts')).waysThrough(proxies, direct),
    predict: predictHaproxy,
  },
  operations: async () => (await import('./operations.ts')).operations,
  undo: { 'restore-state': async () => (await import('./admin-state.ts')).runUndo },
  doctor: async () => (await import('./doctor.ts')).examination,
};
