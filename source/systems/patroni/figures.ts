import type { PatroniRow } from '../../stack/report.ts';
import { type Current, current, type Figure, type FigureOf, type Has, latency, MiB, ofRow } from '../kit/figures.ts';

const ofPostgres = <Field extends string>(
  field: Field,
  figure: Omit<Figure, 'field'>,
): FigureOf<{ readonly postgres: Current & Has<Field> }> => ({
  ...figure,
  field,
  read: ({ postgres }) => current(postgres, field),
});

/** The metrics recorded for each member, in the order of their graphs. */
export const patroniFigures: readonly FigureOf<PatroniRow>[] = [
  ofPostgres('tps', { key: 'tps', label: 'transactions', unit: 'per-second', floor: 10 }),
  ofPostgres('connections', { key: 'connections', label: 'connections', unit: 'count', floor: 10 }),
  ofRow('lagBytes', { key: 'patroni-lag', label: 'replay lag', unit: 'bytes', floor: 64 * 1_024 }),
  latency('patroni'),
  ofPostgres('sizeBytes', { key: 'patroni-size', label: 'database size', unit: 'bytes', floor: MiB, level: true }),
];
