import type { SentinelRow } from '../../../stack/report.ts';
import { type FigureOf, latency } from '../../kit/figures.ts';

export const sentinelFigures: readonly FigureOf<SentinelRow>[] = [latency('sentinel')];
