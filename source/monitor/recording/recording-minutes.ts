import { logIgnoredError } from '../../base/debug.ts';
import { meanOfSlots } from '../history-rings.ts';
import { findSnapshotTimeFrom } from '../time-steps.ts';
import { minuteMs } from './recording-file.ts';
import { computePerSecondMetrics, estimateMinuteMetrics, type MinuteMetrics } from './recording-metrics.ts';
import type { RecordedSnapshotReader } from './recording-snapshots.ts';

/** How many minutes are cached. With 13 members, a coarse minute takes about 10 kB and a per-second minute 50 kB. */
const maxCoarseMinutes = 2_880;
const maxPerSecondMinutes = 30;

/** The number of values per minute: 1 from a single snapshot, 12 as recorded, or 60 for one per second. */
export type MetricResolution = 1 | 12 | 60;
type CachedMinute = { readonly resolution: MetricResolution; readonly metrics: MinuteMetrics };

/** The metric data of a recording. Minutes are numbered from the epoch. */
export type RecordedMetricsSource = {
  readonly past: RecordedSnapshotReader;
  /** Returns the metrics recorded for a minute, or null if there are none. @throws StackError if they cannot be read */
  readonly recorded: (minute: number) => MinuteMetrics | null;
  readonly intervalMs: number;
};

/**
 * Caches a recording's metrics by minute. The recorded five-second means are cheap, and are loaded on first use.
 * Anything else must be computed from snapshots, which is slow, and happens only when the caller runs `read`.
 */
export function createMinuteMetricsCache({ past, recorded, intervalMs }: RecordedMetricsSource) {
  /** Minutes with 1 or 12 values. Null means that none were recorded, and `read` has yet to compute them. */
  const coarse = new Map<number, CachedMinute | null>();
  /** Per-second data. Only the per-second graph uses it, so that viewing that graph does not change the others. */
  const perSecond = new Map<number, MinuteMetrics>();

  /** Returns the metrics that are available without decoding snapshots, or null. */
  function loadRecorded(minute: number): CachedMinute | null {
    try {
      const metrics = recorded(minute);
      if (metrics !== null) return { resolution: 12, metrics };
    } catch (error) {
      logIgnoredError('read recorded metrics', error); // fall back to the minute's snapshots
    }

    const next = findSnapshotTimeFrom(minute * minuteMs, past);
    const hasNoSnapshots = next === null || next >= (minute + 1) * minuteMs;
    // A minute without snapshots has nothing more to load, so it counts as known at the highest resolution.
    return hasNoSnapshots ? { resolution: 60, metrics: {} } : null;
  }

  function getCoarseMinute(minute: number): CachedMinute | null {
    const cached = coarse.get(minute);
    return cached === undefined ? putInCache(coarse, minute, loadRecorded(minute), maxCoarseMinutes) : cached;
  }

  return {
    /** Returns the mean over `seconds` starting at `second`, within one minute. NaN: no data, or not loaded yet. */
    valueAt(key: string, second: number, seconds: number): number {
      const minute = Math.floor(second / 60);
      const perSecondMetrics = seconds === 1 ? perSecond.get(minute) : undefined;
      const metrics = perSecondMetrics ?? getCoarseMinute(minute)?.metrics;
      const values = metrics?.[key];
      return values === undefined ? Number.NaN : meanOf(values, second % 60, seconds);
    },
    /** Whether the minute is available at this resolution or a finer one, so that `read` is not needed. */
    isKnown: (minute: number, resolution: MetricResolution): boolean =>
      (resolution === 60 && perSecond.has(minute)) || (getCoarseMinute(minute)?.resolution ?? 0) >= resolution,
    /** Computes a minute's metrics, yielding after each snapshot. If a snapshot is unreadable, the cached values are kept. */
    *read(minute: number, resolution: MetricResolution): Generator<void, void> {
      const cached = getCoarseMinute(minute);
      let metrics = cached?.metrics ?? {};
      try {
        if (resolution === 1) metrics = yield* estimateMinuteMetrics(past, minute);
        else metrics = yield* computePerSecondMetrics(past, minute, intervalMs);
      } catch (error) {
        logIgnoredError('compute metrics from a recording', error); // the error is reported when that snapshot is displayed
      }
      if (resolution !== 1) putInCache(perSecond, minute, metrics, maxPerSecondMinutes);
      // The result also goes into the coarse cache, if it is more detailed than what that holds.
      const coarseMinute: CachedMinute =
        resolution === 1 ? { resolution, metrics } : { resolution: 12, metrics: downsample(metrics) };
      if ((cached?.resolution ?? 0) < coarseMinute.resolution)
        putInCache(coarse, minute, coarseMinute, maxCoarseMinutes);
    },
  };
}

function putInCache<Value>(cached: Map<number, Value>, minute: number, value: Value, maxSize: number): Value {
  cached.set(minute, value);
  const oldest = cached.keys().next().value;
  if (cached.size > maxSize && oldest !== undefined) cached.delete(oldest);
  return value;
}

/** Downsamples to twelve five-second means, the form in which metrics are recorded. */
const downsample = (metrics: MinuteMetrics): MinuteMetrics =>
  Object.fromEntries(Object.entries(metrics).map(([key, values]) => [key, fiveSecondMeans(values)]));

const fiveSecondMeans = (values: readonly (number | null)[]) =>
  Array.from({ length: 12 }, (_, nth) => meanOf(values, 5 * nth, 5)).map((mean) => (Number.isNaN(mean) ? null : mean));

/** Averages `seconds` seconds of a minute, starting at `second`. The values are evenly spaced over that minute. */
function meanOf(values: readonly (number | null)[], second: number, seconds: number): number {
  const secondsPerValue = 60 / values.length;
  return meanOfSlots(
    Math.floor(second / secondsPerValue),
    (second + seconds) / secondsPerValue,
    (at) => values[at] ?? Number.NaN,
  );
}
