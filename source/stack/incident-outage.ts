import type { StackEvent } from '../base/events.ts';
import { type Sign, signOf } from './incident-signs.ts';
import type { Incident } from './incidents.ts';

/** Maximum time until polling notices an outage: one interval, one timeout and a margin, in ms. */
const pollReachMs = 3_000;
/** Window before a failed heartbeat write, in ms. The previous write was acknowledged one second earlier. */
const heartbeatReachMs = 2_000;
/** A leader that is cut off or frozen may be noticed only when its lease has expired. ms */
const leaseReachMs = 30_000;

/**
 * Sets the start time of an incident's current outage. The outage starts when it was observed, unless a cause explains
 * it: a fault that still keeps the lost leader unresponsive, or else the last cause shortly before. Faults on other
 * members do not change the start. `log` is ordered oldest first.
 */
export function withOutageDated(incident: Incident, log: readonly StackEvent[]): Incident {
  if (incident.outageSince === null) return incident;
  const events = eventsOf(incident, log);
  const signs = events.map(signOf);
  // Once a write has failed, only a successful write ends the outage.
  const proven = signs.findIndex(({ proof, taken }) => proof && taken === false);
  const resumed = signs.findLastIndex(({ proof, taken }, index) => taken && (proof || proven < 0 || index < proven));
  // Sentinels may declare the old master down after its successor has taken over.
  const isEcho = ({ detected }: Sign): boolean => detected && incident.outageMs !== 0;
  const seen = events[signs.findIndex((sign, index) => index > resumed && sign.taken === false && !isEcho(sign))];
  // An event with a timestamp in the future means that the system clock has since been set back.
  if (seen === undefined || seen.seenAt > (events.at(-1)?.seenAt ?? 0)) return incident;
  const floor = Math.max(incident.from, events[resumed]?.at ?? 0);
  const causes = events.filter(({ mark, at }) => mark === 'cause' && at >= floor && at <= seen.at);
  const within = (ms: number) => causes.filter(({ at }) => seen.at - at <= ms);
  const { proof } = signOf(seen);
  const leader = proof ? null : lostLeader(events.slice(resumed + 1));
  const silencing = within(leaseReachMs).filter((cause) => cause.subject === leader && isInEffect(cause, events, seen));
  const recent = within(proof ? heartbeatReachMs : pollReachMs);
  if (leader !== null && silencing.length > 0) return { ...incident, outageSince: Math.min(...timesOf(silencing)) };
  return { ...incident, outageSince: Math.max(floor, ...timesOf(recent.length > 0 ? recent : [seen])) };
}

const timesOf = (events: readonly StackEvent[]): readonly number[] => events.map(({ at }) => at);

function eventsOf({ events }: Incident, log: readonly StackEvent[]): readonly StackEvent[] {
  const ids = new Set(events);
  const first = Math.min(...events);
  return log.slice(log.findLastIndex(({ id }) => id < first) + 1).filter(({ id }) => ids.has(id));
}

/** Returns the leader whose loss the system detected, through an expired leader key or the Sentinels' vote. */
const lostLeader = (events: readonly StackEvent[]): string | null =>
  events.findLast((event) => signOf(event).detected && !signOf(event).elected)?.subject ?? null;

/** Whether the cause is a lasting fault (not a restart, not a planned action) that was not undone before the outage was seen. */
function isInEffect(cause: StackEvent, events: readonly StackEvent[], seen: StackEvent): boolean {
  const { source, by, fact, subject, at } = cause;
  if (source === 'paws-top') return by?.startsWith('action') !== true;
  if (fact === null || fact.value === 'running') return false;
  return !events.some(
    (later) => later.subject === subject && later.level === 'good' && later.at > at && later.at < seen.at,
  );
}
