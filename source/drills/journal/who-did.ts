import type { FaultLog, Noted } from './fault-log.ts';
import { whoOf } from './fault-log.ts';

/** The container events caused by a fault, and those caused by undoing one. */
const breaks: ReadonlySet<string> = new Set(['kill', 'die', 'stop', 'oom', 'pause', 'restart', 'network-disconnect']);
const mends: ReadonlySet<string> = new Set(['start', 'unpause', 'network-connect']);

/** Tolerance for an engine clock that is slightly behind ours, in ms. */
const aheadMs = 250;
/** The effect of a request to a system may appear up to this long after its journal entry ends, in ms. */
const echoMs = 3_000;

/**
 * Creates a function that attributes an event to a drill or action by the fault journal, where each keeps an entry from
 * before its fault until the undo. A container event matches the entry with an undo step for that container. If
 * `container` is null, the event came from a request to a system, and matches the latest active entry.
 */
export function createWhoDid(log: FaultLog) {
  /** The containers already restored for each entry. A later start is not attributed to that entry. */
  const mended = new WeakMap<Noted, Set<string>>();

  return (container: { readonly id: string; readonly action: string } | null, at: number): string | null => {
    const before = log.look().filter(({ entry }) => entry.createdAt <= at + aheadMs);
    if (container === null) {
      const found = before.findLast(({ goneAt }) => goneAt === null || at <= goneAt + echoMs);
      return found === undefined ? null : whoOf(found.entry);
    }
    const { id, action } = container;
    if (!breaks.has(action) && !mends.has(action)) return null;
    const found = before.findLast((one) => {
      const { undo, drill } = one.entry;
      // A profile change only journals that it is in progress, without undo steps.
      if (drill === 'action' && undo.length === 0) return one.goneAt === null || at <= one.goneAt;
      if (!undo.some((what) => 'container' in what && what.container === id)) return false;
      if (breaks.has(action)) return one.goneAt === null || at <= one.goneAt;
      const done = mended.get(one) ?? new Set();
      return !done.has(id);
    });
    if (found === undefined) return null;
    if (mends.has(action)) mended.set(found, (mended.get(found) ?? new Set()).add(id));
    return whoOf(found.entry);
  };
}
