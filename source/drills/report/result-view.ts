/** The texts and rows of a drill's result, which the terminal, the screen and the report files share. */

import { formatOpenDowntime } from '../../application/app-result.ts';
import { formatCount } from '../../base/format.ts';
import { formatDrillDuration, formatPredictedRange, formatTimeLimit } from '../../model/drills/format.ts';
import type { AppDrillResult, DrillReport, DrillVerdict, SystemDrillResult } from '../../model/drills/report.ts';
import { describeDowntime } from './client-view.ts';

export const formatVerdictLabel = (verdict: DrillVerdict): string => verdict.toUpperCase().replace('-', ' ');

export const drillDurationMs = ({ startedAt, endedAt }: DrillReport): number =>
  Date.parse(endedAt) - Date.parse(startedAt);

/** Formats an ISO time as `2026-02-11 09:14:05.402 UTC`. */
export const formatUtcTime = (iso: string): string => iso.replace('T', ' ').replace('Z', ' UTC');

/** Formats the signed offset from the injection of the fault, in seconds. */
export const formatFaultOffset = (ms: number, digits = 3): string =>
  `${ms < 0 ? '−' : '+'}${(Math.abs(ms) / 1000).toFixed(digits)}`;

/** Says in a few words how writes recovered. Only a result of `paws-top measure` has a `client`, and gives the downtime. */
export function describeWritable(result: SystemDrillResult): string {
  const { phases, client, availability, writes } = result;
  if (phases.writableMs === null)
    return availability?.ending === 'unknown' ? 'recovery unknown' : 'writes did not resume';
  if (client === undefined) return `writable after ${formatDrillDuration(phases.writableMs)}`;
  // The downtime includes the time in which acknowledged writes were lost. After a loss, give only the time without any
  // acknowledgement, unless a failure of paws-top itself (`ownTrouble`) left part of the run untested.
  if (!writes.lost || availability === undefined || availability.ownTrouble)
    return describeDowntime({ ...result, client });
  return `${formatDrillDuration(availability.unavailableMs)} without service`;
}

/** Exceeding the target counts only if the system failed, because a deliberate outage may last longer. */
const hasMissedTarget = ({ failures, targetMs }: SystemDrillResult, ms: number | null): boolean =>
  failures.length > 0 && ms !== null && ms > targetMs;

/** One measured time. `predicted` and `target` are empty in the rows to which they do not apply. */
export type TimeRow = {
  readonly name: string;
  readonly measured: string;
  readonly predicted: string;
  readonly target: string;
  readonly isBad: boolean;
};

/** The prediction belongs to the row "writable", or to "downtime" if no downtime is predicted. */
export function buildTimeRows(result: SystemDrillResult): { phases: TimeRow[]; splitBrain: TimeRow[] } {
  const { phases, outageMs, twoPrimariesMs, predicted, targetMs, writes, availability } = result;

  const row = (name: string, ms: number | null, rest: Partial<TimeRow> = {}): TimeRow => {
    return { name, measured: formatDrillDuration(ms), predicted: '', target: '', isBad: false, ...rest };
  };

  const prediction = { predicted: formatPredictedRange(predicted) };
  const target = { target: formatTimeLimit(targetMs), isBad: hasMissedTarget(result, phases.writableMs) };
  const { maxOutageMs } = result;
  const limit =
    maxOutageMs === undefined ? {} : { target: formatTimeLimit(maxOutageMs), isBad: (outageMs ?? 0) > maxOutageMs };
  return {
    phases: [
      row('detected', phases.detectedMs),
      row('elected', phases.electedMs),
      row('writable', phases.writableMs, predicted.maxMs === 0 ? target : { ...target, ...prediction }),
      row('redundant', phases.redundantMs),
      row('downtime (RTO)', outageMs, predicted.maxMs === 0 ? { ...limit, ...prediction } : limit),
      ...(writes.lost && availability ? [row('without service', availability.unavailableMs)] : []),
    ],
    splitBrain: twoPrimariesMs > 0 ? [row('split brain', twoPrimariesMs, { isBad: true })] : [],
  };
}

/** An application's measurements, in the order of the columns. */
export const formatAppFigures = (app: AppDrillResult) => ({
  requests: formatCount(app.requests),
  failed: formatCount(app.failed),
  slowest: formatDrillDuration(app.slowestMs),
  downtime: formatOpenDowntime(app) ?? formatDrillDuration(app.unproven === undefined ? app.outageMs : null),
  appDelay: formatDrillDuration(app.ownMs),
});
