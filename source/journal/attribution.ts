import type { ContainerEventType } from '../platform/container.ts';
import { describeInitiator, type FaultTracker, type TrackedFault } from './fault-log.ts';
import { isActionEntry } from './journal-entry.ts';

/** The container events caused by a fault, and those caused by undoing one. */
const faultEvents: ReadonlySet<ContainerEventType> = new Set([
  'signalled',
  'exited',
  'stopped',
  'out-of-memory',
  'paused',
  'restarted',
  'network-disconnected',
]);
const undoEvents: ReadonlySet<ContainerEventType> = new Set(['started', 'resumed', 'network-connected']);
/** Tolerance for an engine clock that is slightly behind ours, in ms. */
const clockToleranceMs = 250;
/** The effect of a request to a system may appear up to this long after its journal entry ends, in ms. */
const effectDelayMs = 3_000;

/** Whether a requested change of the project runs at `at`, or has only just ended, and no drill or fault has followed it. */
export function isChangeRunning(tracker: FaultTracker, at: number): boolean {
  const recent = tracker.poll().filter(({ endedAt }) => endedAt === null || at <= endedAt + effectDelayMs);
  // The runner's entry is the one without undo steps. One with such steps may stay for days, if they fail.
  const latest = recent.findLast(({ entry }) => !isActionEntry(entry) || entry.undo.length === 0)?.entry;
  return latest !== undefined && isActionEntry(latest) && at <= latest.deadlineAt;
}

/**
 * Creates a function that names the drill or action that caused an event, using the fault journal. A container event
 * matches the entry with an undo step for that container. If `container` is null, the event came from a request to a
 * system, and matches the latest active entry.
 */
export function createEventAttributor(tracker: FaultTracker) {
  /** The containers already restored for each entry. A later start is not attributed to that entry. */
  const restored = new WeakMap<TrackedFault, Set<string>>();

  return (container: { readonly id: string; readonly type: ContainerEventType } | null, at: number): string | null => {
    const earlierFaults = tracker.poll().filter(({ entry }) => entry.createdAt <= at + clockToleranceMs);
    if (container === null) {
      const cause = earlierFaults.findLast(({ endedAt }) => endedAt === null || at <= endedAt + effectDelayMs);
      return cause === undefined ? null : describeInitiator(cause.entry);
    }

    const { id, type } = container;
    if (!faultEvents.has(type) && !undoEvents.has(type)) return null;

    const cause = earlierFaults.findLast((fault) => {
      const { undo } = fault.entry;
      const wasActive = fault.endedAt === null || at <= fault.endedAt;
      // An action without undo steps, such as a profile change, names no containers. So it is assumed to cause every
      // event while it runs.
      if (isActionEntry(fault.entry) && undo.length === 0) return wasActive;
      if (!undo.some((step) => 'container' in step && step.container === id)) return false;
      if (faultEvents.has(type)) return wasActive;
      // An undo's event may arrive after the entry has ended, so even an ended entry matches once per container.
      return !restored.get(fault)?.has(id);
    });
    if (cause === undefined) return null;

    if (undoEvents.has(type)) {
      const restoredIds = restored.get(cause) ?? new Set<string>();
      restoredIds.add(id);
      restored.set(cause, restoredIds);
    }
    return describeInitiator(cause.entry);
  };
}
