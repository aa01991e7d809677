import { median } from '../../base/median.ts';
import { measuredSystems } from '../../ledger/measured-systems.ts';
import { formatDrillDuration } from '../../model/drills/format.ts';
import type { MeasuredSystem } from '../../model/drills/ledger.ts';
import type { DrillReport } from '../../model/drills/report.ts';
import { type DrillMetric, findWorstMetric } from './repeat.ts';

/** How one metric of a drill's newest run compares with the earlier runs. */
export type RunComparison = {
  readonly system: MeasuredSystem;
  readonly metric: Extract<DrillMetric, 'writableMs' | 'outageMs'>;
  readonly nowMs: number;
  /** The median of the earlier runs that measured the metric. Null if there are none. */
  readonly beforeMs: number | null;
  /** Differences up to this size are treated as noise. */
  readonly noiseMs: number;
  readonly change: 'faster' | 'slower' | 'same' | 'first';
  /** For example `faster by 3.1 s (12 %)`, `about the same` or `no earlier run to compare with`. */
  readonly description: string;
};

const comparedMetrics = ['writableMs', 'outageMs'] as const;

/**
 * Compares each system's newest run with the median of the earlier runs. `reports` must be oldest first. A difference
 * counts if it exceeds the variation between the earlier runs, and also both 250 ms and 5 % of the median.
 */
export function compareWithEarlierRuns(reports: readonly DrillReport[]): RunComparison[] {
  const newest = reports.at(-1);
  if (newest === undefined) return [];

  const earlier = reports.slice(0, -1);
  const comparisons: RunComparison[] = [];
  for (const system of measuredSystems()) {
    for (const metric of comparedMetrics) {
      const nowMs = findWorstMetric(newest, system, metric);
      if (nowMs === null) continue;

      const before = earlier.map((report) => findWorstMetric(report, system, metric)).filter((ms) => ms !== null);
      const beforeMs = median(before);
      const noiseMs = beforeMs === null ? 0 : estimateNoise(before, beforeMs);
      const change = classifyChange(nowMs, beforeMs, noiseMs);
      const description = describeChange(change, nowMs, beforeMs ?? 0);
      comparisons.push({ system, metric, nowMs, beforeMs, noiseMs, change, description });
    }
  }
  return comparisons;
}

/** Estimates noise as three times the median absolute deviation, or as 10 % of the median with fewer than three runs. */
function estimateNoise(before: readonly number[], middle: number): number {
  const deviation = median(before.map((ms) => Math.abs(ms - middle))) ?? 0;
  const variation = before.length < 3 ? middle * 0.1 : 3 * deviation;
  return Math.max(250, middle * 0.05, variation);
}

function classifyChange(nowMs: number, beforeMs: number | null, noiseMs: number): RunComparison['change'] {
  if (beforeMs === null) return 'first';
  if (Math.abs(nowMs - beforeMs) <= noiseMs) return 'same';
  return nowMs < beforeMs ? 'faster' : 'slower';
}

function describeChange(change: RunComparison['change'], nowMs: number, beforeMs: number): string {
  if (change === 'first') return 'no earlier run to compare with';
  if (change === 'same') return 'about the same';

  const differenceMs = Math.abs(nowMs - beforeMs);
  const share = beforeMs > 0 ? ` (${Math.round((differenceMs / beforeMs) * 100)} %)` : '';
  return `${change} by ${formatDrillDuration(differenceMs)}${share}`;
}
