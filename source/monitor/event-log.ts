import type { Fact, StackEvent, Told } from '../base/events.ts';
import { type Incident, incidentsAfter } from '../stack/incidents.ts';
import { recalled } from './recall.ts';
import { unheard } from './unheard.ts';

/** Returns when the latest state of a source was requested, in epoch ms. */
export type Asked = (source: StackEvent['source']) => number;

/** A bounded event log. The arrays are replaced on every change, so they can be compared by identity. */
export type EventLog = {
  readonly events: readonly StackEvent[];
  readonly incidents: readonly Incident[];
  /**
   * @param now when the events were observed, in epoch ms
   * @param asked for events derived from polling, when the responses were requested; omit it for pushed events
   */
  add(events: readonly Told[], now: number, asked?: Asked): void;
  /**
   * Prepends historical events from before monitoring began, with negative IDs, skipping any already logged. It takes
   * effect only once. `incidentsAmong` returns the recorded incidents that belong to those events.
   */
  recall(events: readonly Told[], now: number, incidentsAmong?: IncidentsAmong): void;
};

export type IncidentsAmong = (events: readonly StackEvent[]) => readonly Incident[];

export function createEventLog(limit = 2_000): EventLog {
  let events: readonly StackEvent[] = [];
  let incidents: readonly Incident[] = [];
  let nextId = 1;
  /** The last logged value per topic, and its arrival time if it was pushed. */
  const known = new Map<string, { readonly value: string | null; readonly pushedAt: number }>();
  /** Deferred events per topic, from responses older than the last push. They are logged once newer responses agree. */
  const held = new Map<string, Told>();

  function learn({ topic, value }: Fact, pushedAt: number): void {
    known.set(topic, { value, pushedAt });
  }

  /** Whether a polled event may predate the last pushed value. A clock that was set back makes no event stale. */
  function isOlder({ fact, source }: Told, now: number, asked: Asked): boolean {
    const pushedAt = fact == null ? Number.NEGATIVE_INFINITY : (known.get(fact.topic)?.pushedAt ?? 0);
    return pushedAt <= now && asked(source) < pushedAt;
  }

  /** Removes and returns the deferred events that are now confirmed. A new event on the same topic replaces a deferred one. */
  function ripe(told: readonly Told[], now: number, asked: Asked): readonly Told[] {
    for (const { fact } of told) if (fact != null) held.delete(fact.topic);
    const due = [...held.values()].filter((event) => !isOlder(event, now, asked));
    for (const { fact } of due) if (fact != null) held.delete(fact.topic);
    return due;
  }

  /** Whether the event has not been logged yet. Records its facts, or defers it if it may be stale. */
  function isNews(event: Told, now: number, asked: Asked | undefined): boolean {
    const { fact, implies = [], again = false } = event;
    const same = fact != null && known.get(fact.topic)?.value === fact.value;
    if (fact != null && asked !== undefined && isOlder(event, now, asked)) {
      if (!same) held.set(fact.topic, event);
      return false;
    }
    if (same && !again) return false;
    const pushedAt = asked === undefined ? now : Number.NEGATIVE_INFINITY;
    for (const one of fact == null ? implies : [fact, ...implies]) learn(one, pushedAt);
    return true;
  }

  return {
    get events() {
      return events;
    },
    get incidents() {
      return incidents;
    },
    recall(told, now, incidentsAmong = () => []) {
      if ((events[0]?.id ?? 1) < 0) return;
      const before = recalled(told, events, { now, room: limit - events.length });
      events = [...before, ...events];
      incidents = [...incidentsAmong(before), ...incidents];
    },
    add(told, now, asked) {
      const due = asked === undefined ? [] : ripe(told, now, asked);
      const added: StackEvent[] = [];
      for (const { past, event } of unheard([...due, ...told], events)) {
        if (!past && !isNews(event, now, asked)) continue;
        const { implies: _, again: __, lateSince: ___, ...rest } = event;
        added.push({ by: null, fact: null, seenAt: now, ...rest, id: nextId++ });
      }
      if (added.length === 0) return;
      events = [...events, ...added].slice(-limit);
      for (const event of added) incidents = incidentsAfter(incidents, event, events);
    },
  };
}
