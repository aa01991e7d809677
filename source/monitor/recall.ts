import type { EventInput, StackEvent } from '../base/events.ts';

/** Duplicate windows. Polling can lag and Patroni writes its history only after a promotion; engine times are exact. */
const [factWithinMs, codeWithinMs] = [30_000, 1_000];

/**
 * Prepares historical events from before monitoring began: oldest first, with negative IDs, without those already in
 * `events`, and limited to the newest `maxEvents`. `now` is when they were loaded, in epoch ms.
 */
export function toHistoricalEvents(
  history: readonly EventInput[],
  events: readonly StackEvent[],
  { now, maxEvents }: { readonly now: number; readonly maxEvents: number },
): readonly StackEvent[] {
  const unlogged = history.filter((event) => !events.some((observed) => isDuplicate(event, observed)));
  const kept = unlogged.toSorted((a, b) => a.at - b.at).slice(Math.max(0, unlogged.length - Math.max(0, maxEvents)));
  return kept.map((event, index) => ({ by: null, fact: null, seenAt: now, ...event, id: index - kept.length }));
}

/** Whether a historical event duplicates an event that this monitor observed. */
function isDuplicate(historical: EventInput, observed: StackEvent): boolean {
  if (historical.source !== observed.source) return false;
  const apartMs = Math.abs(historical.at - observed.at);
  const { fact } = historical;
  if (fact != null && fact.topic === observed.fact?.topic && fact.value === observed.fact.value)
    return apartMs <= factWithinMs;
  return historical.subject === observed.subject && historical.code === observed.code && apartMs <= codeWithinMs;
}
