import type { PatroniRow } from '../../stack/report.ts';
import {
  currentValueOf,
  type HasNumericField,
  type HasReading,
  latencyMetric,
  type MetricDefinition,
  MiB,
  type RowMetric,
  rowMetric,
} from '../kit/metrics.ts';

const postgresMetric = <Field extends string>(
  field: Field,
  metric: Omit<MetricDefinition, 'field'>,
): RowMetric<{ readonly postgres: HasReading & HasNumericField<Field> }> => ({
  ...metric,
  field,
  read: ({ postgres }) => currentValueOf(postgres, field),
});

/** The metrics recorded for each member, in the order of their graphs. */
export const patroniMetrics: readonly RowMetric<PatroniRow>[] = [
  postgresMetric('tps', { key: 'tps', label: 'transactions', unit: 'per-second', minScale: 10 }),
  postgresMetric('connections', { key: 'connections', label: 'connections', unit: 'count', minScale: 10 }),
  rowMetric('lagBytes', { key: 'patroni-lag', label: 'replay lag', unit: 'bytes', minScale: 64 * 1_024 }),
  latencyMetric('patroni'),
  postgresMetric('sizeBytes', {
    key: 'patroni-size',
    label: 'database size',
    unit: 'bytes',
    minScale: MiB,
    autoBaseline: true,
  }),
];
