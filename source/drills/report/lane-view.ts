/** The symbols and labels of a lane, which is a chart row that shows the outcomes of requests over time. */
import type { WriteHistogram } from '../../model/drills/ledger.ts';
import type { SystemDrillResult } from '../../model/drills/report.ts';
import type { Lane } from './document.ts';

export const laneCells = {
  acked: { symbol: '█', label: 'acknowledged', tone: 'good' },
  lost: { symbol: '!', label: 'lost', tone: 'bad' },
  partial: { symbol: '▄', label: 'partly failed', tone: 'warning' },
  failed: { symbol: '✖', label: 'failed', tone: 'bad' },
  indeterminate: { symbol: '?', label: 'indeterminate', tone: 'warning' },
  idle: { symbol: '.', label: 'no result', tone: 'faint' },
  closed: { symbol: '─', label: 'closed', tone: 'faint' },
  predicted: { symbol: '~', label: 'predicted recovery', tone: 'faint' },
} as const;
export type LaneCell = keyof typeof laneCells;

/** Returns what a column that covers these slices of the lane shows. */
export function classifySlices(lane: WriteHistogram, slices: readonly number[]): LaneCell {
  const hasAny = (counts: readonly number[] = []): boolean => slices.some((slice) => (counts[slice] ?? 0) > 0);
  if (hasAny(lane.lost)) return 'lost';
  if (hasAny(lane.acked)) return hasAny(lane.failed) || hasAny(lane.indeterminate) ? 'partial' : 'acked';
  if (hasAny(lane.failed)) return 'failed';
  return hasAny(lane.indeterminate) ? 'indeterminate' : 'idle';
}

/** Returns the legend's entries for the symbols that occur in the drawn lanes. */
export const listLegendEntries = (drawn: string) =>
  Object.values(laneCells).filter(({ symbol }) => drawn.includes(symbol));

const tickSeconds = [1, 2, 5, 10, 15, 30, 60, 120, 300];
/** The room for a label such as `120 s` on a terminal's time axis, and the gap after it. */
export const minColumnsPerTick = 9;

/** Returns the time between two labels of a time axis: the shortest round one of at least `minMs`. */
export const chooseTickMs = (minMs: number): number =>
  1_000 * (tickSeconds.find((seconds) => seconds * 1_000 >= minMs) ?? 600);

export function findLongestOutage(result: SystemDrillResult): Lane['outage'] {
  const { client, outageMs } = result;
  if (client !== undefined) return client.outages.toSorted((a, b) => b.durationMs - a.durationMs)[0];

  const startMs = findOutageStart(result);
  return startMs === null || outageMs === null ? undefined : { startMs, durationMs: outageMs };
}

/** Estimates when the outage began from when writes resumed, or else from the longest gap in the chart. Null if unknown. */
function findOutageStart({ outageMs, phases, lane }: SystemDrillResult): number | null {
  if (outageMs === null) return null;

  // Accept the estimate if it lies just before the fault, at time 0. It is NaN if writes never resumed.
  const estimatedStartMs = (phases.writableMs ?? Number.NaN) - outageMs;
  if (estimatedStartMs <= 0 && estimatedStartMs > -1_000) return estimatedStartMs;

  let gapStart = 0;
  let longestGap = { start: 0, slices: 0 };
  for (const [index, count] of lane.acked.entries()) {
    const slices = index + 1 - gapStart;
    if (count > 0) gapStart = index + 1;
    else if (slices > longestGap.slices) longestGap = { start: gapStart, slices };
  }

  // The chart's longest gap is taken for the outage only if their lengths agree to within a few slices.
  const matchesOutage = Math.abs(longestGap.slices * lane.sliceMs - outageMs) <= 4 * lane.sliceMs;
  return matchesOutage ? lane.fromMs + longestGap.start * lane.sliceMs : null;
}
