import type { RedisRow } from '../../stack/report.ts';
import { latencyMetric, MiB, type RowMetric, rowMetric } from '../kit/metrics.ts';

/** The metrics recorded for each Redis member, in graph order. */
export const redisMetrics: readonly RowMetric<RedisRow>[] = [
  rowMetric('opsPerSecond', { key: 'ops', label: 'operations', unit: 'per-second', floor: 20 }),
  rowMetric('memoryBytes', { key: 'redis-memory', label: 'used memory', unit: 'bytes', floor: MiB, level: true }),
  rowMetric('clients', { key: 'clients', label: 'clients', unit: 'count', floor: 10 }),
  rowMetric('lagBytes', { key: 'redis-lag', label: 'lag', unit: 'bytes', floor: 64 * 1_024 }),
  latencyMetric('redis'),
];
