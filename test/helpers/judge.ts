import type { DrillEvidence, LedgerMeasurement } from '../../source/drills/judge/evidence.ts';
import { judgeDrill } from '../../source/drills/judge/judge.ts';
import type { DrillReport, SystemDrillResult } from '../../source/model/drills/report.ts';
import type { DrillExpectation } from '../../source/systems/contract/drills/types.ts';

/** An injected fault that was healed, before anything is measured. */
export const injectedEvidence = (healingMs: number | null = null, wasHealedExternally = false): DrillEvidence => ({
  fault: { kind: 'injected', healingMs, wasHealedExternally },
  planned: [],
  stopped: false,
  healed: true,
  measurements: [],
  apps: [],
  limits: {},
});

function toMeasurement(result: SystemDrillResult, expects?: DrillExpectation): LedgerMeasurement {
  return {
    kind: 'ledger',
    ...result,
    expects: expects ?? { targetMs: result.targetMs, change: 'either', loss: 'none', outage: 'expected' },
    survivedMs: [-1_000],
    stopsByMs: 0,
    isIntermittent: false,
    isLedgerFull: false,
  };
}

/** Has the real judge decide on a report's measurements, with more evidence. */
export function rejudge(
  report: DrillReport,
  more: Partial<DrillEvidence> = {},
  expects: Readonly<Record<string, DrillExpectation>> = {},
): DrillReport {
  const { measurements, apps, ...verdict } = judgeDrill({
    ...injectedEvidence(report.healedMs),
    measurements: report.systems.map((result) => toMeasurement(result, expects[result.system])),
    apps: report.apps ?? [],
    ...more,
  });
  const systems = report.systems.map((result, index) => ({ ...result, ...measurements[index] }));
  return { ...report, ...verdict, systems, ...(apps.length > 0 && { apps }) };
}
