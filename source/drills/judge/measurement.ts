/** Judges one stream of test writes, apart from the user's limits. */
import { type DrillEvidence, formatLedgerSubject, type WriteMeasurement } from './evidence.ts';
import { describePass, findDoubts, findUnmetExpectations, isTimingValid } from './expectations.ts';
import { doubtIf, type Judgement } from './judgement.ts';
import { findOwnTroubleDoubts, withLowerBounds } from './own-trouble.ts';

export function judgeMeasurement(measurement: WriteMeasurement, evidence: DrillEvidence): Judgement {
  // The times are judged at their lower bounds, so that a problem of paws-top itself cannot fail the drill.
  const failures = findUnmetExpectations(withLowerBounds(measurement, evidence), evidence);
  const doubts = [...findOwnTroubleDoubts(measurement, evidence), ...findDoubts(measurement, evidence)];
  // Whatever makes the times invalid is a doubt of the run.
  if (failures.length + doubts.length > 0 || !isTimingValid(measurement, evidence))
    return { proved: [], failures, doubts };

  const { outageMs, phases, writes } = measurement;
  const isComplete = outageMs !== null && phases.writableMs !== null && writes.unexpected !== null;
  const problem = `${formatLedgerSubject(measurement)}: the test writes do not show the downtime`;
  return {
    proved: isComplete ? [describePass(measurement, evidence)] : [],
    failures,
    doubts: doubtIf(!isComplete, 'drill.not-measured', problem, 'run it again'),
  };
}
