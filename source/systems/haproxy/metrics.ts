import { latencyMetric, type RowMetric, rowMetric } from '../kit/metrics.ts';
import type { HaproxyRow } from './rules.ts';

export const haproxyMetrics: readonly RowMetric<HaproxyRow>[] = [
  rowMetric('sessions', { key: 'haproxy-sessions', label: 'sessions', unit: 'count', minScale: 10 }),
  rowMetric('queued', { key: 'haproxy-queued', label: 'queued sessions', unit: 'count', minScale: 10 }),
  latencyMetric('haproxy'),
];
