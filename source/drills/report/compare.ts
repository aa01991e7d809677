import type { DrillReport, Measured } from '../../systems/kit/drills/types.ts';
import { measuredSystems } from '../measured.ts';
import { type Figure, figures } from '../repeat.ts';
import { median, seconds } from '../words.ts';

/** How one metric of a drill's newest run compares with the earlier runs. */
export type Comparison = {
  readonly system: Measured;
  readonly figure: Extract<Figure, 'writableMs' | 'outageMs'>;
  readonly nowMs: number;
  /** The median of the earlier runs that measured the metric. Null if there are none. */
  readonly beforeMs: number | null;
  /** Differences up to this size are treated as noise. */
  readonly noiseMs: number;
  readonly change: 'faster' | 'slower' | 'same' | 'first';
  /** For example `faster by 3.1 s (12 %)`, `about the same` or `nothing to compare with`. */
  readonly words: string;
};

const compared = ['writableMs', 'outageMs'] as const;

/**
 * Compares each system's newest run with the median of the earlier runs. `reports` must be oldest first. A difference
 * counts if it exceeds the variation between the earlier runs, and also both 250 ms and 5 % of the median.
 */
export function compare(reports: readonly DrillReport[]): Comparison[] {
  const [newest, earlier] = [reports.at(-1), reports.slice(0, -1)];
  return measuredSystems().flatMap((system) =>
    compared.flatMap((figure) => {
      const of = (report: DrillReport | undefined): number | null => {
        const result = report?.systems.find((one) => one.system === system);
        return result === undefined ? null : figures[figure](result);
      };
      const nowMs = of(newest);
      if (nowMs === null) return [];
      const before = earlier.map(of).filter((ms) => ms !== null);
      const beforeMs = median(before);
      const noiseMs = beforeMs === null ? 0 : noise(before, beforeMs);
      const change = changeOf(nowMs, beforeMs, noiseMs);
      return [{ system, figure, nowMs, beforeMs, noiseMs, change, words: wordsFor(change, nowMs, beforeMs ?? 0) }];
    }),
  );
}

/** Estimates noise as three times the median absolute deviation, or as 10 % of the median with fewer than three runs. */
function noise(before: readonly number[], middle: number): number {
  const deviation = median(before.map((ms) => Math.abs(ms - middle))) ?? 0;
  const own = before.length < 3 ? middle * 0.1 : 3 * deviation;
  return Math.max(250, middle * 0.05, own);
}

function changeOf(nowMs: number, beforeMs: number | null, noiseMs: number): Comparison['change'] {
  if (beforeMs === null) return 'first';
  if (Math.abs(nowMs - beforeMs) <= noiseMs) return 'same';
  return nowMs < beforeMs ? 'faster' : 'slower';
}

function wordsFor(change: Comparison['change'], nowMs: number, beforeMs: number): string {
  if (change === 'first') return 'nothing to compare with';
  if (change === 'same') return 'about the same';
  const share = beforeMs > 0 ? ` (${Math.round((Math.abs(nowMs - beforeMs) / beforeMs) * 100)} %)` : '';
  return `${change} by ${seconds(Math.abs(nowMs - beforeMs))}${share}`;
}
