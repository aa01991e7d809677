import type { EtcdRow } from '../../stack/report.ts';
import { type FigureOf, latency, MiB, ofRow } from '../kit/figures.ts';

/** The metrics recorded for each member, in the order of their graphs. */
export const etcdFigures: readonly FigureOf<EtcdRow>[] = [
  latency('etcd'),
  ofRow('lag', { key: 'etcd-lag', label: 'raft lag', unit: 'count', floor: 10 }),
  ofRow('dbBytes', { key: 'etcd-size', label: 'database size', unit: 'bytes', floor: MiB, level: true }),
];
