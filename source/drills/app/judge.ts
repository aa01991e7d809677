import { missingValue } from '../../base/format.ts';
import type { AppDrillResult, DrillReport } from '../../systems/kit/drills/types.ts';
import { formatDrillDuration } from '../format-durations.ts';

/** Whether the application was failing when the drill ended. Older reports lack `failingSinceMs`. */
export const isAppFailing = ({ backMs, failingSinceMs }: AppDrillResult): boolean =>
  backMs === null || failingSinceMs !== undefined;

const isAtFault = (app: AppDrillResult): boolean => isAppFailing(app) && app.excused === undefined;

/** Returns the reasons why an application fails the drill, as sentences. Empty if it does not fail the drill. */
export const appFailures = (app: AppDrillResult): readonly string[] => [
  ...(isAtFault(app) ? [describeAppResult(app)] : []),
  ...(app.brokenLimits ?? []).map((text) => `${text}.`),
];

/** Adds the application results. One that is still failing makes the drill fail, or inconclusive if it is not to blame. */
export function addAppResultsToReport(report: DrillReport, apps: readonly AppDrillResult[]): DrillReport {
  if (apps.length === 0) return report;
  const failing = apps.filter(isAppFailing);
  if (failing.length === 0 || report.verdict === 'not-run')
    return { ...report, apps, why: [report.why, ...apps.map(describeAppResult)].join(' ') };
  const verdict = report.verdict === 'failed' || failing.some(isAtFault) ? 'failed' : 'inconclusive';
  const reasons = [...failing.filter(isAtFault).map(describeAppResult), report.why];
  const excused = failing.filter((app) => !isAtFault(app)).map(describeAppResult);
  const codes = [...failing.filter(isAtFault).map(() => 'drill.app-down'), ...(report.codes ?? [])];
  codes.push(...excused.map(() => 'drill.app-inconclusive'));
  return { ...report, apps, verdict, why: [...reasons, ...excused].join(' '), codes };
}

const excuses = {
  database: 'Its database was failing too, so this does not count against the application.',
  stopped: 'The drill was stopped, so this does not count against the application.',
} as const;

/** Returns a sentence such as `http://… recovered after 34.2 s, 12.3 s later than its databases.` */
export function describeAppResult(result: AppDrillResult): string {
  const { app, outageMs, backMs, ownMs, why, failingSinceMs, excused } = result;
  if (isAppFailing(result)) {
    const when = `${formatDrillDuration(failingSinceMs ?? null)} after the fault`;
    const down = excused === undefined ? 'did not recover' : `began failing ${when}`;
    const state = backMs === null ? down : `recovered after ${formatDrillDuration(backMs)}, but failed again ${when}`;
    return `${app} ${state}${why === null ? '' : ` (${why})`}.${excused === undefined ? '' : ` ${excuses[excused]}`}`;
  }
  if (backMs === 0) return `${app} stayed available (longest gap ${formatDrillDuration(outageMs)}).`;
  const delay = (ownMs ?? 0) < 100 ? 'together with' : `${formatDrillDuration(ownMs)} later than`;
  return `${app} recovered after ${formatDrillDuration(backMs)}${ownMs === null ? '' : `, ${delay} its databases`}.`;
}

/** Formats an application's recovery time for a table cell. */
export const formatAppRecovery = ({ backMs, excused }: AppDrillResult): string =>
  backMs !== null ? formatDrillDuration(backMs) : excused === undefined ? 'never' : missingValue;

export const formatRemedies = ({ cures = [] }: DrillReport): readonly string[] =>
  cures.map(({ text, source }) => `${text} See ${source}`);
