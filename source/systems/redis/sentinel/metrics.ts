import type { SentinelRow } from '../../../stack/report.ts';
import { latencyMetric, type RowMetric } from '../../kit/metrics.ts';

export const sentinelMetrics: readonly RowMetric<SentinelRow>[] = [latencyMetric('sentinel')];
