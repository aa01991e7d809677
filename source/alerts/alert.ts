/**
 * Decides when to notify. On each poll, every unhealthy component joins an alert or starts one. The verdict's reasons
 * then set the alert's level, and the monitor's incidents add its cause and its write outages. Each notification
 * (opened, updated, closed) is delayed, so that one failure does not send a burst of messages.
 */
import type { StackComponent } from '../base/events.ts';
import { findWorstLevel, type Level, levelRanks } from '../base/levels.ts';
import type { Finding } from '../model/finding.ts';
import { problemsOf } from '../model/finding.ts';
import type { Incident } from '../model/incident.ts';
import type { StackView } from '../model/view.ts';
import { textWithEvidence } from '../stack/causes/explanations.ts';
import { orderByCause } from '../stack/causes/groups.ts';
import { clustersIn } from '../stack/clusters.ts';
import { isWritable, listComponentDependencies, systemSupportedBy } from '../stack/components.ts';
import { systemNames } from '../systems/by-system.ts';

/**
 * A group of incidents that an operator would regard as one: cascading failures and immediate recurrences. Unlike
 * incidents, alerts are persisted across restarts of this process. Times are epoch ms.
 */
export type Alert = {
  readonly id: string;
  /** The components (a system, the containers or the engine) that this alert is about. */
  readonly parts: readonly StackComponent[];
  readonly from: number;
  /** When the problem was first detected. `from` is when it began, which may be earlier. */
  readonly noticedAt: number;
  /** When the alert was last evaluated. */
  readonly seenAt: number;
  /** The level now, and when it began. An alert stays open for a while after its level has returned to ok. */
  readonly level: Level;
  readonly levelSince: number;
  /** The worst level since the last notification, and the reasons for it. */
  readonly peak: Level;
  readonly reasons: readonly string[];
  readonly reasonCodes: readonly string[];
  /** The level last sent to the receiver; null if nothing has been sent yet. */
  readonly told: Level | null;
  readonly cause: (NonNullable<Incident['cause']> & { readonly at: number }) | null;
  readonly members: readonly string[];
  readonly outages: Readonly<Partial<Record<StackComponent, Outage>>>;
  /** How often the problem has occurred during this alert. */
  readonly times: number;
  /** Total time spent at a level other than ok. */
  readonly unwellMs: number;
  /** Time during the alert in which nothing was monitoring; durations may be overstated by up to this much. */
  readonly unwatchedMs: number;
};

/** A write outage. `since` is null while writes succeed. `lostMs` is the time span of the lost writes; null if unknown. */
type Outage = { readonly since: number | null; readonly longestMs: number; readonly lostMs: number | null };

export type AlertNotification = { readonly event: 'opened' | 'updated' | 'closed'; readonly alert: Alert };
export type AlertInput = Pick<StackView, 'report' | 'incidents'>;

/** Delay before notifying, so that knock-on failures can appear and slow responses can arrive. */
const gatherMs = 5_000;
/** A problem that recurs within this time continues the same alert. */
const quietMs = 15_000;
/** Delay before reporting an improvement: most are soon followed by a full recovery, which is reported instead. */
const improvementDelayMs = 120_000;
/** Shorter ok periods do not count as a recovery: the verdict can be ok briefly while a member starts. */
const flickerMs = 1_000;
const maxMembers = 50;
const maxReasons = 5;

/** Updates the alerts with a new poll and returns them with the notifications that are due. Pure. */
export function updateAlerts(
  before: readonly Alert[],
  state: AlertInput,
  now: number,
): { readonly alerts: readonly Alert[]; readonly notifications: readonly AlertNotification[] } {
  const problems = problemsOf(state.report.verdict);
  const isEngineOnlyProblem = problems.length > 0 && problems.every(({ system }) => system === 'engine');
  const alerts: Alert[] = [];
  const notifications: AlertNotification[] = [];

  let tracked = dropFalseAlarms(before, state.incidents);
  for (const { system } of problems) tracked = assignComponent(tracked, system, now);

  for (const previous of tracked) {
    // While the container engine is the only problem reported, other alerts count as unobserved, not as recovered.
    if (isEngineOnlyProblem && !previous.parts.includes('engine')) {
      alerts.push(adjustAlertForMonitoringGap(previous, now));
      continue;
    }

    const reasons = problems.filter(({ system }) => previous.parts.includes(system));
    const alert = applyIncidents(applyReasons(previous, reasons, now), state);
    const event = dueNotification(alert);
    if (event === null) {
      if (!isOver(alert)) alerts.push(alert);
      continue;
    }

    // An update reports the present level. The other notifications report the peak.
    const reported = event === 'updated' ? { ...alert, peak: alert.level, ...reasonFields(reasons) } : alert;
    notifications.push({ event, alert: reported });
    if (event !== 'closed') alerts.push({ ...reported, told: reported.peak });
  }
  return { alerts, notifications };
}

