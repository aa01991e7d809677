/**
 * Watches keys on all etcd members at once, so that no change is missed when one of them fails.
 *
 * etcd numbers every change with a revision, and a watch can start from any revision that has not been compacted
 * (discarded). One loop runs for each member, and all loops share one `WatchedRange`: the first to receive an event
 * delivers it, and the others skip it. Events from a gap in which no watch was open arrive late, and are marked so.
 */

import { setTimeout as sleep } from 'node:timers/promises';
import { logIgnoredError } from '../../../base/debug.ts';
import { StackError } from '../../../base/errors.ts';
import { arrayOrEmpty, recordOrEmpty, stringOrEmpty, type UnknownRecord } from '../../../base/fields.ts';
import { reportIfBug } from '../../../base/internal-errors.ts';
import type { EtcdGateway, EtcdRange } from './gateway.ts';

const reopenMs = 250;

/** A key range watched on several members at once. All events up to `deliveredRevision` have been delivered. */
export type WatchedRange = EtcdRange & {
  deliveredRevision: bigint;
  openWatchCount: number;
  /** When the last open watch ended, in monotonic ms; null if one is open or none has been opened yet. */
  lostAt: number | null;
  /** The last gap between watches: it began at the time `since` and ended at the revision `until`. */
  unwatched: { readonly until: bigint; readonly since: number } | null;
};

export type RangeWatchOptions = {
  readonly gateway: EtcdGateway;
  readonly range: WatchedRange;
  readonly signal: AbortSignal;
  readonly maxRetryDelayMs: number;
  /** `lateSince` is set for an event that happened while no watch was open, and is the time when that gap began. */
  readonly onEvent: (event: UnknownRecord, at: number, lateSince: number | undefined) => void;
  /** Called when the watch opens. `brokenAt` is when it was interrupted, in monotonic ms; null on the first open. */
  readonly onOpen: (brokenAt: number | null, result: UnknownRecord) => void;
  readonly onEnd: () => void;
  /** Called when events were missed because etcd compacted the revisions from `from` up to but excluding `to`. */
  readonly onCompacted: (from: bigint, to: bigint) => void;
};

/**
 * Watches a range on one member until aborted. A watch that ends is reopened from the latest revision that any watch of
 * the range has delivered, so that no event is lost or read twice.
 */
export async function watchEtcdRangeWithRetry(options: RangeWatchOptions): Promise<void> {
  const { gateway, range, signal, maxRetryDelayMs, onOpen, onEnd, onCompacted } = options;
  let brokenAt: number | null = null;
  let failures = 0;
  while (!signal.aborted) {
    let wasOpen = false;
    // Set if this watch failed to end an earlier gap, which then keeps its original start time.
    let continuedGapSince: number | null = null;
    const onMessage = (result: UnknownRecord): void => {
      const at = performance.now();
      if (result.created === true) {
        if (range.lostAt !== null) range.unwatched = { until: etcdResponseRevision(result), since: range.lostAt };
        range.openWatchCount += 1;
        range.lostAt = null;
        wasOpen = true;
        failures = 0;
        onOpen(brokenAt, result);
        brokenAt = null;
      }

      const compacted = parseRevision(result.compact_revision);
      if (compacted > range.deliveredRevision + 1n) {
        const from = range.deliveredRevision + 1n;
        range.deliveredRevision = compacted - 1n;
        // etcd cancels a watch that starts at a compacted revision, so this watch has not ended the gap.
        continuedGapSince = range.unwatched?.since ?? null;
        onCompacted(from, compacted);
      }

      // Throw, because otherwise the connection would stay open without a watch.
      if (result.canceled === true)
        throw new StackError('closed.watch-cancelled', `${gateway.subject} cancelled the watch`);
      deliverEvents(options, result, at);
    };

    const request = {
      key: range.key,
      ...(range.range_end !== undefined && { range_end: range.range_end }),
      start_revision: (range.deliveredRevision + 1n).toString(),
      progress_notify: true,
    };
    await gateway
      .watch(request, (result) => !signal.aborted && onMessage(result))
      .catch((error: unknown) => {
        reportIfBug('watch keys in etcd', error);
        logIgnoredError('watch keys in etcd', error);
      });

    if (wasOpen) {
      brokenAt = performance.now();
      range.openWatchCount -= 1;
      if (range.openWatchCount === 0) range.lostAt = continuedGapSince ?? brokenAt;
    }
    if (signal.aborted) return;

    onEnd();
    const pauseMs = Math.min(maxRetryDelayMs, reopenMs * 2 ** failures);
    failures += 1;
    await sleep(pauseMs, undefined, { signal, ref: false }).catch(() => undefined);
  }
}

/** Delivers the events of a message that no other watch of the range has delivered, and advances its revision. */
function deliverEvents({ range, onEvent }: RangeWatchOptions, result: UnknownRecord, at: number): void {
  const alreadyDelivered = range.deliveredRevision;
  const events = arrayOrEmpty(result.events).map(recordOrEmpty);
  for (const event of events) {
    const revision = parseRevision(recordOrEmpty(event.kv).mod_revision);
    if (revision <= alreadyDelivered) continue;
    range.deliveredRevision = maxRevision(range.deliveredRevision, revision);
    const { unwatched } = range;
    const isLate = unwatched !== null && revision <= unwatched.until;
    onEvent(event, at, isLate ? unwatched.since : undefined);
  }

  // A progress notification means that everything up to its revision was delivered. A `created` message does not.
  if (events.length === 0 && result.created !== true) {
    range.deliveredRevision = maxRevision(range.deliveredRevision, etcdResponseRevision(result));
  }
}

/** Returns the store's revision at the time of the response. */
export const etcdResponseRevision = (result: UnknownRecord): bigint =>
  parseRevision(recordOrEmpty(result.header).revision);

const parseRevision = (value: unknown): bigint => BigInt(stringOrEmpty(value) || '0');
const maxRevision = (a: bigint, b: bigint): bigint => (a > b ? a : b);
