import { ignoreError } from '../../base/debug.ts';
import type { LeaseReading } from '../../systems/contract/drills/types.ts';

const intervalMs = 3_000;
/** A failover that has not begun by then is stuck, and no lease explains that. */
const maxWatchMs = 120_000;
/** etcd rounds the time that is left down to whole seconds. */
const roundingMs = 500;

/** Follows the lease of a leader that has failed. It is read repeatedly, because a new etcd leader extends it. */
export function createLeaseWatch(readLeftMs: () => Promise<number | null>) {
  let latest: LeaseReading | null = null;
  let nextReadAt = 0;

  return {
    latest: (): LeaseReading | null => latest,
    async update(failedAt: number): Promise<void> {
      const readAt = Date.now();
      // A read near the end could return the next leader's lease.
      const isEnding = latest !== null && latest.readAt >= failedAt && latest.endsAt - readAt < intervalMs;
      if (readAt < nextReadAt || isEnding || readAt - failedAt > maxWatchMs) return;

      nextReadAt = Number.POSITIVE_INFINITY;
      const leftMs = await readLeftMs().catch(ignoreError("read the leader's lease", null));
      nextReadAt = Date.now() + intervalMs;
      if (leftMs !== null) latest = { readAt, endsAt: Date.now() + leftMs + roundingMs };
    },
  };
}