/** If an open incident has a known cause, drops the unsent alerts that were only slow responses and have recovered. */
function dropFalseAlarms(alerts: readonly Alert[], incidents: readonly Incident[]): readonly Alert[] {
  const hasCause = incidents.some(({ to, cause }) => to === null && cause !== null);
  const isFalseAlarm = (alert: Alert): boolean =>
    alert.told === null && alert.level === 'ok' && confirmedSince(alert) === null;
  return hasCause ? alerts.filter((alert) => !isFalseAlarm(alert)) : alerts;
}

/** Returns the alert adjusted for a gap in monitoring that ends at `now`. */
export const adjustAlertForMonitoringGap = (alert: Alert, now: number): Alert => ({
  ...alert,
  seenAt: now,
  unwatchedMs: alert.unwatchedMs + (alert.level === 'ok' ? 0 : Math.max(0, now - alert.seenAt)),
});

const isOver = ({ level, levelSince, seenAt }: Alert): boolean => level === 'ok' && seenAt - levelSince >= quietMs;

/** When the alert was confirmed by a cause or an outage; null if it may be nothing more than slow responses. */
function confirmedSince({ cause, outages, noticedAt }: Alert): number | null {
  if (cause !== null) return Math.max(cause.at, noticedAt);
  return Object.values(outages).some(({ longestMs }) => longestMs > 0) ? noticedAt : null;
}

/** Returns the notification whose delay has passed, or null if none is due. */
function dueNotification(alert: Alert): AlertNotification['event'] | null {
  const { told, level, seenAt, levelSince, unwellMs } = alert;
  if (told === null) {
    // A confirmed problem is reported even if it has already ended. Any other must last for the whole delay.
    const confirmedForMs = seenAt - (confirmedSince(alert) ?? seenAt);
    return Math.max(unwellMs, confirmedForMs) >= gatherMs ? 'opened' : null;
  }
  if (level === 'ok') return isOver(alert) ? 'closed' : null;

  const delayMs = levelRanks[level] > levelRanks[told] ? gatherMs : improvementDelayMs;
  return level !== told && seenAt - levelSince >= delayMs ? 'updated' : null;
}

/** Adds an unhealthy component to an alert that has not been sent yet or is about a related component, or to a new alert. */
function assignComponent(alerts: readonly Alert[], part: StackComponent, now: number): readonly Alert[] {
  if (alerts.some(({ parts }) => parts.includes(part))) return alerts;

  // A component is related to the system that it supports (the Sentinels to Redis), and to a dependency that was down.
  const isRelated = (other: StackComponent, peak: Level) =>
    systemSupportedBy(part) === other || (peak === 'down' && listComponentDependencies(part).includes(other));
  const isStillGathering = ({ told, level }: Alert) => told === null && level !== 'ok';
  const relatedAlert = alerts.find(
    (alert) => isStillGathering(alert) || alert.parts.some((other) => isRelated(other, alert.peak)),
  );
  if (relatedAlert !== undefined)
    return alerts.map((alert) => (alert === relatedAlert ? { ...alert, parts: [...alert.parts, part] } : alert));

  const newAlert: Alert = {
    id: `${part}-${now}`,
    parts: [part],
    from: now,
    noticedAt: now,
    seenAt: now,
    level: 'unknown',
    levelSince: now,
    peak: 'unknown',
    reasons: [],
    reasonCodes: [],
    told: null,
    cause: null,
    members: [],
    outages: {},
    times: 1,
    unwellMs: 0,
    unwatchedMs: 0,
  };
  return [...alerts, newAlert];
}

function reasonFields(reasons: readonly Finding[]): Pick<Alert, 'reasons' | 'reasonCodes'> {
  const first = orderByCause(reasons).slice(0, maxReasons);
  return { reasons: first.map(textWithEvidence), reasonCodes: first.map(({ code }) => code) };
}

