/** Formats drill measurements for sentences and tables. All functions are pure; null is shown as a dash. */
import { formatCount, formatSeconds, missingValue } from '../../base/format.ts';
import type { DowntimePrediction } from './report.ts';

/** Formats a duration: `812 ms`, `20.6 s`, `152 s`. A negative duration keeps its sign. */
export function formatDrillDuration(ms: number | null): string {
  if (ms === null || !Number.isFinite(ms)) return missingValue;

  // The thresholds are the values that round up to 1000 ms and to 100.0 s.
  const magnitude = Math.abs(ms);
  if (magnitude < 999.5) return `${Math.round(ms)} ms`;
  return `${(ms / 1000).toFixed(magnitude < 99_950 ? 1 : 0)} s`;
}

/** Formats a configured time limit: `60 s`, `2.5 s`, `500 ms`. */
export const formatTimeLimit = (ms: number): string => (ms < 1000 ? `${Math.round(ms)} ms` : formatSeconds(ms));

/** Formats a predicted range: `18–24 s`, `0.2–2.5 s`, `150–400 ms`, or `no downtime`. */
export function formatPredictedRange({ minMs, maxMs }: Pick<DowntimePrediction, 'minMs' | 'maxMs'>): string {
  if (maxMs === 0) return 'no downtime';
  return maxMs < 1000
    ? `${Math.round(minMs)}–${Math.round(maxMs)} ms`
    : `${Math.round(minMs / 100) / 10}–${formatSeconds(maxMs)}`;
}

/** Formats data loss as the value after a label: `0 writes`, `1 write`, `unknown`. */
const formatLostWrites = (lost: number | null): string =>
  lost === null ? 'unknown' : `${formatCount(lost)} ${lost === 1 ? 'write' : 'writes'}`;

/**
 * Formats data loss as a phrase: `no data loss`, `3 writes lost`, `data loss unknown`. `crashLosses` names what the
 * fault discards by design, such as unlogged tables. If there are any, "no data loss" would claim too much.
 */
export function describeLostWrites(lost: number | null, crashLosses?: readonly string[]): string {
  if (lost === 0 && crashLosses !== undefined) return 'no test write lost';
  if (lost === null) return 'data loss unknown';
  return lost === 0 ? 'no data loss' : `${formatLostWrites(lost)} lost`;
}

const quoteForYaml = (name: string): string => (/^[a-z_][\w.]*$/i.test(name) ? name : JSON.stringify(name));

/** Formats the line for .paws-top.yaml that accepts the differences in these tables, columns or keys. */
export const formatAcceptLine = (names: readonly string[]): string =>
  `rehearse: { accept: [${[...new Set(names)].map(quoteForYaml).join(', ')}] }`;

/** What a report stores for a PostgreSQL server that flushes each commit, but waits for no standby. */
export const asynchronousCommits = 'asynchronous: the last commits may be lost';

/** Rewords `asynchronousCommits`, which wrongly suggests that a crash loses commits. Scripts rely on the stored text. */
export const formatDurability = (durability: string): string =>
  durability === asynchronousCommits ? 'commits survive a crash; only a failover may lose the last ones' : durability;
