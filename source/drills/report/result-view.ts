/** The texts of a drill's result that its document and the printers share. */

import { formatDrillDuration } from '../../model/drills/format.ts';
import type { DrillReport, DrillVerdict, SystemDrillResult } from '../../model/drills/report.ts';
import { describeDowntime } from './client-view.ts';
import { cellsOf, columnsOf, type Table, type Timeline } from './document.ts';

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

export const tabulateTimeline = ({ events }: Timeline): Table => ({
  kind: 'table',
  columns: [...columnsOf('figure', 'since the fault'), ...columnsOf('text', 'source'), ...columnsOf('note', 'event')],
  rows: events.map(({ atMs, source, text }) => ({ cells: cellsOf(`${formatFaultOffset(atMs)} s`, source, text) })),
});
