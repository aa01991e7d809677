import type { GraphSpan, MetricHistory } from '../../model/view.ts';
import { createHistoryView } from '../history-view.ts';
import { minuteMs } from './recording-file.ts';
import { createMinuteMetricsCache, type MetricResolution, type RecordedMetricsSource } from './recording-minutes.ts';

/** `resolution` is the number of values per minute. */
type HistoryWindow = { readonly minutes: number; readonly resolution: MetricResolution };
/** The period and resolution to load. Long periods are coarse, because reading a day of snapshots takes minutes. */
const sparklineWindow: HistoryWindow = { minutes: 10, resolution: 12 };
const windowsBySpan: Readonly<Record<GraphSpan, HistoryWindow>> = {
  '10m': { minutes: 10, resolution: 60 },
  '2h': { minutes: 120, resolution: 1 },
  '24h': { minutes: 1_440, resolution: 1 },
};
/** Snapshots are read for at most this long at a time, so that key presses are not delayed noticeably. */
const sliceMs = 15;

export type RecordedMetricHistory = {
  /**
   * Returns the metric history up to `at` (epoch ms). `onLoaded` is called when more detail has loaded for the requested
   * series. Without `onLoaded`, all data is read synchronously, which can take seconds.
   */
  at(at: number, onLoaded?: () => void): MetricHistory;
  close(): void;
};

/**
 * The metric history of a recording; its values at a given time do not depend on how playback got there. Recorded
 * minutes are available immediately. Data that needs snapshots (per-second values for the ten-minute graph, or a minute
 * whose metrics were not recorded) is read on demand in short slices.
 */
export function createRecordedMetricHistory(recordedMetrics: RecordedMetricsSource): RecordedMetricHistory {
  const { range } = recordedMetrics.past;
  const minutes = createMinuteMetricsCache(recordedMetrics);
  /**
   * The history view caches its graphs by series object. These objects hold only the metric's key, and are discarded
   * when a minute has been loaded, so that the view builds its graphs anew.
   */
  const seriesByKey = new Map<string, { readonly key: string }>();

  /** The requested minutes that are not loaded at the required resolution yet. */
  const requestedMinutes = new Map<number, MetricResolution>();
  /** Loads one minute, a snapshot for each step, so that the work can pause between slices. */
  let minuteInProgress: Generator<void, void> | null = null;
  let timer: NodeJS.Immediate | undefined;
  let onLoaded: (() => void) | undefined;

  const historyAsOf = createHistoryView({
    currentSecond: () => range && Math.floor(range.to / 1_000),
    seriesOf(key) {
      const series = seriesByKey.get(key) ?? { key };
      seriesByKey.set(key, series);
      return series;
    },
    // Slots are `step` seconds long and numbered from the epoch, so `slot * step` is a slot's first second.
    valueAt: ({ key }, step, slot) => minutes.valueAt(key, slot * step, step),
  });

  /** Starts reading the next requested minute, latest first, because that is the part the user looks at. */
  function startNextMinute(): typeof minuteInProgress {
    for (const minute of [...requestedMinutes.keys()].sort((a, b) => b - a)) {
      const resolution = requestedMinutes.get(minute) ?? 1;
      requestedMinutes.delete(minute);
      // The minute may have been loaded since it was requested.
      if (!minutes.isKnown(minute, resolution)) return minutes.read(minute, resolution);
    }
    return null;
  }

  /** Reads for up to `ms`. Returns true if nothing is left to read. */
  function readFor(ms: number): boolean {
    const end = performance.now() + ms;
    while (performance.now() < end) {
      minuteInProgress ??= startNextMinute();
      if (minuteInProgress === null) return true;
      if (minuteInProgress.next().done !== true) continue;
      minuteInProgress = null;
      seriesByKey.clear();
    }
    return false;
  }

  function continueReading(): void {
    timer = undefined;
    if (readFor(sliceMs)) onLoaded?.();
    else timer = setImmediate(continueReading);
  }

  /** Requests the window's minutes, up to `at`, that are not loaded yet, and starts to read them. */
  function requestWindow(at: number, { minutes: count, resolution }: HistoryWindow): void {
    const last = Math.floor(at / minuteMs);
    for (let minute = last - count; minute <= last; minute += 1) {
      if (!minutes.isKnown(minute, resolution) && (requestedMinutes.get(minute) ?? 0) < resolution)
        requestedMinutes.set(minute, resolution);
    }
    if (requestedMinutes.size === 0) return;

    if (onLoaded === undefined) readFor(Number.POSITIVE_INFINITY);
    else timer ??= setImmediate(continueReading);
  }

  const withLazyLoading = (history: MetricHistory, at: number): MetricHistory => ({
    series(key) {
      requestWindow(at, sparklineWindow);
      return history.series(key);
    },
    graph(key, span) {
      requestWindow(at, windowsBySpan[span]);
      requestWindow(at, sparklineWindow);
      return history.graph(key, span);
    },
    until: (earlier) => withLazyLoading(history.until(Math.min(at, earlier)), Math.min(at, earlier)),
  });

  return {
    at(at, callback) {
      // What was requested for the previous position is no longer needed.
      requestedMinutes.clear();
      onLoaded = callback;
      return withLazyLoading(historyAsOf(at), at);
    },
    close: () => clearImmediate(timer),
  };
}
