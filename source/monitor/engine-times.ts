import type { EngineEvent } from '../engine/types.ts';

/** Signals that terminate a process unless it handles them: INT, QUIT, ABRT, KILL, TERM (signal(7)). */
const ending: ReadonlySet<string> = new Set(['2', '3', '6', '9', '15']);
const ends: ReadonlySet<string> = new Set(['kill', 'die', 'stop', 'oom']);
/** A container that has not exited this long after a signal is assumed to have survived it. */
const longestMs = 60_000;
/** Events that accompany an exit arrive within this time. Later, the container may have restarted unnoticed. */
const withEndMs = 10_000;

/**
 * Tracks when a container's shutdown began, in epoch ms by the engine's clock. The engine reports the signal at once
 * but the exit only when the process is gone, which takes 0.1 s for a kill and arbitrarily long for a stop.
 */
export function createEngineTimes() {
  const told = new Map<string, number>();
  const over = new Map<string, number>();
  return {
    note(events: readonly EngineEvent[]): void {
      for (const { containerId, action, at, attributes } of events) {
        if (action === 'start' || action === 'destroy') {
          told.delete(containerId);
          over.delete(containerId);
        }
        if (action === 'die') over.set(containerId, at);
        const { signal } = attributes;
        if (action !== 'kill' || (signal !== undefined && !ending.has(signal))) continue;
        const before = told.get(containerId);
        if (before === undefined || at - before > longestMs) told.set(containerId, at);
      }
    },
    /** Whether the container has just exited and not been started since, regardless of its last inspected state. */
    hasEnded: ({ containerId, at }: EngineEvent): boolean =>
      at - (over.get(containerId) ?? Number.NEGATIVE_INFINITY) <= withEndMs,
    /** Returns when the shutdown that this event belongs to began, or the event's own time. */
    began({ containerId, action, at }: EngineEvent): number {
      const since = ends.has(action) ? told.get(containerId) : undefined;
      return since !== undefined && since <= at && at - since <= longestMs ? since : at;
    },
  };
}
