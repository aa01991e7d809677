import type { StackEvent } from './events.ts';

/** An event that appears to be delayed by more than this is attributed to a clock change and is not reordered. */
const maxDelayMs = 30_000;
const sortedCache = new WeakMap<readonly StackEvent[], readonly StackEvent[]>();

/** Sorts events by when they happened; the log is in arrival order and some sources report late. Cached per log. */
export function sortEventsByTime(events: readonly StackEvent[]): readonly StackEvent[] {
  const cached = sortedCache.get(events);
  if (cached !== undefined) return cached;
  const ordered: StackEvent[] = [];
  for (const event of events) {
    const after = ordered.findLastIndex(({ at }) => at <= event.at || at - event.at > maxDelayMs);
    ordered.splice(after + 1, 0, event);
  }
  sortedCache.set(events, ordered);
  return ordered;
}
