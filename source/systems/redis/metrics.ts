import type { RedisRow } from '../../stack/report.ts';
import { latencyMetric, MiB, type RowMetric, rowMetric } from '../kit/metrics.ts';

/** The metrics recorded for each Redis member, in graph order. */
export const redisMetrics: readonly RowMetric<RedisRow>[] = [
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
