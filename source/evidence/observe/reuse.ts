/** Decides when an earlier read or check is reused, so that a state that lasts costs nothing more. */
import { isDeepStrictEqual } from 'node:util';
import { expensiveCheckIntervalMs } from '../../systems/contract/diagnosis/inspection.ts';

/** Returns a function that reuses a read for the same `inputs`, unless it has failed or its result is not reusable. */
export function createReadCache<T>(maxAgeMs = expensiveCheckIntervalMs) {
  const entries = new Map<string, Readonly<{ at: number; value: Promise<T> }>>();
  return async (inputs: unknown, now: number, read: () => Promise<T>, isReusable?: (value: T) => boolean) => {
    for (const [other, { at }] of entries) if (now - at >= maxAgeMs) entries.delete(other);
    const key = JSON.stringify(inputs);
    const entry = entries.get(key) ?? { at: now, value: read() };
    entries.set(key, entry);
    entry.value.catch(() => entries.delete(key));
    const value = await entry.value;
    if (isReusable?.(value) === false) entries.delete(key);
    return value;
  };
}

/**
 * A check whose result is reused until the time `until`, while the stack matches `state`. `unchecked` lists what it
 * could not read.
 */
export type LastCheck = Readonly<{ state: string; until: number; unchecked: readonly string[] }>;

/** What could not be read is tried again by the next inspection, unless it has failed like this twice. */
export function toLastCheck(state: string, unchecked: readonly string[], now: number, previous?: LastCheck): LastCheck {
  const isFinal = unchecked.length === 0 || isDeepStrictEqual(unchecked, previous?.unchecked);
  return { state, unchecked, until: now + (isFinal ? expensiveCheckIntervalMs : 0) };
}
