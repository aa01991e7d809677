import type { StackEvent } from './events.ts';

/** An event that appears to be delayed by more than this is attributed to a clock change and is not reordered. */
const latestMs = 30_000;
const known = new WeakMap<readonly StackEvent[], readonly StackEvent[]>();

/** Sorts events by when they happened; the log is in arrival order and some sources report late. Cached per log. */
export function inTime(events: readonly StackEvent[]): readonly StackEvent[] {
  const made = known.get(events);
  if (made !== undefined) return made;
  const ordered: StackEvent[] = [];
  for (const event of events) {
    const after = ordered.findLastIndex(({ at }) => at <= event.at || at - event.at > latestMs);
    ordered.splice(after + 1, 0, event);
  }
  known.set(events, ordered);
  return ordered;
}
