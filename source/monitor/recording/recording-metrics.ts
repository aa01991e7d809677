import type { Report } from '../../model/report.ts';
import { assessSnapshot } from '../../stack/assess.ts';
import { createMetricHistory } from '../history.ts';
import { findSnapshotTimeFrom, firstSnapshotTimeFrom } from '../time-steps.ts';
import { forEachMetricRow, trackedMetrics } from '../tracked-metrics.ts';
import { minuteMs } from './recording-file.ts';
import type { RecordedSnapshotReader } from './recording-snapshots.ts';

/** Values by metric key (`cpu:NAME`), evenly spaced over a minute; null: no data. Recorded as 12 five-second means. */
export type MinuteMetrics = Readonly<Record<string, readonly (number | null)[]>>;

export function metricKeysOf(report: Report): readonly string[] {
  const keys: string[] = [];
  forEachMetricRow(report, (kind, owner) => keys.push(...trackedMetrics[kind].map(({ key }) => `${key}:${owner}`)));
  return keys;
}

/** Cheaply estimates a minute's metrics from one snapshot, if none were recorded. Minutes are numbered from the epoch. */
export function* estimateMinuteMetrics(past: RecordedSnapshotReader, minute: number): Generator<void, MinuteMetrics> {
  const from = minute * minuteMs;
  const next = findSnapshotTimeFrom(from, past);
  if (next === null || next >= from + minuteMs) return {};

  // Prefer a keyframe, which can be decoded without any other snapshot.
  // The previous minute's keyframe will do if this minute has none.
  const keyframeAt = past.keyframesBetween(from - minuteMs, from + minuteMs - 1).at(-1);
  const snapshot = past.snapshotAt(keyframeAt ?? next);
  // Decoding is slow, so let the caller pause here.
  yield;

  const metrics: Record<string, readonly (number | null)[]> = {};
  if (snapshot === null) return metrics;

  forEachMetricRow(assessSnapshot(snapshot), (kind, owner, read) => {
    for (const [index, { key }] of trackedMetrics[kind].entries()) metrics[`${key}:${owner}`] = [read(index)];
  });
  return metrics;
}

/** Computes per-second metrics for a minute from its snapshots, yielding after each snapshot. */
export function* computePerSecondMetrics(
  past: RecordedSnapshotReader,
  minute: number,
  intervalMs: number,
): Generator<void, MinuteMetrics> {
  const from = minute * minuteMs;
  const to = from + minuteMs;
  const history = createMetricHistory(intervalMs);
  const keys = new Set<string>();

  // Include snapshots just before and after the minute, which are needed to compute its first and last seconds.
  for (const snapshot of past.between(from - 2 * intervalMs, firstSnapshotTimeFrom(to, past))) {
    const report = assessSnapshot(snapshot);
    history.record(report, snapshot.at, Math.max(intervalMs, snapshot.intervalMs));
    for (const key of metricKeysOf(report)) keys.add(key);
    yield;
  }

  const historyUntilEnd = history.until(to);
  return Object.fromEntries(
    [...keys].map((key) => {
      const graph = historyUntilEnd.graph(key, '10m');
      // This graph has one point per second and ends at `graph.to`. Count back from there to the minute's start.
      const firstIndex = graph.points.length - (graph.to - from) / 1_000;
      return [key, Array.from({ length: 60 }, (_, second) => graph.points[firstIndex + second] ?? null)];
    }),
  );
}
