import { StackError } from '../../base/errors.ts';
import type { ContainerDetails } from '../../platform/container.ts';
import type { Platform } from '../../platform/platform.ts';

type StartCacheEntry<T> = { readonly startedAt: number | null; readonly readAt: number; readonly value: Promise<T> };

/** An entrypoint may still be writing configuration until the container is this old, so earlier reads are repeated. */
const settledAfterMs = 15_000;

/** Whether the container started so recently that its configuration may still change. */
export const isRecentlyStarted = (
  { startedAt }: Pick<ContainerDetails['container'], 'startedAt'>,
  withinMs = settledAfterMs,
): boolean => startedAt !== null && Date.now() - startedAt < withinMs;

/** Caches a value until its container restarts. Soon after a start it is reloaded; a failed reload keeps the old value. */
export function cachePerContainerStart<T, Args extends readonly unknown[]>(
  load: (platform: Platform, details: ContainerDetails, ...args: Args) => Promise<T>,
  waits = { settledAfterMs, rereadAfterMs: 2_000 },
) {
  const entriesByPlatform = new WeakMap<Platform, Map<string, StartCacheEntry<T>>>();
  return {
    read(platform: Platform, details: ContainerDetails, ...args: Args): Promise<T> {
      const entries = entriesByPlatform.get(platform) ?? new Map<string, StartCacheEntry<T>>();
      entriesByPlatform.set(platform, entries);
      const { id, startedAt } = details.container;
      const cached = entries.get(id);
      const now = Date.now();

      // A stopped container (`startedAt` is null) keeps its last value, because the engine is slow to read from it.
      const isSameStart = cached !== undefined && (startedAt === null || cached.startedAt === startedAt);
      if (isSameStart) {
        const isSettled = startedAt === null || cached.readAt - startedAt >= waits.settledAfterMs;
        if (isSettled || now - cached.readAt < waits.rereadAfterMs) return cached.value;
      }

      const value = load(platform, details, ...args).catch((error: unknown) => {
        // A failure is not cached: the entry goes back to the earlier value of this start, if there is one.
        if (!isSameStart) entries.delete(id);
        else entries.set(id, cached);
        if (isSameStart && error instanceof StackError) return cached.value;
        throw error;
      });
      value.catch(() => {}); // the caller handles the rejection
      entries.set(id, { startedAt, readAt: now, value });
      return value;
    },
    keepOnly(platform: Platform, details: readonly ContainerDetails[]): void {
      const ids = new Set(details.map(({ container }) => container.id));
      const entries = entriesByPlatform.get(platform);
      for (const id of entries?.keys() ?? []) if (!ids.has(id)) entries?.delete(id);
    },
  };
}
