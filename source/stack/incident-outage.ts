/** Dates the start of an incident's write outage. */

import type { StackEvent } from '../base/events.ts';
import { initiatorOf } from '../base/events.ts';
import type { Incident } from '../model/incident.ts';
import { type IncidentSignal, toIncidentSignal } from './incident-signals.ts';

// An outage is observed some time after it begins, so its start is moved back to the event that caused it. An incident
// may have several outages; the current one is sought among the events since writes last resumed. An event's `at` is
// when it happened, and `seenAt` is when paws-top received it.

/** Maximum time until polling notices an outage: one interval, one timeout and a margin, in ms. */
const pollWindowMs = 3_000;
/** How long before a failed heartbeat write its cause can lie, in ms. The write one second earlier had succeeded. */
const heartbeatWindowMs = 2_000;
/** A leader that is cut off or frozen may be noticed only when its lease has expired. */
const leaseWindowMs = 30_000;

/**
 * Sets the start of an incident's current outage to the first of these that exists: the earliest fault that still
 * affects the lost leader, the last cause shortly before the outage was observed, or the observation itself.
 * `log` is ordered oldest first.
 */
export function updateOutageStart(incident: Incident, log: readonly StackEvent[]): Incident {
  if (incident.outageSince === null) return incident;

  const events = findIncidentEvents(incident, log);
  const signals = events.map(toIncidentSignal);
  const resumedIndex = findLastResumption(signals);

  // Sentinels may declare the old master down after its successor has taken over. So once an outage has ended
  // (`outageMs` is no longer 0), the detection of a lost leader does not start another.
  const isLateDetection = ({ detected }: IncidentSignal): boolean => detected && incident.outageMs !== 0;
  const startsOutage = (signal: IncidentSignal): boolean => signal.acceptsWrites === false && !isLateDetection(signal);
  const outageIndex = signals.findIndex((signal, index) => index > resumedIndex && startsOutage(signal));
  const outageEvent = events[outageIndex];
  // An event with a timestamp in the future means that the system clock has since been set back.
  if (outageEvent === undefined || outageEvent.seenAt > (events.at(-1)?.seenAt ?? 0)) return incident;

  const earliestStart = Math.max(incident.from, events[resumedIndex]?.at ?? 0);
  const causes = events.filter(({ mark, at }) => mark === 'cause' && at >= earliestStart && at <= outageEvent.at);
  const causesWithin = (ms: number) => causes.filter(({ at }) => outageEvent.at - at <= ms);

  const { isTestWrite } = toIncidentSignal(outageEvent);
  // A failed test write dates the outage closely, so there is no need to look for an older fault of the leader.
  const leader = isTestWrite ? null : findLostLeader(events.slice(resumedIndex + 1));
  const isLeaderFault = (cause: StackEvent) => cause.subject === leader && isInEffect(cause, events, outageEvent);
  const leaderFaults = causesWithin(leaseWindowMs).filter(isLeaderFault);
  if (leader !== null && leaderFaults.length > 0)
    return { ...incident, outageSince: Math.min(...timesOf(leaderFaults)) };

  const recentCauses = causesWithin(isTestWrite ? heartbeatWindowMs : pollWindowMs);
  const startEvents = recentCauses.length > 0 ? recentCauses : [outageEvent];
  return { ...incident, outageSince: Math.max(earliestStart, ...timesOf(startEvents)) };
}

/** Returns the index of the last signal that writes work again, or -1. */
function findLastResumption(signals: readonly IncidentSignal[]): number {
  const failedWriteIndex = signals.findIndex(
    ({ isTestWrite, acceptsWrites }) => isTestWrite && acceptsWrites === false,
  );
  return signals.findLastIndex(({ isTestWrite, acceptsWrites }, index) => {
    // Once a write has failed, only a successful write ends the outage.
    const hasWriteFailed = failedWriteIndex >= 0 && index >= failedWriteIndex;
    return acceptsWrites && (isTestWrite || !hasWriteFailed);
  });
}

const timesOf = (events: readonly StackEvent[]): readonly number[] => events.map(({ at }) => at);

function findIncidentEvents({ events }: Incident, log: readonly StackEvent[]): readonly StackEvent[] {
  const ids = new Set(events);
  const firstId = Math.min(...events);
  const start = log.findLastIndex(({ id }) => id < firstId) + 1;
  return log.slice(start).filter(({ id }) => ids.has(id));
}

/** Returns the leader whose loss the system detected, through an expired leader key or the Sentinels' vote. */
const findLostLeader = (events: readonly StackEvent[]): string | null =>
  events.findLast((event) => toIncidentSignal(event).detected && !toIncidentSignal(event).elected)?.subject ?? null;

/** Whether the cause is a fault that was still in effect when the outage was seen. Restarts and actions never are. */
function isInEffect(cause: StackEvent, events: readonly StackEvent[], outageEvent: StackEvent): boolean {
  const { source, by, fact, subject, at } = cause;
  // `by` names the drill or the action behind one of paws-top's own events.
  if (source === 'paws-top') return initiatorOf(by) !== 'action';
  // For a container's event, the fact is its new state, which is `running` after a restart.
  if (fact === null || fact.value === 'running') return false;
  return !events.some(
    (later) => later.subject === subject && later.level === 'good' && later.at > at && later.at < outageEvent.at,
  );
}
