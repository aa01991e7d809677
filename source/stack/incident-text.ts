import { initiatorOf } from '../base/events.ts';
import { formatTimeOfDay } from '../base/format.ts';
import type { Incident } from '../model/incident.ts';
import { writerRoleOf } from './components.ts';

/**
 * Formats an incident as one line: `patroni1 killed by drill patroni-leader-kill → 20.6 s without a writable primary →
 * redundant after 31.2 s`. For an ongoing incident, the line states what has not recovered yet.
 */
export function formatIncident(incident: Incident): string {
  const { system, outageMs, outageSince, from, to, open, lostMs } = incident;
  // The role is null for a component that never accepts writes, and so has no outage to report.
  const role = writerRoleOf(system);
  const recovered = role === null ? 'ok' : 'redundant';
  const steps = [formatCause(incident)];

  // `outageSince` is the start of an ongoing outage. `outageMs` is the length of the longest one that has ended.
  if (role !== null && outageSince !== null) steps.push(`no ${role} since ${formatTimeOfDay(outageSince)}`);
  else if (role !== null && outageMs !== 0) steps.push(`${formatMeasured(incident, outageMs ?? 0)} without a ${role}`);

  if (lostMs !== undefined) steps.push(lostMs === 0 ? 'no data loss' : `${formatTimeSpan(lostMs)} of writes lost`);

  const unrecovered = open.length > 1 ? open.join(' and ') : system;
  if (to !== null) steps.push(`${describeEnd(incident, recovered)} after ${formatMeasured(incident, to - from)}`);
  else if (outageSince === null) steps.push(`${unrecovered} not ${recovered} yet`);
  return steps.join(' → ');
}

/** Formats an incident for narrow spaces: `patroni1 killed · 20.6 s downtime · ok after 31.2 s`. */
export function formatIncidentBrief(incident: Incident): string {
  const { cause, symptom, system, outageMs, outageSince, from, to, lostMs = 0 } = incident;
  const steps = [cause?.text ?? symptom ?? `${system} not ok`];
  // `outageMs` is null for a system that never accepts writes.
  if (outageMs !== null && outageSince !== null) steps.push(`down since ${formatTimeOfDay(outageSince)}`);
  else if (outageMs) steps.push(`${incident.hasGap ? 'unknown' : formatTimeSpan(outageMs)} downtime`);
  if (lostMs !== 0) steps.push(`${formatTimeSpan(lostMs)} of writes lost`);
  return [
    ...steps,
    to === null ? 'not ok yet' : `${describeEnd(incident, 'ok')} after ${formatMeasured(incident, to - from)}`,
  ].join(' · ');
}

const formatMeasured = ({ hasGap }: Incident, ms: number): string => (hasGap ? 'an unknown time' : formatTimeSpan(ms));

const describeEnd = ({ hasEndedWithProject }: Incident, recovered: string): string =>
  hasEndedWithProject ? 'project stopped' : recovered;

/** `cause.by` is `drill NAME` or `action TEXT`, for example. The line leaves an action out. */
function formatCause({ cause, symptom, system }: Incident): string {
  if (cause === null) return symptom ?? `${system} not ok`;
  return cause.by === null || initiatorOf(cause.by) === 'action' ? cause.text : `${cause.text} by ${cause.by}`;
}

/** Formats a duration: `850 ms`, `20.6 s`, `31 s`, `4 min 5 s`, `2 h 10 min`. */
export function formatTimeSpan(ms: number): string {
  if (ms < 1_000) return `${Math.round(ms)} ms`;
  const seconds = Math.round(ms / 100) / 10;
  if (seconds < 60) return `${seconds} s`;
  const wholeSeconds = Math.round(ms / 1_000);
  const minutes = Math.floor(wholeSeconds / 60);
  return minutes < 60 ? `${minutes} min ${wholeSeconds % 60} s` : `${Math.floor(minutes / 60)} h ${minutes % 60} min`;
}
