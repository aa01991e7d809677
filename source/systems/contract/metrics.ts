/** A metric's unit, which determines its formatting. Rates are per second, times are ms, sizes are bytes. */
export type MetricUnit = 'percent' | 'bytes' | 'bytes/s' | 'per-second' | 'ms' | 'count';

/** Describes a metric that is recorded for every container, or for every member of one system. */
export type MetricDefinition = {
  /** The unique prefix of the series name, which is followed by the member's name: `cpu:paws-etcd1-1`. */
  readonly key: string;
  /** The name of the field that holds the value in a report row. A probe result with this value uses the same name. */
  readonly field: string;
  readonly label: string;
  readonly unit: MetricUnit;
  /** The graph's scale extends to at least this value, so that noise near zero does not look like a spike. */
  readonly minScale: number;
  /** Changes matter more than the absolute value, so the scale need not start at 0. */
  readonly autoBaseline?: true;
};

export type RowMetric<Row> = MetricDefinition & { read(row: Row): number | null };

export const MiB = 2 ** 20;

export type HasNumericField<Field extends string> = { readonly [Name in Field]: number | null };
export type HasReading = { readonly reading: string };

/** Returns a row's value, or null if the row's reading is not current. */
export const currentValueOf = <Field extends string>(
  row: HasReading & HasNumericField<Field>,
  field: Field,
): number | null => {
  const values: HasNumericField<Field> = row;
  return row.reading === 'ok' ? values[field] : null;
};

export const rowMetric = <Field extends string>(
  field: Field,
  metric: Omit<MetricDefinition, 'field'>,
): RowMetric<HasReading & HasNumericField<Field>> => ({ ...metric, field, read: (row) => currentValueOf(row, field) });

export const latencyMetric = (system: string) =>
  rowMetric('latencyMs', { key: `${system}-latency`, label: 'latency', unit: 'ms', minScale: 5 });
