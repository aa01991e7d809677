import { latencyMetric, type RowMetric, rowMetric } from '../kit/metrics.ts';
import type { PgbouncerRow } from './rules.ts';

export const pgbouncerMetrics: readonly RowMetric<PgbouncerRow>[] = [
  rowMetric('clients', { key: 'pgbouncer-clients', label: 'clients', unit: 'count', minScale: 10 }),
  rowMetric('waiting', { key: 'pgbouncer-waiting', label: 'waiting clients', unit: 'count', minScale: 10 }),
  rowMetric('servers', { key: 'pgbouncer-servers', label: 'server connections', unit: 'count', minScale: 10 }),
  latencyMetric('pgbouncer'),
];