/** Updates the alert's level, peak and durations from the verdict's current reasons. */
function applyReasons(alert: Alert, reasons: readonly Finding[], now: number): Alert {
  const level = findWorstLevel(reasons);
  const wasHealthy = alert.level === 'ok';
  // Until the first notification, the reasons are also refreshed while the level stays at its peak.
  const isPeak = levelRanks[level] > levelRanks[alert.peak] || (level === alert.peak && alert.told === null);
  const hasRecurred = wasHealthy && level !== 'ok' && now - alert.levelSince >= flickerMs;

  return {
    ...alert,
    ...(isPeak ? { peak: level, ...reasonFields(reasons) } : {}),
    seenAt: now,
    level,
    // If the clock was set back, that must not delay a notification that is due.
    levelSince: level === alert.level ? Math.min(alert.levelSince, now) : now,
    members: [...alert.members, ...reasons.map(({ member }) => member).filter((member) => member != null)],
    times: alert.times + (hasRecurred ? 1 : 0),
    unwellMs: alert.unwellMs + (wasHealthy ? 0 : Math.max(0, now - alert.seenAt)),
  };
}

/** Adds what the monitor's incidents know: the cause, the exact start, the affected members and the write outages. */
function applyIncidents(alert: Alert, { incidents, report }: AlertInput): Alert {
  const related = incidents.filter(
    ({ system, to }) => alert.parts.includes(system) && (to ?? Infinity) > alert.noticedAt,
  );
  const cause = findNewCause(alert, related);

  const outages: Record<string, Outage> = {};
  for (const system of systemNames) {
    if (!alert.parts.includes(system)) continue;
    const writable = clustersIn(report, system).map((cluster) => isWritable(system, cluster.report));
    const systemIncidents = related.filter((incident) => incident.system === system);
    const outage = updateOutage(alert.outages[system], writable, systemIncidents, alert.seenAt);
    if (outage.since !== null || outage.longestMs !== 0) outages[system] = outage;
  }

  return {
    ...alert,
    ...(cause && { cause }),
    from: Math.min(alert.from, ...related.map(({ from }) => from)),
    members: [...new Set([...alert.members, ...related.flatMap(({ affected }) => affected)])].slice(0, maxMembers),
    outages,
  };
}

/** Returns the incidents' root cause, or null if the alert should keep what it has. */
function findNewCause(alert: Alert, incidents: readonly Incident[]): Alert['cause'] {
  // A cause with a `system` only points to a failed dependency, so it is not the root cause.
  const origin = incidents.find(({ cause }) => cause !== null && cause.system === undefined);
  if (origin?.cause == null || isTooLateToBeCause(origin, alert)) return null;
  return { ...origin.cause, at: origin.from };
}

/** After a restart, this process knows only later incidents, which must not replace the original cause. */
function isTooLateToBeCause(incident: Incident, alert: Alert): boolean {
  const knownCauseAt = alert.cause?.at;
  if (knownCauseAt != null) return incident.from > knownCauseAt;
  return alert.told !== null && incident.from > alert.noticedAt;
}

/**
 * Updates an outage using the incidents' exact times. An outage older than this process is timed from the reports.
 * `writable` has one entry for each cluster. Null means unknown, which continues an outage but does not start one.
 */
function updateOutage(
  previous: Outage | undefined,
  writable: readonly (boolean | null)[],
  incidents: readonly Incident[],
  now: number,
): Outage {
  const previousSince = previous?.since ?? null;
  const startTimes = incidents.map(({ outageSince }) => outageSince).filter((since) => since != null);
  const isOngoing =
    startTimes.length > 0 || writable.includes(false) || (previousSince !== null && writable.includes(null));
  // The outage has just ended, and no incident has measured it from its start.
  const hasEndedUntimed =
    !isOngoing &&
    previousSince !== null &&
    !incidents.some(({ from, outageMs }) => from <= previousSince && outageMs !== 0);
  const lossesMs = [previous, ...incidents].map((outage) => outage?.lostMs).filter((ms) => ms != null);

  return {
    since: isOngoing ? Math.min(previousSince ?? now, ...startTimes) : null,
    longestMs: Math.max(
      previous?.longestMs ?? 0,
      hasEndedUntimed ? now - previousSince : 0,
      ...incidents.map((incident) => incident.outageMs ?? 0),
    ),
    lostMs: lossesMs.length === 0 ? null : Math.max(...lossesMs),
  };
}
