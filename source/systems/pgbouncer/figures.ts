import { type FigureOf, latency, ofRow } from '../kit/figures.ts';
import type { PgbouncerRow } from './rules.ts';

/** The metrics recorded for each member, in the order of their graphs. */
export const pgbouncerFigures: readonly FigureOf<PgbouncerRow>[] = [
  ofRow('clients', { key: 'pgbouncer-clients', label: 'clients', unit: 'count', floor: 10 }),
  ofRow('waiting', { key: 'pgbouncer-waiting', label: 'clients that wait', unit: 'count', floor: 10 }),
  ofRow('servers', { key: 'pgbouncer-servers', label: 'connections to databases', unit: 'count', floor: 10 }),
  latency('pgbouncer'),
];
