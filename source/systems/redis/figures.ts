import type { RedisRow } from '../../stack/report.ts';
import { type FigureOf, latency, MiB, ofRow } from '../kit/figures.ts';

/** The metrics recorded for each Redis member, in graph order. */
export const redisFigures: readonly FigureOf<RedisRow>[] = [
  ofRow('opsPerSecond', { key: 'ops', label: 'operations', unit: 'per-second', floor: 20 }),
  ofRow('memoryBytes', { key: 'redis-memory', label: 'data', unit: 'bytes', floor: MiB, level: true }),
  ofRow('clients', { key: 'clients', label: 'clients', unit: 'count', floor: 10 }),
  ofRow('lagBytes', { key: 'redis-lag', label: 'lag', unit: 'bytes', floor: 64 * 1_024 }),
  latency('redis'),
];
