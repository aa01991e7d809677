/** Describes downtime, lost writes and paws-top's own problems, in the reports of drills and of `measure`. */

import { describeLostWrites, formatDrillDuration } from '../../model/drills/format.ts';
import type { DrillReport, SystemDrillResult } from '../../model/drills/report.ts';

type Figures = Pick<SystemDrillResult, 'availability' | 'outageMs'>;

/** Formats a duration, as a range if its lower bound differs. */
export function formatBounds(minMs: number | undefined, maxMs: number): string {
  const max = formatDrillDuration(maxMs);
  const min = formatDrillDuration(Math.min(minMs ?? maxMs, maxMs));
  return min === max ? max : `${min} to ${max}`;
}

/** Says how a problem of paws-top itself, such as a stall, limited the measurement. Empty if there was none. */
export function describeOwnTrouble({ availability }: Figures): string {
  if (availability?.ownTrouble === undefined) return '';

  const { text, untestedMs } = availability.ownTrouble;
  if (untestedMs > 0) return `paws-top could not test writes for ${formatDrillDuration(untestedMs)}, because ${text}`;
  if (availability.ending === 'unknown') return `paws-top cannot tell whether writes resumed, because ${text}`;
  return `paws-top could not time an outage exactly, because ${text}`;
}

/** Returns `no data loss`, `data loss unknown`, or `40 writes lost over 2.0 s`. */
export function describeLoss({ writes, availability }: SystemDrillResult): string {
  const spanMs = availability?.lostSpanMs;
  return `${describeLostWrites(writes.lost)}${spanMs ? ` over ${formatDrillDuration(spanMs)}` : ''}`;
}

/** Splits the downtime into time without service and time whose writes were lost. Empty if no write was lost. */
export function describeDowntimeParts(result: SystemDrillResult): string {
  const { availability, writes } = result;
  if (availability === undefined || !writes.lost) return '';
  return `${formatDrillDuration(availability.unavailableMs)} without service; ${describeLoss(result)}`;
}

/** Returns what a reader must know beside the verdict of these runs: that they lost writes, or measured no failover. */
export function listVerdictCaveats(runs: readonly DrillReport[]): readonly string[] {
  const clients = runs
    .flatMap(({ systems }) => systems)
    .map(({ client }) => client)
    .filter((client) => client !== undefined);
  const hasNoFailover = clients.length > 0 && clients.every(({ server }) => server !== 'changed');
  const passed = runs.filter(({ verdict }) => verdict === 'passed');
  return [...listLosses(passed), ...(hasNoFailover ? ['no failover seen'] : [])];
}

function listLosses(runs: readonly DrillReport[]): readonly string[] {
  const systems = runs.flatMap((run) => run.systems);
  const counts = [...systems.map(({ writes }) => writes), ...runs.flatMap(({ services = [] }) => services)];
  const total = counts.reduce((sum, { lost }) => sum + (lost ?? 0), 0);
  // Only a stored report can have passed with an unknown loss.
  if (total === 0) return counts.some(({ lost }) => lost === null) ? [describeLostWrites(null)] : [];

  const text = describeLostWrites(total);
  return [systems.some(({ maxLost }) => maxLost === null) ? `${text}, and no limit was set` : text];
}
