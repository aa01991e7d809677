import type { Report } from '../model/report.ts';
import { createMetricSeries, createTimeGrid, type MetricSeries, meanOfSlots, seriesByteSize } from './history-rings.ts';
import { createHistoryView } from './history-view.ts';
import { forEachMetricRow, type MetricRowKind, metricRowKinds, trackedMetrics } from './tracked-metrics.ts';

/** Maps a slot's length in seconds to the tier of history-rings.ts that stores such slots. */
const tierByStep = { 1: 0, 10: 1, 60: 2 } as const;

/** A member or container, with one series for each of its metrics. */
type Owner = { readonly series: readonly MetricSeries[]; lastSeenSecond: number };

/** A removed member's series are kept for a day. Their number is capped because some stacks keep creating containers. */
const keptSeconds = 86_400;
const maxRemovedOwners = 100;
/** A value also fills the gap before it, if that is at most this many poll intervals long. */
const maxFilledIntervals = 1.5;

/** Maps a metric key to its kind and index; e.g. `tps` in `tps:patroni1` is Patroni's first metric. */
const metricLocations: ReadonlyMap<string, { readonly kind: MetricRowKind; readonly index: number }> = new Map(
  metricRowKinds.flatMap((kind) => trackedMetrics[kind].map(({ key }, index) => [key, { kind, index }] as const)),
);

/** Creates a bounded history of metric averages. A value covers the time since the previous poll, `intervalMs` ago. */
export function createMetricHistory(intervalMs = 1_000) {
  const grid = createTimeGrid();
  const owners = new Map<string, Owner>();
  let prunedInMinute = 0;

  function seriesOf(key: string): MetricSeries | undefined {
    const colon = key.indexOf(':');
    const location = metricLocations.get(key.slice(0, colon));
    return location && owners.get(`${location.kind}:${key.slice(colon + 1)}`)?.series[location.index];
  }

  function* allSeries(): Iterable<MetricSeries> {
    for (const { series } of owners.values()) yield* series;
  }

  /** Computes the mean of a five-second bucket, a resolution that no tier stores. */
  const bucketAt = (series: MetricSeries, bucket: number): number =>
    meanOfSlots(bucket * 5, (bucket + 1) * 5, (second) => grid.valueAt(series, 0, second));

  /** Drops the series of removed members, least recently seen first. */
  function pruneRemovedOwners(second: number): void {
    const gone = [...owners]
      .filter(([, { lastSeenSecond }]) => lastSeenSecond !== second)
      .sort(([, a], [, b]) => b.lastSeenSecond - a.lastSeenSecond);
    for (const [index, [name, { lastSeenSecond }]] of gone.entries())
      if (index >= maxRemovedOwners || Math.abs(second - lastSeenSecond) > keptSeconds) owners.delete(name);
  }

  const historyAsOf = createHistoryView<MetricSeries>({
    currentSecond: () => grid.currentSecond,
    seriesOf,
    valueAt: (series, step, slot) =>
      step === 5 ? bucketAt(series, slot) : grid.valueAt(series, tierByStep[step], slot),
  });

  return {
    ...historyAsOf(null), // the sparklines and graphs up to now
    /** Stores a report's metrics. `lastIntervalMs` is the poll interval in effect since the previous report. */
    record(report: Report, at: number, lastIntervalMs = intervalMs): void {
      const second = Math.floor(at / 1_000);
      if (!Number.isSafeInteger(second)) return;

      let presentCount = 0;
      forEachMetricRow(report, (kind, name, read) => {
        const key = `${kind}:${name}`;
        const owner = owners.get(key) ?? { series: trackedMetrics[kind].map(createMetricSeries), lastSeenSecond: 0 };
        owners.set(key, owner);
        owner.lastSeenSecond = second;
        presentCount += 1;
        for (const [index, series] of owner.series.entries()) series.polled = read(index) ?? Number.NaN;
      });
      const fillSeconds = Math.ceil((maxFilledIntervals * lastIntervalMs) / 1_000);
      grid.record(allSeries(), second, fillSeconds);

      const minute = Math.floor(second / 60);
      const removedCount = owners.size - presentCount;
      const isPruningDue = minute !== prunedInMinute && removedCount > 0;
      if (isPruningDue || removedCount > maxRemovedOwners) pruneRemovedOwners(second);
      prunedInMinute = minute;
    },
    bytes: (): number => [...allSeries()].reduce((sum, series) => sum + seriesByteSize(series), 0),
  };
}
