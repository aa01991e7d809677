import { formatCount, plural } from '../../base/format.ts';
import type {
  AppDrillResult,
  AppLimits,
  DrillExpectation,
  DrillLimits,
  DrillReason,
  DrillReport,
  LimitsBySystem,
  SystemDrillResult,
} from '../../systems/kit/drills/types.ts';
import { formatDrillDuration, formatTimeLimit } from '../format-durations.ts';
import { joinSentences, reasonCodes, reasonIf, reasonTexts } from '../judge.ts';
import { measuredSystems } from '../measured-systems.ts';

/** Raises the recovery target to the drill file's limit if that is higher, so that the drill waits that long for writes. */
export function extendRecoveryTarget(expectation: DrillExpectation, limits: DrillLimits | undefined): DrillExpectation {
  // An `until-healed` target counts from the healing, while limits count from the fault.
  if (expectation.outage === 'until-healed') return expectation;
  return { ...expectation, targetMs: Math.max(expectation.targetMs, limits?.writableMs ?? limits?.outageMs ?? 0) };
}

/** Checks a report against a drill file's `expect`. An exceeded limit fails the drill, and is listed under its system or app. */
export function enforceDrillLimits(report: DrillReport, limits: LimitsBySystem = {}): DrillReport {
  const exceeded = report.verdict === 'not-run' ? [] : findExceededLimits(limits, report);
  if (exceeded.length === 0) return report;
  const apps = report.apps?.map((app) => {
    const own = appViolations(app, limits.app, report);
    return own.length === 0 ? app : { ...app, brokenLimits: reasonTexts(own), brokenLimitCodes: reasonCodes(own) };
  });
  const systems = report.systems.map((result) => {
    const own = systemViolations(result, limits[result.system], report);
    const failureCodes = [...(result.failureCodes ?? []), ...reasonCodes(own)];
    return { ...result, failures: [...result.failures, ...reasonTexts(own)], failureCodes };
  });
  const why = `${joinSentences(reasonTexts(exceeded))} ${report.why}`;
  const codes = [...reasonCodes(exceeded), ...(report.codes ?? [])];
  return { ...report, systems, ...(apps === undefined ? {} : { apps }), verdict: 'failed', why, codes };
}

export const findExceededLimits = (limits: LimitsBySystem, report: DrillReport): readonly DrillReason[] => [
  ...report.systems.flatMap((result) => systemViolations(result, limits[result.system], report)),
  ...(report.apps ?? []).flatMap((app) => appViolations(app, limits.app, report)),
  ...(requiresMeasurements(report) ? unmeasured(report, limits) : []),
];

/** A missing measurement violates its limit, unless the drill is already inconclusive, for example because it was stopped. */
const requiresMeasurements = ({ verdict }: DrillReport): boolean => verdict !== 'inconclusive';

const noAppText = '"expect" has limits for "app", but no application was checked; add "app:" to the drill file';
const unmeasured = ({ systems, apps = [] }: DrillReport, limits: LimitsBySystem): readonly DrillReason[] => [
  ...measuredSystems()
    .filter((name) => limits[name] !== undefined && !systems.some(({ system }) => system === name))
    .map((name) => ({ code: 'drill.limit-not-measured', text: `${name} was not measured, so its limits are not met` })),
  ...reasonIf(limits.app !== undefined && apps.length === 0, 'drill.limit-not-measured', noAppText),
];

const formatPercent = (percent: number) => `${percent.toFixed(1)} %`;
const metrics = {
  'drill.limit-downtime': ['downtime (RTO)', formatDrillDuration, formatTimeLimit],
  'drill.limit-writable': ['the time until writes resumed', formatDrillDuration, formatTimeLimit],
  'drill.limit-data-loss': ['data loss (RPO)', (lost: number) => plural(lost, 'acknowledged write'), formatCount],
  'drill.limit-failed-requests': ['the failure rate', formatPercent, (max: number) => `${max} %`],
} as const;

/** Returns a function that compares one metric of a system or an application with its limit. */
const limitChecker =
  (subject: string, isRequired: boolean) => (code: keyof typeof metrics, value: number | null, max?: number) => {
    if (max === undefined || (value === null ? !isRequired : value <= max)) return [];
    const [label, formatValue, formatMax] = metrics[code];
    const measured = value === null ? 'is unknown' : `was ${formatValue(value)}`;
    return [{ code, text: `${subject}: ${label} ${measured}, but the limit is ${formatMax(max)}` }];
  };

function appViolations(result: AppDrillResult, limits: AppLimits | undefined, report: DrillReport): DrillReason[] {
  const isComplete = requiresMeasurements(report) && result.excused === undefined;
  const check = limitChecker(result.app, isComplete);
  const failedPercent = result.requests === 0 ? 100 : (100 * result.failed) / result.requests;
  return [
    ...check('drill.limit-downtime', result.outageMs, limits?.outageMs),
    // A drill that was cut short overstates the failure rate.
    ...(isComplete ? check('drill.limit-failed-requests', failedPercent, limits?.failedPercent) : []),
  ];
}

function systemViolations(result: SystemDrillResult, limits: DrillLimits | undefined, report: DrillReport) {
  const check = limitChecker(result.system, requiresMeasurements(report));
  return [
    ...check('drill.limit-downtime', result.outageMs, limits?.outageMs),
    ...check('drill.limit-writable', result.phases.writableMs, limits?.writableMs),
    ...check('drill.limit-data-loss', result.writes.lost, limits?.lost),
  ];
}
