import type { EventInput, Fact, StackEvent } from '../base/events.ts';
import type { Reading } from '../base/reading.ts';
import type { SystemName } from '../base/topology.ts';
import type { Incident } from '../model/incident.ts';
import type { Snapshot } from '../model/snapshot.ts';
import { updateIncidents } from '../stack/incidents.ts';
import { listProbeKeys } from '../systems/by-system.ts';
import type { System } from '../systems/system.ts';
import { systems } from '../systems/systems.ts';

/** Returns when paws-top requested the data that it currently has from an event source, in epoch ms. */
type RequestTimeLookup = (source: StackEvent['source']) => number;

export type PastIncidentLookup = (events: readonly StackEvent[]) => readonly Incident[];

/**
 * Keeps the timeline's latest events, and the incidents that they form. The arrays are replaced on every change, so
 * they can be compared by identity.
 *
 * A change may be reported twice: pushed by a subscription, and found by a poll. An event therefore states a fact,
 * which is a topic and a value (`redis.writable` is `no`), and is normally logged only if the value has changed. A poll
 * that began before a push may still report the old value. Such an event is stale, and must not undo the push.
 */
export function createEventLog(limit = 2_000) {
  let events: readonly StackEvent[] = [];
  let incidents: readonly Incident[] = [];
  let nextId = 1;
  /** The last logged value per topic, and its arrival time if it was pushed; -Infinity if it was polled. */
  const lastByTopic = new Map<string, { readonly value: string | null; readonly pushedAt: number }>();
  /** Events from polls that began before the topic's last push. They are logged only if a later poll confirms them. */
  const deferred = new Map<string, EventInput>();

  /** Whether a polled event may predate the last pushed value. Always false if the clock was set back since the push. */
  function isStale({ fact, source }: EventInput, now: number, requestedAt: RequestTimeLookup): boolean {
    const pushedAt = fact == null ? Number.NEGATIVE_INFINITY : (lastByTopic.get(fact.topic)?.pushedAt ?? 0);
    return pushedAt <= now && requestedAt(source) < pushedAt;
  }

  /**
   * Removes and returns the deferred events that are now confirmed: a poll that began after the push has brought no
   * other event on their topic. If it has, the deferred event is dropped.
   */
  function takeConfirmed(incoming: readonly EventInput[], now: number, requestedAt: RequestTimeLookup) {
    for (const { fact } of incoming) if (fact != null) deferred.delete(fact.topic);
    const confirmed = [...deferred.values()].filter((event) => !isStale(event, now, requestedAt));
    for (const { fact } of confirmed) if (fact != null) deferred.delete(fact.topic);
    return confirmed;
  }

  /** Returns whether to log the event now, and if so records its facts. An event that may be stale is deferred. */
  function admitEvent(event: EventInput, now: number, requestedAt: RequestTimeLookup | undefined): boolean {
    const { fact, isRepeatable = false } = event;
    const isUnchanged = fact != null && lastByTopic.get(fact.topic)?.value === fact.value;
    if (fact != null && requestedAt !== undefined && isStale(event, now, requestedAt)) {
      if (!isUnchanged) deferred.set(fact.topic, event);
      return false;
    }
    if (isUnchanged && !isRepeatable) return false;

    const isPushed = requestedAt === undefined;
    const pushedAt = isPushed ? now : Number.NEGATIVE_INFINITY;
    for (const { topic, value } of factsOf(event)) lastByTopic.set(topic, { value, pushedAt });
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
      // Past events have negative IDs.
      if (events[0] !== undefined && events[0].id < 0) return;

      const pastEvents = toPastEvents(incoming, events, { now, maxEvents: limit - events.length });
      events = [...pastEvents, ...events];
      incidents = [...incidentsAmong(pastEvents), ...incidents];
    },
    /** Logs events that were observed at `now` (epoch ms). Pass `requestedAt` for polled events, not for pushed ones. */
    add(incoming: readonly EventInput[], now: number, requestedAt?: RequestTimeLookup): void {
      const confirmed = requestedAt === undefined ? [] : takeConfirmed(incoming, now, requestedAt);
      const added: StackEvent[] = [];
      for (const { isSuperseded, event } of dedupeLateEvents([...confirmed, ...incoming], events)) {
        // A superseded event is logged without recording its facts, which would overwrite newer ones.
        if (!isSuperseded && !admitEvent(event, now, requestedAt)) continue;
        const { implies: _implies, isRepeatable: _isRepeatable, lateSince: _lateSince, ...rest } = event;
        added.push({ by: null, fact: null, seenAt: now, ...rest, id: nextId++ });
      }
      if (added.length === 0) return;

      events = [...events, ...added].slice(-limit);
      for (const event of added) incidents = updateIncidents(incidents, event, events);
    },
  };
}

/** Two events with the same fact are duplicates if they are this close in time. Polls and Patroni's history lag. */
const sameFactWithinMs = 30_000;
/** The same limit for two events with the same code and subject, whose times are exact. */
const sameCodeWithinMs = 1_000;

/** Returns the newest `maxEvents` of `past` that are not in `events`, oldest first and with negative IDs. */
function toPastEvents(
  past: readonly EventInput[],
  events: readonly StackEvent[],
  { now, maxEvents }: Readonly<{ now: number; maxEvents: number }>,
): readonly StackEvent[] {
  const unlogged = past.filter((event) => !events.some((observed) => isDuplicate(event, observed)));
  const excess = Math.max(0, unlogged.length - maxEvents);
  const kept = unlogged.toSorted((a, b) => a.at - b.at).slice(excess);
  return kept.map((event, index) => ({ by: null, fact: null, seenAt: now, ...event, id: index - kept.length }));
}

