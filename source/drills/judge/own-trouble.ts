/** The rules for times that paws-top's own trouble has blurred. Only what is certain can fail a drill, or pass it. */
import type { DrillReason } from '../../model/drills/report.ts';
import { describeOwnTrouble } from '../report/availability-view.ts';
import { type DrillEvidence, formatLedgerSubject, type WriteMeasurement } from './evidence.ts';
import { findUnmetExpectations } from './expectations.ts';
import { findExceededLimits } from './limits.ts';
import { reasonIf } from './reasons.ts';

/** Returns the measurement with the shortest times that its attempts allow. */
export function withLowerBounds(measurement: WriteMeasurement): WriteMeasurement {
  const { availability, phases } = measurement;
  if (availability?.ownTrouble === undefined) return measurement;

  const { minOutageMs, untestedMs } = availability.ownTrouble;
  const blursMs = availability.outages.map(({ durationMs, minMs = durationMs }) => durationMs - minMs);
  const hiddenMs = Math.max(untestedMs, ...blursMs);
  const writableMs = phases.writableMs === null ? null : Math.max(0, phases.writableMs - hiddenMs);
  return { ...measurement, outageMs: minOutageMs, phases: { ...phases, writableMs } };
}

/** A wider bound is a doubt only if a limit or a target lies within it. */
export function findOwnTroubleDoubts(measurement: WriteMeasurement, evidence: DrillEvidence): readonly DrillReason[] {
  const { availability } = measurement;
  if (availability?.ownTrouble === undefined) return [];

  const context = { ...evidence, isComplete: false };
  const countFailures = (bound: WriteMeasurement): number =>
    findUnmetExpectations(bound, evidence).length + findExceededLimits(bound, context).length;
  const isUndecided = countFailures(measurement) > countFailures(withLowerBounds(measurement));
  const wasUntested = availability.ownTrouble.untestedMs > 0 || availability.ending === 'unknown';
  const text = `${formatLedgerSubject(measurement)}: ${describeOwnTrouble(measurement)}`;
  return reasonIf(isUndecided || wasUntested, 'drill.own-trouble', text);
}
