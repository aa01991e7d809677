import type { StackEvent, Told } from '../base/events.ts';

/** Duplicate windows. Polling can lag and Patroni writes its history only after a promotion; engine times are exact. */
const [factWithinMs, textWithinMs] = [30_000, 1_000];

/**
 * Prepares historical events from before monitoring began: oldest first, with negative IDs, without those already in
 * `events`, and limited to the newest `room`. `now` is when they were loaded, in epoch ms.
 */
export function recalled(
  told: readonly Told[],
  events: readonly StackEvent[],
  { now, room }: { readonly now: number; readonly room: number },
): readonly StackEvent[] {
  const untold = told.filter((event) => !events.some((own) => tellsTheSame(event, own)));
  const kept = untold.toSorted((a, b) => a.at - b.at).slice(Math.max(0, untold.length - Math.max(0, room)));
  return kept.map((event, index) => ({ by: null, fact: null, seenAt: now, ...event, id: index - kept.length }));
}

/** Whether a historical event duplicates an event that this monitor observed. */
function tellsTheSame(memory: Told, own: StackEvent): boolean {
  if (memory.source !== own.source) return false;
  const apartMs = Math.abs(memory.at - own.at);
  if (memory.fact != null && memory.fact.topic === own.fact?.topic && memory.fact.value === own.fact.value)
    return apartMs <= factWithinMs;
  return memory.subject === own.subject && memory.text === own.text && apartMs <= textWithinMs;
}
