import type { EtcdRow } from '../../stack/report.ts';
import { latencyMetric, MiB, type RowMetric, rowMetric } from '../kit/metrics.ts';

/** The metrics recorded for each member, in the order of their graphs. */
export const etcdMetrics: readonly RowMetric<EtcdRow>[] = [
  latencyMetric('etcd'),
  rowMetric('lag', { key: 'etcd-lag', label: 'raft lag', unit: 'count', minScale: 10 }),
  rowMetric('dbBytes', { key: 'etcd-size', label: 'database size', unit: 'bytes', minScale: MiB, autoBaseline: true }),
];
