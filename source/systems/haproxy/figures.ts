import { type FigureOf, latency, ofRow } from '../kit/figures.ts';
import type { HaproxyRow } from './rules.ts';

/** The metrics recorded for each member, in the order of their graphs. */
export const haproxyFigures: readonly FigureOf<HaproxyRow>[] = [
  ofRow('sessions', { key: 'haproxy-sessions', label: 'sessions', unit: 'count', floor: 10 }),
  ofRow('queued', { key: 'haproxy-queued', label: 'sessions that wait', unit: 'count', floor: 10 }),
  latency('haproxy'),
];
