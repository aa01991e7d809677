import { latencyMetric, type RowMetric, rowMetric } from '../kit/metrics.ts';
import type { HaproxyRow } from './rules.ts';

/** The metrics recorded for each member, in the order of their graphs. */
export const haproxyMetrics: readonly RowMetric<HaproxyRow>[] = [
  rowMetric('sessions', { key: 'haproxy-sessions', label: 'sessions', unit: 'count', floor: 10 }),
  rowMetric('queued', { key: 'haproxy-queued', label: 'sessions that wait', unit: 'count', floor: 10 }),
  latencyMetric('haproxy'),
];
