import type { WriteAttempt, WriteHistogram } from '../../model/drills/ledger.ts';

type Outcome = NonNullable<WriteAttempt['outcome']>;
export type LaneWindow = Readonly<{ from: number; to: number; sliceMs: number; injectedAt: number }>;

/**
 * A lane is one row of a chart of requests. It records only when requests ended and how, which takes little memory in a
 * measurement of hours. Times are monotonic ms.
 */
export function createRequestLane() {
  const times: Record<Outcome, number[]> = { acked: [], failed: [], indeterminate: [] };

  /** Reads from the end, so that a live view costs the same however long the measurement has run. */
  function countPerSlice(endTimes: readonly number[], { from, to, sliceMs }: LaneWindow): number[] {
    const counts = Array.from({ length: Math.ceil((to - from) / sliceMs) }, () => 0);
    for (let index = endTimes.length - 1; index >= 0; index -= 1) {
      const endedAt = endTimes[index];
      if (endedAt === undefined || endedAt < from) break;

      const slice = Math.floor((endedAt - from) / sliceMs);
      if (slice < counts.length) counts[slice] = (counts[slice] ?? 0) + 1;
    }
    return counts;
  }

  return {
    record: (outcome: Outcome): void => void times[outcome].push(performance.now()),
    timesOf: (outcome: Outcome): readonly number[] => times[outcome],
    histogram: (window: LaneWindow): WriteHistogram => ({
      sliceMs: window.sliceMs,
      fromMs: Math.round(window.from - window.injectedAt),
      acked: countPerSlice(times.acked, window),
      failed: countPerSlice(times.failed, window),
      indeterminate: countPerSlice(times.indeterminate, window),
    }),
  };
}
