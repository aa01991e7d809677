/** Compares measurements with the user's limits and with a baseline. Either can only add failures. */
import { formatCount, plural } from '../../base/format.ts';
import { formatDrillDuration, formatTimeLimit } from '../../model/drills/format.ts';
import type { AppDrillResult, DrillLimits, DrillReason } from '../../model/drills/report.ts';
import { areTimesUnreliable, type DrillEvidence, formatLedgerSubject, type WriteMeasurement } from './evidence.ts';

/** `isComplete` is true if nothing about the drill is in doubt. Only then does an unknown value fail its limit. */
type LimitContext = DrillEvidence & { readonly isComplete: boolean };

const formatPercent = (percent: number): string => `${percent.toFixed(1)} %`;
const metrics = {
  'drill.limit-downtime': { label: 'downtime (RTO)', formatValue: formatDrillDuration, formatMax: formatTimeLimit },
  'drill.limit-writable': {
    label: 'the time until writes resumed',
    formatValue: formatDrillDuration,
    formatMax: formatTimeLimit,
  },
  'drill.limit-data-loss': {
    label: 'data loss (RPO)',
    formatValue: (lost: number) => plural(lost, 'acknowledged write'),
    formatMax: formatCount,
  },
  'drill.limit-failed-requests': {
    label: 'the failure rate',
    formatValue: formatPercent,
    formatMax: (max: number) => `${max} %`,
  },
} as const;

/** Returns a function that compares one metric of a system or an application with its limit. */
const createLimitCheck =
  (subject: string, isComplete: boolean) =>
  (code: keyof typeof metrics, value: number | null, max: number | undefined): readonly DrillReason[] => {
    if (max === undefined) return [];
    const isAcceptable = value === null ? !isComplete : value <= max;
    if (isAcceptable) return [];

    const { label, formatValue, formatMax } = metrics[code];
    const measured = value === null ? 'is unknown' : `was ${formatValue(value)}`;
    return [{ code, text: `${subject}: ${label} ${measured}, but the limit is ${formatMax(max)}` }];
  };

/** Returns the stricter of the user's limit and the baseline's. A Kubernetes Service falls back on its system's. */
export function findLimit(measurement: WriteMeasurement, name: keyof DrillLimits, evidence: DrillEvidence) {
  const { system } = measurement;
  const { limits, baseline = {} } = evidence;
  const sources = [limits[system], baseline[formatLedgerSubject(measurement)] ?? baseline[system]];
  const values = sources.map((source) => source?.[name]).filter((value) => value !== undefined);
  return values.length === 0 ? undefined : Math.min(...values);
}

export function findExceededLimits(measurement: WriteMeasurement, context: LimitContext): readonly DrillReason[] {
  const { outageMs, phases, writes } = measurement;
  const subject = formatLedgerSubject(measurement);
  const strictest = (name: keyof DrillLimits) => findLimit(measurement, name, context);
  const check = createLimitCheck(subject, context.isComplete);
  const loss = check('drill.limit-data-loss', writes.lost, strictest('lost'));
  if (areTimesUnreliable(context)) return loss;

  return [
    ...check('drill.limit-downtime', outageMs, strictest('outageMs')),
    ...check('drill.limit-writable', phases.writableMs, strictest('writableMs')),
    ...loss,
  ];
}

export function findExceededAppLimits(app: AppDrillResult, context: LimitContext): readonly DrillReason[] {
  const limits = context.limits.app;
  if (limits === undefined || areTimesUnreliable(context) || context.wasChangedByRelay) return [];

  // `excused` says why the application is not to blame for failing, for example because its database failed too.
  const isComplete = context.isComplete && app.excused === undefined;
  const check = createLimitCheck(app.app, isComplete);
  const downtime = check('drill.limit-downtime', app.outageMs, limits.outageMs);
  // A drill that was cut short overstates the failure rate.
  if (!isComplete) return downtime;

  const failedPercent = app.requests === 0 ? 100 : (100 * app.failed) / app.requests;
  return [...downtime, ...check('drill.limit-failed-requests', failedPercent, limits.failedPercent)];
}

const noAppText = '"expect" has limits for "app", but no application was checked; add "app:" to the drill file';

/** Returns a failure for each system or application that has limits but was not measured. */
export function findUnappliedLimits(context: LimitContext): readonly DrillReason[] {
  const { limits, baseline = {}, measurements, apps, isComplete } = context;
  if (!isComplete) return [];

  // A client's limits are given by its system's name, not by its address.
  const subjects = measurements.map((measurement) =>
    measurement.kind === 'client' ? measurement.system : formatLedgerSubject(measurement),
  );
  const measured = new Set(subjects);
  if (apps.length > 0) measured.add('app');
  const limited = new Set([...Object.keys(limits), ...Object.keys(baseline)]);

  return [...limited]
    .filter((subject) => !measured.has(subject) && (limits[subject] ?? baseline[subject]) !== undefined)
    .map((subject) => ({
      code: 'drill.limit-not-measured',
      text: subject === 'app' ? noAppText : `${subject} was not measured, so its limits are not met`,
    }));
}
