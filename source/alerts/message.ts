import type { StackComponent } from '../base/events.ts';
import { initiatorOf } from '../base/events.ts';
import { formatIsoTime, formatList } from '../base/format.ts';
import type { Level } from '../base/levels.ts';
import { writerRoleOf } from '../stack/components.ts';
import { formatTimeSpan } from '../stack/incident-text.ts';
import { sanitizeText } from '../text/text.ts';
import type { Alert, AlertNotification } from './alert.ts';

/** The public schema of the webhook body and of the notify command's stdin. See source/manual/scripting.md. */
export type AlertMessage = {
  readonly schema: 1;
  readonly id: string;
  readonly incident: string;
  readonly event: AlertNotification['event'];
  readonly at: string;
  readonly stack: string;
  readonly level: Level;
  readonly title: string;
  readonly text: string;
  readonly cause: string | null;
  /** The code of the event that `cause` describes; null if unknown. */
  readonly causeCode: string | null;
  readonly by: string | null;
  readonly reasons: readonly string[];
  /** The codes of `reasons`, in the same order. Empty for an alert that an older version opened. */
  readonly reasonCodes: readonly string[];
  readonly systems: readonly StackComponent[];
  readonly members: readonly string[];
  readonly from: string;
  readonly to: string | null;
  readonly durationMs: number;
  readonly outages: readonly {
    readonly system: StackComponent;
    readonly ms: number;
    readonly ongoing: boolean;
    readonly lostMs: number | null;
  }[];
  readonly times: number;
  readonly unwatchedMs: number;
};
type Facts = Omit<AlertMessage, 'title' | 'text'>;
type OutageFacts = AlertMessage['outages'][number];

const iso = (at: number): string => new Date(at).toISOString();
const sanitize = (text: string): string => sanitizeText(text, 300).toWellFormed();

export function toAlertMessage({ event, alert }: AlertNotification, stack: string): AlertMessage {
  const { cause, seenAt, from } = alert;
  const to = event === 'closed' ? alert.levelSince : null;
  const facts: Facts = {
    schema: 1,
    id: `${alert.id}-${event}-${seenAt}`,
    incident: alert.id,
    event,
    at: iso(seenAt),
    stack: sanitize(stack),
    level: to === null ? alert.peak : 'ok',
    cause: cause === null ? null : sanitize(cause.text),
    causeCode: cause?.code ?? null,
    by: cause?.by == null ? null : sanitize(cause.by),
    reasons: alert.reasons.map(sanitize),
    reasonCodes: alert.reasonCodes,
    systems: alert.parts,
    members: alert.members.map(sanitize),
    from: iso(from),
    to: to === null ? null : iso(to),
    durationMs: Math.max(0, Math.round((to ?? seenAt) - from)),
    outages: listOutages(alert, to),
    times: alert.times,
    unwatchedMs: Math.round(alert.unwatchedMs),
  };
  const title = formatTitle(facts);
  return { ...facts, title, text: formatBody(facts, title) };
}

function listOutages(alert: Alert, closedAt: number | null): readonly OutageFacts[] {
  const outages: OutageFacts[] = [];
  for (const system of alert.parts) {
    const outage = alert.outages[system];
    if (outage === undefined) continue;

    // `since` is null once writes succeed again. `lostMs` is the time span of the lost writes, or null if unknown.
    const { since, longestMs, lostMs } = outage;
    const ms = Math.round(since === null ? longestMs : (closedAt ?? alert.seenAt) - since);
    outages.push({ system, ms, ongoing: since !== null && closedAt === null, lostMs });
  }
  return outages;
}

function formatTitle({ stack, systems, level, event, cause, by, reasons, durationMs }: Facts): string {
  // `by` names the initiator, such as `drill NAME`. An action is left out, because `cause` already has its title.
  const causeText = cause === null || by === null || initiatorOf(by) === 'action' ? cause : `${cause} by ${by}`;
  const [reason] = reasons;
  if (event !== 'closed') {
    const why = event === 'updated' ? reason : (causeText ?? reason);
    return why === undefined ? `${stack}: ${level}` : `${stack}: ${level} – ${why}`;
  }

  const recovered = `${stack}: ${formatList(systems)} recovered after ${formatTimeSpan(durationMs)}`;
  if (causeText !== null) return `${recovered} – ${causeText}`;
  return reason === undefined ? recovered : `${recovered} (was: ${removeExplanation(reason)})`;
}

/**
 * Removes the explanation after a reason's colon, which is outdated after recovery. The headline is the first part that
 * contains a space, so a leading `name:` prefix is kept.
 */
function removeExplanation(reason: string): string {
  const parts = reason.split(': ');
  const headline = parts.findIndex((part) => part.includes(' '));
  return headline < 0 ? reason : parts.slice(0, headline + 1).join(': ');
}

/** Builds the message body. It omits any reason that is already in the title, because receivers show both. */
function formatBody({ event, reasons, outages, members, from, times, unwatchedMs }: Facts, title: string): string {
  const lines = event === 'closed' ? [] : reasons.filter((reason) => !title.endsWith(` – ${reason}`));
  lines.push(...outages.map(describeOutage));

  const startTime = formatIsoTime(from);
  const affected = members.length === 0 ? '' : `; affects ${formatList(members)}`;
  lines.push(`Started at ${startTime} UTC${affected}.`);

  if (times > 1) lines.push(`The problem occurred ${times} times.`);
  if (unwatchedMs > 0) lines.push(`Durations may include ${formatTimeSpan(unwatchedMs)} without monitoring.`);
  return lines.join('\n');
}

function describeOutage({ system, ms, ongoing, lostMs }: OutageFacts): string {
  const outage = `${system}: ${formatTimeSpan(ms)} without a ${writerRoleOf(system)}`;
  if (ongoing) return `${outage} so far`;
  if (lostMs === null) return outage;
  if (lostMs === 0) return `${outage}, no data loss`;
  return `${outage}, data loss: ${formatTimeSpan(lostMs ?? 0)} of writes`;
}