function isDuplicate(past: EventInput, observed: StackEvent): boolean {
  if (past.source !== observed.source) return false;
  const apartMs = Math.abs(past.at - observed.at);
  const { fact } = past;
  if (fact != null && fact.topic === observed.fact?.topic && fact.value === observed.fact.value)
    return apartMs <= sameFactWithinMs;
  return past.subject === observed.subject && past.code === observed.code && apartMs <= sameCodeWithinMs;
}

/** `isSuperseded` is true if a later event on the same topic is already logged, so this one does not change the known state. */
type UnloggedEvent = { readonly isSuperseded: boolean; readonly event: EventInput };

const factsOf = ({ fact, implies = [] }: EventInput): readonly Fact[] => (fact == null ? implies : [fact, ...implies]);

/**
 * Returns the incoming events, without the late ones that are already logged. A subscription that was down delivers its
 * missed events late, marked with `lateSince`, and polling has meanwhile logged some of them, in the same order.
 *
 * Suppose the leader went from A to B to C, and polling saw only C. The late "C" matches the logged one, and is
 * dropped. The late "B" is kept, but is superseded, and takes the time of the logged "C".
 */
function dedupeLateEvents(incoming: readonly EventInput[], log: readonly StackEvent[]): UnloggedEvent[] {
  const late = incoming.filter(({ lateSince }) => lateSince !== undefined);
  const loggedByTopic = new Map<string, StackEvent[]>();
  /** For each late event, the logged event that reports the same change; null if polling missed it. */
  const matches = new Map(late.map((event) => [event, takeMatch(event)]));

  /** Consumes and returns the next logged event on the same topic, if it has the same value. */
  function takeMatch(event: EventInput): StackEvent | null {
    for (const { topic, value } of factsOf(event)) {
      const queue = getLoggedQueue(topic, event.lateSince ?? 0);
      if (queue[0]?.fact?.value === value) return queue.shift() ?? null;
    }
    return null;
  }

  /** Returns the logged events on a topic that a late event may still match, oldest first. */
  function getLoggedQueue(topic: string, since: number): StackEvent[] {
    const known = loggedByTopic.get(topic);
    if (known !== undefined) return known;

    const lateFacts = late.flatMap(factsOf).filter((fact) => fact.topic === topic);
    const values = new Set(lateFacts.map(({ value }) => value));
    const queue = log.filter(({ fact, seenAt }) => fact?.topic === topic && seenAt >= since && values.has(fact.value));
    loggedByTopic.set(topic, queue);
    return queue;
  }

  const unlogged = incoming.filter((event) => event.lateSince === undefined || matches.get(event) === null);
  return unlogged.map((event): UnloggedEvent => {
    if (event.lateSince === undefined) return { isSuperseded: false, event };

    const topics = new Set(factsOf(event).map(({ topic }) => topic));
    const laterMatches = late.slice(late.indexOf(event) + 1).map((other) => matches.get(other));
    const nextOnTopic = laterMatches.find((match) => match?.fact != null && topics.has(match.fact.topic));
    if (nextOnTopic == null) return { isSuperseded: false, event };
    return { isSuperseded: true, event: { ...event, at: nextOnTopic.at, text: `${event.text} · reported late` } };
  });
}

/** A container's details may predate its latest engine event, but it is inspected again within this time. */
const inspectionLagMs = 2_000;

/** A request time that is later than every pushed event, so that the event log never takes the data to be stale. */
const neverStale = Number.POSITIVE_INFINITY;

/**
 * Creates a lookup that returns when the snapshot's oldest data from a source was requested, in epoch ms. Container
 * details count as `inspectionLagMs` old, so that recent engine events override them. That does not apply while the
 * engine is disconnected or has just reconnected, because its events may then have been missed.
 */
export function createRequestTimeLookup(snapshot: Snapshot): RequestTimeLookup {
  const { engine } = snapshot;
  const hasAllEngineEvents = engine.state === 'connected' && snapshot.at - engine.since > inspectionLagMs;

  return (source) => {
    if (source === 'docker' || source === 'k8s') return hasAllEngineEvents ? snapshot.at - inspectionLagMs : neverStale;
    if (source === 'paws-top') return neverStale;
    return findOldestRequestTime(snapshot, source);
  };
}

/** Returns when a system's oldest current reading was requested, minus the time its members take to report a change. */
function findOldestRequestTime(snapshot: Snapshot, system: SystemName): number {
  const { reportingDelay }: System = systems[system];
  const readings = [...readingsOf(snapshot, system)];

  // A system may learn of changes from another, as Redis does from Sentinel. The readings of both then count.
  const upstreamSystem = reportingDelay?.of;
  if (upstreamSystem !== undefined) readings.push(...readingsOf(snapshot, upstreamSystem));

  let oldest = snapshot.at;
  for (const { status, at, tookMs } of readings) {
    if (status === 'ok' && at !== null) oldest = Math.min(oldest, at - (tookMs ?? 0));
  }
  return oldest - (reportingDelay?.ms ?? 0);
}

type ReadingsByKey = Readonly<Record<string, Reading<unknown> | undefined>>;

const readingsOf = (snapshot: Snapshot, system: SystemName): readonly Reading<unknown>[] =>
  (snapshot[system] ?? []).flatMap((member) =>
    listProbeKeys(system).flatMap(({ key }) => (member as unknown as ReadingsByKey)[key] ?? []),
  );
