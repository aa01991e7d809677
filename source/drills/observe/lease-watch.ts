import { ignoreError } from '../../base/debug.ts';
import type { LeaseReading } from '../../systems/contract/drills/types.ts';

const intervalMs = 3_000;
/** The lease is followed for at most this long. After that, it cannot be what delays the failover. */
const maxWatchMs = 120_000;
/** Added to the time that is left, which etcd rounds down to whole seconds. */
const roundingMs = 500;

/** Tracks when a failed leader's lease in etcd expires. It polls, because an etcd election extends the lease. */
export function createLeaseWatch(readLeftMs: () => Promise<number | null>) {
  let latest: LeaseReading | null = null;
  let nextReadAt = 0;

  return {
    latest: (): LeaseReading | null => latest,
    async update(failedAt: number): Promise<void> {
      const readAt = Date.now();
      // Stop reading shortly before the lease expires, because a read could then return the next leader's lease.
      const isEnding = latest !== null && latest.readAt >= failedAt && latest.endsAt - readAt < intervalMs;
      if (readAt < nextReadAt || isEnding || readAt - failedAt > maxWatchMs) return;

      nextReadAt = Number.POSITIVE_INFINITY; // no second read starts while this one is pending
      const leftMs = await readLeftMs().catch(ignoreError("read the leader's lease", null));
      nextReadAt = Date.now() + intervalMs;
      if (leftMs !== null) latest = { readAt, endsAt: Date.now() + leftMs + roundingMs };
    },
  };
}
