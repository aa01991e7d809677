import type { EventInput, StackEvent } from '../base/events.ts';
import { type Incident, updateIncidents } from '../stack/incidents.ts';
import { dedupeLateEvents, factsOf } from './late-events.ts';
import { toHistoricalEvents } from './recall.ts';

/** Returns when the latest state of a source was requested, in epoch ms. */
export type RequestTimeLookup = (source: StackEvent['source']) => number;

/** Returns the recorded incidents that belong to the given past events. */
export type PastIncidentLookup = (events: readonly StackEvent[]) => readonly Incident[];

/** A bounded event log. The arrays are replaced on every change, so they can be compared by identity. */
export function createEventLog(limit = 2_000) {
  let events: readonly StackEvent[] = [];
  let incidents: readonly Incident[] = [];
  let nextId = 1;
  /** The last logged value per topic, and its arrival time if it was pushed. */
  const known = new Map<string, { readonly value: string | null; readonly pushedAt: number }>();
  /** Deferred events per topic, from responses older than the last push. They are logged once newer responses agree. */
  const deferred = new Map<string, EventInput>();

  /** Whether a polled event may predate the last pushed value. A clock that was set back makes no event stale. */
  function isStale({ fact, source }: EventInput, now: number, requestedAt: RequestTimeLookup): boolean {
    const pushedAt = fact == null ? Number.NEGATIVE_INFINITY : (known.get(fact.topic)?.pushedAt ?? 0);
    return pushedAt <= now && requestedAt(source) < pushedAt;
  }

  /** Removes and returns the deferred events that are now confirmed. A new event on the same topic replaces a deferred one. */
  function takeConfirmed(incoming: readonly EventInput[], now: number, requestedAt: RequestTimeLookup) {
    for (const { fact } of incoming) if (fact != null) deferred.delete(fact.topic);
    const due = [...deferred.values()].filter((event) => !isStale(event, now, requestedAt));
    for (const { fact } of due) if (fact != null) deferred.delete(fact.topic);
    return due;
  }

  /** Whether the event has not been logged yet. Records its facts, or defers it if it may be stale. */
  function isNewEvent(event: EventInput, now: number, requestedAt: RequestTimeLookup | undefined): boolean {
    const { fact, isRepeatable = false } = event;
    const same = fact != null && known.get(fact.topic)?.value === fact.value;
    if (fact != null && requestedAt !== undefined && isStale(event, now, requestedAt)) {
      if (!same) deferred.set(fact.topic, event);
      return false;
    }
    if (same && !isRepeatable) return false;
    const pushedAt = requestedAt === undefined ? now : Number.NEGATIVE_INFINITY;
    for (const { topic, value } of factsOf(event)) known.set(topic, { value, pushedAt });
    return true;
  }

  return {
    get events() {
      return events;
    },
    get incidents() {
      return incidents;
    },
    /** Prepends events from before monitoring began, skipping any already logged. Takes effect only once. */
    addPastEvents(incoming: readonly EventInput[], now: number, incidentsAmong: PastIncidentLookup = () => []): void {
      if ((events[0]?.id ?? 1) < 0) return;
      const before = toHistoricalEvents(incoming, events, { now, maxEvents: limit - events.length });
      events = [...before, ...events];
      incidents = [...incidentsAmong(before), ...incidents];
    },
    /** Logs events that were observed at `now` (epoch ms). Pass `requestedAt` for polled events, not for pushed ones. */
    add(incoming: readonly EventInput[], now: number, requestedAt?: RequestTimeLookup): void {
      const due = requestedAt === undefined ? [] : takeConfirmed(incoming, now, requestedAt);
      const added: StackEvent[] = [];
      for (const { past, event } of dedupeLateEvents([...due, ...incoming], events)) {
        if (!past && !isNewEvent(event, now, requestedAt)) continue;
        const { implies: _, isRepeatable: __, lateSince: ___, ...rest } = event;
        added.push({ by: null, fact: null, seenAt: now, ...rest, id: nextId++ });
      }
      if (added.length === 0) return;
      events = [...events, ...added].slice(-limit);
      for (const event of added) incidents = updateIncidents(incidents, event, events);
    },
  };
}
