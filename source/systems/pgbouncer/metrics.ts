import { latencyMetric, type RowMetric, rowMetric } from '../kit/metrics.ts';
import type { PgbouncerRow } from './rules.ts';

/** The metrics recorded for each member, in the order of their graphs. */
export const pgbouncerMetrics: readonly RowMetric<PgbouncerRow>[] = [
  rowMetric('clients', { key: 'pgbouncer-clients', label: 'clients', unit: 'count', floor: 10 }),
  rowMetric('waiting', { key: 'pgbouncer-waiting', label: 'clients that wait', unit: 'count', floor: 10 }),
  rowMetric('servers', { key: 'pgbouncer-servers', label: 'connections to databases', unit: 'count', floor: 10 }),
  latencyMetric('pgbouncer'),
];
