/** Words an application's result in a drill, and tells whether that result fails the drill. */
import { missingValue } from '../base/format.ts';
import type { WorkloadResult } from '../model/drills/app.ts';
import { formatDrillDuration } from '../model/drills/format.ts';
import type { AppDrillResult, DrillReport } from '../model/drills/report.ts';

/** Whether the application was failing when the drill ended: it never came back (`backMs` is null), or it failed again. */
export const isAppFailing = ({ backMs, failingSinceMs }: AppDrillResult): boolean =>
  backMs === null || failingSinceMs !== undefined;

export const isAppAtFault = (app: AppDrillResult): boolean => isAppFailing(app) && app.excused === undefined;

/** Returns the reasons why an application fails the drill, as sentences. Empty if it does not fail the drill. */
export const appFailures = (app: AppDrillResult): readonly string[] => [
  ...(isAppAtFault(app) ? [describeAppResult(app)] : []),
  ...(app.brokenLimits ?? []).map((text) => `${text}.`),
];

/** An application whose recovery follows that of its databases by less than this has recovered together with them. */
const minOwnDelayMs = 100;

const excuses = {
  database: 'Its database was failing too, so this does not count against the application.',
  stopped: 'The drill was stopped, so this does not count against the application.',
  attached: 'A relay was attached, so this does not count against the application.',
} as const;

/** Returns a sentence such as `http://… was down for 34.2 s, and recovered 12.3 s later than its databases.` */
export function describeAppResult(result: AppDrillResult): string {
  const { app, outageMs, backMs, why, failingSinceMs, excused } = result;
  if (result.neededUndo) return `${app} did not recover until the fault was undone (${why}).`;
  if (isAppFailing(result)) {
    const when = `${formatDrillDuration(failingSinceMs ?? null)} after the fault`;
    const down = excused === undefined ? 'did not recover' : `began failing ${when}`;
    const state = backMs === null ? down : `recovered, but failed again ${when}`;
    const reason = why === null ? '' : ` (${why})`;
    const excuse = excused === undefined ? '' : ` ${excuses[excused]}`;
    return `${app} ${state}${reason}.${excuse}`;
  }
  if (result.connectsPerRequest)
    return `${app} opens a connection for each request, so it keeps none that could go stale.`;
  if (result.unnoticedOutageMs !== undefined)
    return `${app} kept answering while a database was down for ${formatDrillDuration(result.unnoticedOutageMs)}.`;
  if (backMs === 0) return `${app} stayed available (longest gap ${formatDrillDuration(outageMs)}).`;

  const delay = describeOwnDelay(result);
  return `${app} was down for ${formatDrillDuration(outageMs)}${delay === null ? '' : `, and ${delay}`}.`;
}

/** Returns a phrase such as `recovered together with its databases`; null if it had no outage, or theirs is unknown. */
export function describeOwnDelay({ ownMs }: AppDrillResult): string | null {
  if (ownMs === null) return null;
  return `recovered ${ownMs < minOwnDelayMs ? 'together with' : `${formatDrillDuration(ownMs)} later than`} its databases`;
}

/** Returns the least downtime of an application that did not recover; null for any other. */
export function formatOpenDowntime({ outageMs, failingForMs }: AppDrillResult): string | null {
  return outageMs === null && failingForMs !== undefined ? `over ${formatDrillDuration(failingForMs)}` : null;
}

/** Formats an application's recovery time for a table cell. */
export function formatAppRecovery({ backMs, excused }: AppDrillResult): string {
  if (backMs !== null) return formatDrillDuration(backMs);
  return excused === undefined ? 'never' : missingValue;
}

export const formatRemedies = ({ cures = [] }: DrillReport): readonly string[] =>
  cures.map(({ text, source }) => `${text} See ${source}`);

export function describeExit({ exitCode, signal }: Pick<WorkloadResult, 'exitCode' | 'signal'>): string {
  if (exitCode !== null) return `exited with ${exitCode}`;
  return signal === null ? 'is still running' : `was ended by ${signal}`;
}
