import { setTimeout as sleep } from 'node:timers/promises';
import { StackError } from '../../../base/errors.ts';
import { type Fields, fieldsOf, listOf, textOf } from '../../kit/fields.ts';
import type { EtcdGateway, EtcdRange } from './gateway.ts';

const reopenMs = 250;

/** A key range watched on several members at once. All events up to the revision `through` have been delivered. */
export type WatchedRange = EtcdRange & {
  through: bigint;
  /** Number of open watches. */
  standing: number;
  /** When the last open watch ended, in monotonic ms; null if one is open or none has been opened yet. */
  lostAt: number | null;
  /** Revisions up to `until` were written while no watch was open (from `since` on), so their exact time is unknown. */
  late: { readonly until: bigint; readonly since: number } | null;
};

export type StreamOptions = {
  readonly gateway: EtcdGateway;
  readonly range: WatchedRange;
  readonly signal: AbortSignal;
  /** Maximum delay before a retry. */
  readonly patienceMs: number;
  readonly read: (event: Fields, at: number, lateSince: number | undefined) => void;
  /** Called when the watch opens. `brokenAt` is when it was interrupted, in monotonic ms; null on the first open. */
  readonly onOpen: (brokenAt: number | null, result: Fields) => void;
  readonly onEnd: () => void;
  /** Called when etcd has compacted the revisions after `through`; history is only available from `to` on. */
  readonly onCompacted: (from: bigint, to: bigint) => void;
};

/**
 * Watches a range on one member until aborted. A watch that ends is reopened from the latest revision that any watch of
 * the range has delivered, so that no event is lost or read twice.
 */
export async function watchRangeWithRetry(options: StreamOptions): Promise<void> {
  const { gateway, range, signal, patienceMs, read, onOpen, onEnd, onCompacted } = options;
  let brokenAt: number | null = null;
  let failures = 0;
  while (!signal.aborted) {
    let wasOpen = false;
    let unwatchedSince: number | null = null;
    const onMessage = (result: Fields): void => {
      const at = performance.now();
      if (result.created === true) {
        if (range.lostAt !== null) range.late = { until: revisionOf(result), since: range.lostAt };
        range.standing += 1;
        range.lostAt = null;
        wasOpen = true;
        failures = 0;
        onOpen(brokenAt, result);
        brokenAt = null;
      }
      const compacted = textOf(result.compact_revision);
      if (compacted !== '' && compacted !== '0' && BigInt(compacted) > range.through + 1n) {
        const from = range.through + 1n;
        range.through = BigInt(compacted) - 1n;
        unwatchedSince = range.late?.since ?? null;
        onCompacted(from, BigInt(compacted));
      }
      // Throw, because otherwise the connection would stay open without a watch.
      if (result.canceled === true)
        throw new StackError('closed.watch-cancelled', `${gateway.subject} cancelled the watch`);
      const floor = range.through;
      const events = listOf(result.events).map(fieldsOf);
      for (const event of events) {
        const revision = BigInt(textOf(fieldsOf(event.kv).mod_revision) || '0');
        if (revision <= floor) continue;
        range.through = maxRevision(range.through, revision);
        read(event, at, range.late !== null && revision <= range.late.until ? range.late.since : undefined);
      }
      // A progress notification means that everything up to its revision was delivered. A `created` message does not.
      if (events.length === 0 && result.created !== true) {
        range.through = maxRevision(range.through, revisionOf(result));
      }
    };
    const request = { key: range.key, ...(range.range_end === undefined ? {} : { range_end: range.range_end }) };
    const from = { start_revision: (range.through + 1n).toString(), progress_notify: true };
    await gateway
      .watch({ ...request, ...from }, (result) => !signal.aborted && onMessage(result))
      .catch(() => undefined);
    if (wasOpen) {
      brokenAt = performance.now();
      range.standing -= 1;
      if (range.standing === 0) range.lostAt = unwatchedSince ?? brokenAt;
    }
    if (signal.aborted) return;
    onEnd();
    const pauseMs = Math.min(patienceMs, reopenMs * 2 ** failures++);
    await sleep(pauseMs, undefined, { signal, ref: false }).catch(() => undefined);
  }
}

/** Returns the store's revision at the time of the response. */
export const revisionOf = (result: Fields): bigint => BigInt(textOf(fieldsOf(result.header).revision) || '0');
const maxRevision = (a: bigint, b: bigint): bigint => (a > b ? a : b);
