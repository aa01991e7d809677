/** A metric's unit, which determines its formatting. Rates are per second, times are ms, sizes are bytes. */
export type Unit = 'percent' | 'bytes' | 'bytes/s' | 'per-second' | 'ms' | 'count';

/** A metric that every row of one kind has. */
export type Figure = {
  /** The unique prefix of the series name, which is followed by the member's name: `cpu:paws-etcd1-1`. */
  readonly key: string;
  /** The field's name in a report row, and in the underlying probe result if that has it. */
  readonly field: string;
  readonly label: string;
  readonly unit: Unit;
  /** The minimum top of the graph's scale, so that noise near zero does not look like a spike. */
  readonly floor: number;
  /** Changes matter more than the absolute value, so the scale need not start at 0. */
  readonly level?: true;
};

export type FigureOf<Row> = Figure & { read(row: Row): number | null };

export const MiB = 2 ** 20;

export type Has<Field extends string> = { readonly [Name in Field]: number | null };
export type Current = { readonly reading: string };

/** Returns a row's value, or null if the row's reading is not current. */
export const current = <Field extends string>(row: Current & Has<Field>, field: Field): number | null => {
  const values: Has<Field> = row;
  return row.reading === 'ok' ? values[field] : null;
};

export const ofRow = <Field extends string>(
  field: Field,
  figure: Omit<Figure, 'field'>,
): FigureOf<Current & Has<Field>> => ({
  ...figure,
  field,
  read: (row) => current(row, field),
});

export const latency = (system: string) =>
  ofRow('latencyMs', { key: `${system}-latency`, label: 'latency', unit: 'ms', floor: 5 });
