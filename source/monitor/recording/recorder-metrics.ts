import type { StackView } from '../../model/view.ts';
import { sparklinePointMs } from '../history-view.ts';
import { minuteMs } from './recording-file.ts';
import { type MinuteMetrics, metricKeysOf } from './recording-metrics.ts';

/**
 * Emits the metric history of each minute when it ends, so that a 24-hour graph can later be drawn without decoding
 * snapshots. Call `take` with every view, and `end` to emit the last, partial minute.
 */
export function createMetricsRecorder(emit: (minute: number, metrics: MinuteMetrics) => void) {
  let latest: StackView | null = null;
  /** The metric keys at the start of the minute, since members may have been removed by its end. */
  let keys: readonly string[] = [];

  /** Emits a minute's five-second points up to `until` (epoch ms). Points without data, at either end, are null. */
  function emitMinute({ history }: StackView, minute: number, until: number): void {
    const from = minute * minuteMs;
    const pointCount = Math.floor((Math.min(until, from + minuteMs) - from) / sparklinePointMs);
    const historyUntilEnd = history.until(from + pointCount * sparklinePointMs);
    const metrics: Record<string, readonly (number | null)[]> = {};

    for (const key of keys) {
      const points = historyUntilEnd.series(key).slice(-pointCount);
      if (pointCount === 0 || points.every((point) => point === null)) continue;
      const leadingNulls = Array<null>(pointCount - points.length).fill(null);
      const trailingNulls = Array<null>(minuteMs / sparklinePointMs - pointCount).fill(null);
      metrics[key] = [...leadingNulls, ...points.map(rounded), ...trailingNulls];
    }
    if (Object.keys(metrics).length > 0) emit(minute, metrics);
  }

  return {
    take(view: StackView): void {
      const minute = minuteOf(view);
      const previousMinute = latest === null ? minute : minuteOf(latest);
      if (latest === null || minute !== previousMinute) {
        const currentKeys = metricKeysOf(view.report);
        keys = [...new Set([...keys, ...currentKeys])];
        // If the clock was set back, the previous minute has not ended yet.
        if (minute > previousMinute) emitMinute(view, previousMinute, view.snapshot.at);
        keys = currentKeys;
      }
      latest = view;
    },
    end(): void {
      if (latest === null) return;
      keys = [...new Set([...keys, ...metricKeysOf(latest.report)])];
      emitMinute(latest, minuteOf(latest), latest.snapshot.at);
    },
  };
}

const minuteOf = ({ snapshot }: StackView): number => Math.floor(snapshot.at / minuteMs);

/** Rounds to the precision that a graph can show. */
const rounded = (point: number | null): number | null => (point === null ? null : Number(point.toPrecision(5)));
