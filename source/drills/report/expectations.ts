import { count } from '../../base/format.ts';
import type {
  AppLimits,
  AppResult,
  DrillReport,
  Expectation,
  Limits,
  LimitsBySystem,
  SystemResult,
} from '../../systems/kit/drills/types.ts';
import { formatDrillDuration, formatTimeLimit } from '../format-durations.ts';
import { measuredSystems } from '../measured.ts';

/** Raises the recovery target if a drill file allows more time, so the fault is held that long before the drill can fail. */
export function withLongerTarget(expectation: Expectation, limits: Limits | undefined): Expectation {
  // This target counts from the healing, while limits count from the fault.
  if (expectation.outage === 'until-healed') return expectation;
  return { ...expectation, targetMs: Math.max(expectation.targetMs, limits?.writableMs ?? limits?.outageMs ?? 0) };
}

/** Checks a report against a drill file's `expect`. An exceeded limit fails the drill, and is listed under its system or app. */
export function withLimits(report: DrillReport, limits: LimitsBySystem = {}): DrillReport {
  const broken = report.verdict === 'not-run' ? [] : brokenLimits(limits, report);
  if (broken.length === 0) return report;
  const apps = report.apps?.map((app) => {
    const violations = appViolations(app, limits.app, report);
    return violations.length === 0 ? app : { ...app, brokenLimits: violations };
  });
  return {
    ...report,
    systems: report.systems.map((result) => ({
      ...result,
      failures: [...result.failures, ...systemViolations(result, limits[result.system], report)],
    })),
    ...(apps === undefined ? {} : { apps }),
    verdict: 'failed',
    why: [...broken.map((text) => `${text}.`), report.why].join(' '),
  };
}

/** Returns a message for each limit that the drill exceeded. */
export const brokenLimits = (limits: LimitsBySystem, report: DrillReport): readonly string[] => [
  ...report.systems.flatMap((result) => systemViolations(result, limits[result.system], report)),
  ...(report.apps ?? []).flatMap((app) => appViolations(app, limits.app, report)),
  ...(requiresMeasurements(report) ? unmeasured(report, limits) : []),
];

/** A missing measurement violates its limit, unless the drill is already inconclusive, for example because it was stopped. */
const requiresMeasurements = ({ verdict }: DrillReport): boolean => verdict !== 'inconclusive';

const unmeasured = ({ systems, apps = [] }: DrillReport, limits: LimitsBySystem): readonly string[] => [
  ...measuredSystems()
    .filter((name) => limits[name] !== undefined && !systems.some(({ system }) => system === name))
    .map((name) => `${name} was not measured`),
  ...(limits.app !== undefined && apps.length === 0 ? ['no application was asked: name it under app'] : []),
];

const exceeds = (value: number | null, max: number | undefined, isRequired: boolean): max is number =>
  max !== undefined && (value === null ? isRequired : value > max);

function appViolations(result: AppResult, limits: AppLimits | undefined, report: DrillReport): readonly string[] {
  const { outageMs, failedPercent } = limits ?? {};
  const isComplete = requiresMeasurements(report) && result.excused === undefined;
  const failed = result.requests === 0 ? 100 : (100 * result.failed) / result.requests;
  return [
    ...(exceeds(result.outageMs, outageMs, isComplete)
      ? [
          `${result.app}: out for ${formatMeasuredTime(result.outageMs)}, at most ${formatTimeLimit(outageMs)} were asked for`,
        ]
      : []),
    // A drill that was cut short overstates the failure rate.
    ...(isComplete && exceeds(failed, failedPercent, true)
      ? [`${result.app}: ${failed.toFixed(1)} % of its requests failed, at most ${failedPercent} % were asked for`]
      : []),
  ];
}

function systemViolations(result: SystemResult, limits: Limits | undefined, report: DrillReport): readonly string[] {
  if (limits === undefined) return [];
  const isComplete = requiresMeasurements(report);
  const { system, outageMs, phases, writes } = result;
  return [
    ...(exceeds(outageMs, limits.outageMs, isComplete)
      ? [
          `${system}: writes were out for ${formatMeasuredTime(outageMs)}, at most ${formatTimeLimit(limits.outageMs)} were asked for`,
        ]
      : []),
    ...(exceeds(phases.writableMs, limits.writableMs, isComplete)
      ? [
          `${system}: writable after ${formatMeasuredTime(phases.writableMs)}, at most ${formatTimeLimit(limits.writableMs)} were asked for`,
        ]
      : []),
    ...(exceeds(writes.lost, limits.lost, isComplete)
      ? [`${system}: ${describeDataLoss(writes.lost)}, at most ${count(limits.lost)} were asked for`]
      : []),
  ];
}

const formatMeasuredTime = (ms: number | null): string => (ms === null ? 'an unknown time' : formatDrillDuration(ms));
const describeDataLoss = (lost: number | null): string =>
  lost === null ? 'nobody knows how many acknowledged writes were lost' : `${count(lost)} acknowledged writes lost`;
