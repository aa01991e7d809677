/** Decides whether an undo that failed or hung, and so prolonged the fault, could have changed the verdict. */
import { type DrillEvidence, healingMsOf, type LedgerMeasurement } from './evidence.ts';
import { findLimit } from './limits.ts';

const hasResumedBy = ({ expects, phases }: LedgerMeasurement, healingMs: number): boolean =>
  expects.outage !== 'until-healed' && phases.writableMs !== null && phases.writableMs <= healingMs;

/** Whether the system had already broken an expectation or a limit when the undo began, at `healingMs`. */
function hasFailedBy(measurement: LedgerMeasurement, healingMs: number, evidence: DrillEvidence): boolean {
  const { expects, phases, survivedMs, stopsByMs } = measurement;
  if (expects.outage === 'until-healed') return survivedMs.some((at) => at > stopsByMs && at < healingMs);

  const downMs = Math.min(phases.writableMs ?? healingMs, healingMs);
  const limits = [findLimit(measurement, 'writableMs', evidence), findLimit(measurement, 'outageMs', evidence)];
  return [expects.targetMs, ...limits].some((limitMs) => limitMs !== undefined && downMs > limitMs);
}

/** Whether the verdict would have been the same with an undo on time. */
export function isDecidedBeforeUndo(evidence: DrillEvidence): boolean {
  const healingMs = healingMsOf(evidence);
  const ledgers = evidence.measurements.filter((measurement) => measurement.kind === 'ledger');
  if (healingMs === null || ledgers.length === 0) return false;
  if (ledgers.some((ledger) => hasFailedBy(ledger, healingMs, evidence))) return true;

  // Resumed test writes prove nothing about an application, which may depend on the member that stayed down.
  const hasOtherClients = evidence.apps.length > 0 || evidence.workload !== undefined;
  return !hasOtherClients && ledgers.every((ledger) => hasResumedBy(ledger, healingMs));
}
