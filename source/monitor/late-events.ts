import type { EventInput, Fact, StackEvent } from '../base/events.ts';

/** `past` is true if a later event on the same topic is already logged, so this one does not change the known state. */
type UnloggedEvent = { readonly past: boolean; readonly event: EventInput };

export const factsOf = ({ fact, implies = [] }: EventInput): readonly Fact[] =>
  fact == null ? implies : [fact, ...implies];

/**
 * Deduplicates events that arrived late, e.g. after a subscription was down. Polling has already logged some of them,
 * in the same order. A missed event that precedes a logged one is given the time of that logged event.
 */
export function dedupeLateEvents(incoming: readonly EventInput[], log: readonly StackEvent[]): UnloggedEvent[] {
  const late = incoming.filter(({ lateSince }) => lateSince !== undefined);
  const loggedByTopic = new Map<string, StackEvent[]>();
  const matches = new Map(late.map((event) => [event, matchOf(event)]));

  /** Consumes and returns the next logged event on the same topic, if it has the same value. */
  function matchOf(event: EventInput): StackEvent | null {
    for (const { topic, value } of factsOf(event)) {
      const queue = queueOf(topic, event.lateSince ?? 0);
      if (queue[0]?.fact?.value === value) return queue.shift() ?? null;
    }
    return null;
  }

  function queueOf(topic: string, since: number): StackEvent[] {
    const values = new Set(late.flatMap(factsOf).flatMap((fact) => (fact.topic === topic ? [fact.value] : [])));
    const queue =
      loggedByTopic.get(topic) ??
      log.filter(({ fact, seenAt }) => fact?.topic === topic && seenAt >= since && values.has(fact.value));
    loggedByTopic.set(topic, queue);
    return queue;
  }

  return incoming.flatMap((event): readonly UnloggedEvent[] => {
    if (event.lateSince === undefined) return [{ past: false, event }];
    if (matches.get(event) !== null) return [];
    const topics = new Set(factsOf(event).map(({ topic }) => topic));
    const after = late.slice(late.indexOf(event) + 1).map((other) => matches.get(other) ?? null);
    const next = after.find((match) => match?.fact != null && topics.has(match.fact.topic)) ?? null;
    if (next === null) return [{ past: false, event }];
    return [{ past: true, event: { ...event, at: next.at, text: `${event.text} · reported late` } }];
  });
}
