import type { StackComponent } from '../base/events.ts';
import type { Incident } from './incidents.ts';
import { isWriteTarget, writerRoleOf } from './parts.ts';

/**
 * Formats an incident as one line, without its start time: `patroni1 killed by drill patroni-leader-kill → 20.6 s
 * without a writable primary → redundant after 31.2 s`. For an ongoing incident, the line states what has not recovered
 * yet.
 */
export function formatIncident(incident: Incident): string {
  const { system, outageMs, outageSince, to, open, lostMs } = incident;
  const writerRole = writerRoleOf(system);
  const outage =
    writerRole === null || (outageMs === 0 && outageSince === null)
      ? []
      : outageSince !== null
        ? [`no ${writerRole} since ${timeOf(outageSince)}`]
        : [`${formatTimeSpan(outageMs ?? 0)} without a ${writerRole}`];
  const end =
    to === null
      ? outageSince !== null
        ? []
        : [`${open.length > 1 ? open.join(' and ') : system} not ${recoveredLabel(system)} yet`]
      : [`${recoveredLabel(system)} after ${formatTimeSpan(to - incident.from)}`];
  const lost = lostMs === undefined ? [] : [lostMs === 0 ? 'no data loss' : `${formatTimeSpan(lostMs)} of writes lost`];
  return [formatCause(incident), ...outage, ...lost, ...end].join(' → ');
}

/** Formats an incident for narrow spaces: `patroni1 killed · 20.6 s downtime · ok after 31.2 s`. */
export function formatIncidentBrief(incident: Incident): string {
  const { cause, sign, system, outageMs, outageSince, from, to, lostMs = 0 } = incident;
  const outage =
    outageMs === null || (outageMs === 0 && outageSince === null) ? [] : [formatOutage(outageMs, outageSince)];
  const end = to === null ? 'not ok yet' : `ok after ${formatTimeSpan(to - from)}`;
  const lost = lostMs === 0 ? [] : [`${formatTimeSpan(lostMs)} of writes lost`];
  return [cause?.text ?? sign ?? `${system} not ok`, ...outage, ...lost, end].join(' · ');
}
const formatOutage = (outageMs: number, since: number | null): string =>
  since === null ? `${formatTimeSpan(outageMs)} downtime` : `down since ${timeOf(since)}`;

function formatCause({ cause, sign, system }: Incident): string {
  if (cause === null) return sign ?? `${system} not ok`;
  return cause.by === null || cause.by.startsWith('action') ? cause.text : `${cause.text} by ${cause.by}`;
}

const recoveredLabel = (system: StackComponent): string => (isWriteTarget(system) ? 'redundant' : 'ok');

/** Formats a duration: `850 ms`, `20.6 s`, `31 s`, `4 min 5 s`, `2 h 10 min`. */
export function formatTimeSpan(ms: number): string {
  if (ms < 1_000) return `${Math.round(ms)} ms`;
  const seconds = Math.round(ms / 100) / 10;
  if (seconds < 60) return `${seconds} s`;
  const whole = Math.round(ms / 1_000);
  const minutes = Math.floor(whole / 60);
  return minutes < 60 ? `${minutes} min ${whole % 60} s` : `${Math.floor(minutes / 60)} h ${minutes % 60} min`;
}

/** Formats epoch ms as HH:MM:SS in local time. */
function timeOf(at: number): string {
  const date = new Date(at);
  return [date.getHours(), date.getMinutes(), date.getSeconds()].map((part) => String(part).padStart(2, '0')).join(':');
}
