import type { Report } from '../stack/report.ts';
import { createMetricSeries, createTimeGrid, type MetricSeries, seriesByteSize } from './history-rings.ts';
import { createHistoryView } from './history-view.ts';
import { forEachMetricRow, type MetricKind, metricKinds, trackedMetrics } from './tracked-metrics.ts';
import type { MetricHistory } from './types.ts';

const tierOf = { 1: 0, 10: 1, 60: 2 } as const;

type Owner = { readonly lines: readonly MetricSeries[]; seen: number };

/** Series of removed members are kept while a graph can show them, up to a limit: some stacks create containers constantly. */
const keptSeconds = 86_400;
const maxRemovedOwners = 100;

/** Maps a metric key to its kind and index; e.g. `tps` in `tps:patroni1` is Patroni's first metric. */
const metricLocations: ReadonlyMap<string, { readonly kind: MetricKind; readonly index: number }> = new Map(
  metricKinds.flatMap((kind) => trackedMetrics[kind].map(({ key }, index) => [key, { kind, index }] as const)),
);

/**
 * Creates a bounded history of metric averages, in three tiers of resolution.
 * @param intervalMs the poll interval; a value covers the time since the previous poll
 */
export function createHistory(intervalMs = 1_000): MetricHistory & {
  record(report: Report, at: number): void;
  /** Returns the memory used by the series. */
  bytes(): number;
} {
  const grid = createTimeGrid();
  const owners = new Map<string, Owner>();
  let tidiedAt = 0;
  const fill = Math.ceil((1.5 * intervalMs) / 1_000);

  function lineOf(key: string): MetricSeries | undefined {
    const end = key.indexOf(':');
    const place = metricLocations.get(key.slice(0, end));
    return place && owners.get(`${place.kind}:${key.slice(end + 1)}`)?.lines[place.index];
  }

  function* allSeries(): Iterable<MetricSeries> {
    for (const { lines } of owners.values()) yield* lines;
  }

  /** Computes the mean of a five-second bucket, a resolution that no tier stores. */
  function bucketAt(line: MetricSeries, bucket: number): number {
    let sum = 0;
    let count = 0;
    for (let at = bucket * 5; at < (bucket + 1) * 5; at += 1) {
      const value = grid.valueAt(line, 0, at);
      if (Number.isNaN(value)) continue;
      sum += value;
      count += 1;
    }
    return sum / count;
  }

  /** Drops the series of removed members, least recently seen first. */
  function pruneRemovedOwners(second: number): void {
    const gone = [...owners].filter(([, { seen }]) => seen !== second).sort(([, a], [, b]) => b.seen - a.seen);
    for (const [index, [name, { seen }]] of gone.entries())
      if (index >= maxRemovedOwners || Math.abs(second - seen) > keptSeconds) owners.delete(name);
  }

  const historyAsOf = createHistoryView<MetricSeries>({
    open: () => grid.open,
    lineOf,
    valueAt: (line, step, slot) => (step === 5 ? bucketAt(line, slot) : grid.valueAt(line, tierOf[step], slot)),
  });

  return {
    ...historyAsOf(null),
    record(report, at) {
      const second = Math.floor(at / 1_000);
      if (!Number.isSafeInteger(second)) return;
      let present = 0;
      forEachMetricRow(report, (kind, name, read) => {
        const key = `${kind}:${name}`;
        const owner = owners.get(key) ?? { lines: trackedMetrics[kind].map(createMetricSeries), seen: second };
        owners.set(key, owner);
        owner.seen = second;
        present += 1;
        for (const [index, line] of owner.lines.entries()) line.polled = read(index) ?? Number.NaN;
      });
      grid.enter(allSeries(), second, fill);
      const minute = Math.floor(second / 60);
      if (owners.size > present + maxRemovedOwners || (minute !== tidiedAt && owners.size > present))
        pruneRemovedOwners(second);
      tidiedAt = minute;
    },
    bytes() {
      let sum = 0;
      for (const line of allSeries()) sum += seriesByteSize(line);
      return sum;
    },
  };
}
