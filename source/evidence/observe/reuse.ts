/** Decides when an earlier read is reused, so that a state that lasts costs nothing more. */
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
