/** The rules for times that are only known as a range, because of a problem of paws-top itself, such as a stall. */
import { describeOwnTrouble } from '../report/availability-view.ts';
import { type DrillEvidence, formatLedgerSubject, type WriteMeasurement } from './evidence.ts';
import { findUnmetExpectations } from './expectations.ts';
import { type Doubt, doubtIf } from './judgement.ts';
import { findExceededLimits } from './limits.ts';

/** Returns the measurement with the shortest times that its attempts allow. */
export function withLowerBounds(measurement: WriteMeasurement): WriteMeasurement {
  const { availability, phases } = measurement;
  if (availability?.ownTrouble === undefined) return measurement;

  const { minOutageMs, untestedMs } = availability.ownTrouble;
  const uncertaintiesMs = availability.outages.map(({ durationMs, minMs = durationMs }) => durationMs - minMs);
  const hiddenMs = Math.max(untestedMs, ...uncertaintiesMs);
  const writableMs = phases.writableMs === null ? null : Math.max(0, phases.writableMs - hiddenMs);
  return { ...measurement, outageMs: minOutageMs, phases: { ...phases, writableMs } };
}

/** Reports a doubt if writes went untested, or if the two ends of the range lead to different results. */
export function findOwnTroubleDoubts(measurement: WriteMeasurement, evidence: DrillEvidence): readonly Doubt[] {
  const { availability } = measurement;
  if (availability?.ownTrouble === undefined) return [];

  const context = { ...evidence, isComplete: false };
  const countFailures = (bound: WriteMeasurement): number =>
    findUnmetExpectations(bound, evidence).length + findExceededLimits(bound, context).length;
  const isUndecided = countFailures(measurement) > countFailures(withLowerBounds(measurement));
  const wasUntested = availability.ownTrouble.untestedMs > 0 || availability.ending === 'unknown';
  const text = `${formatLedgerSubject(measurement)}: ${describeOwnTrouble(measurement)}`;
  return doubtIf(isUndecided || wasUntested, 'drill.own-trouble', text, 'solve that, and run it again');
}
