/**
 * Evaluates what a client of `paws-top measure` has recorded. It finds the periods that the report lists (read outages,
 * slow writes, and the states of the open connection), and decides whether the writes moved to another server.
 * Pure. Input times are monotonic ms, and a period's start is in ms since the user's command began.
 */

import { median } from '../../base/median.ts';
import { assessAvailability, type Interval, lengthOf } from '../../ledger/outages.ts';
import { chooseOutageRules, toGap } from '../../ledger/tally.ts';
import type { ClientResult, ConnectionPeriod, Gap, Period, ServerChange } from '../../model/drills/client.ts';
import type { WriteAttempt } from '../../model/drills/ledger.ts';
import type { TimedAttempt } from '../../model/drills/outage.ts';
import type { ServerIdentity } from '../../systems/contract/drills/client-route.ts';
import type { ServerSighting } from './client.ts';
import { serverKeyOf } from './client-writer.ts';
import type { ConnectionState } from './open-connection.ts';

/** The measured time. It begins when the user's command starts (`injectedAt`), and ends with the test writes (`to`). */
export type MeasuredSpan = { readonly injectedAt: number; readonly to: number };

/** A write is slow if it takes longer than `minMs`, and longer than `factor` times the median before the command. */
const unusualLatency = { factor: 5, minMs: 250 };

const toPeriod = (interval: Interval, { injectedAt }: MeasuredSpan): Period => ({
  startMs: Math.round(interval.start - injectedAt),
  durationMs: Math.round(lengthOf(interval)),
});

/** Finds the outages of the test reads, given the times at which reads ended and the usual interval between them. */
export function findReadOutages(
  { acked, failed }: Readonly<Record<'acked' | 'failed', readonly number[]>>,
  writes: readonly WriteAttempt[],
  span: MeasuredSpan,
  readIntervalMs: number,
): Gap[] {
  const toAttempts = (times: readonly number[], outcome: TimedAttempt['outcome']): TimedAttempt[] =>
    times.map((at) => ({ sentAt: at, endedAt: at, outcome, why: null }));
  // A read is made on a write's new connection. So whenever a problem of paws-top itself, such as an expired password,
  // prevented a write, it prevented a read too. Adding those attempts keeps that time from counting as an outage.
  const prevented = writes.filter(({ ownTrouble }) => ownTrouble !== undefined);
  const reads = [...toAttempts(acked, 'acked'), ...toAttempts(failed, 'failed'), ...prevented];
  const rules = chooseOutageRules(reads, {
    ...span,
    from: span.injectedAt,
    perSecond: 1000 / readIntervalMs,
    isUserFault: true,
  });
  return assessAvailability(reads, rules).outages.map((outage) => toGap(outage, span.injectedAt));
}

/** Returns the periods in which writes were acknowledged unusually slowly. Overlapping slow writes form one period. */
export function findSlowPeriods(attempts: readonly WriteAttempt[], span: MeasuredSpan): ClientResult['slowPeriods'] {
  const acked = attempts.filter(({ outcome }) => outcome === 'acked');
  const latencyOf = ({ sentAt, endedAt }: WriteAttempt): number => (endedAt ?? sentAt) - sentAt;
  const ackedBeforeCommand = acked.filter(({ sentAt }) => sentAt < span.injectedAt);
  const usualMs = median(ackedBeforeCommand.map(latencyOf)) ?? 0;
  const slowMs = Math.max(unusualLatency.minMs, unusualLatency.factor * usualMs);
  const slow = acked.filter((attempt) => latencyOf(attempt) > slowMs && (attempt.endedAt ?? 0) > span.injectedAt);

  const merged: { start: number; end: number; slowestMs: number }[] = [];
  for (const attempt of slow.sort((a, b) => a.sentAt - b.sentAt)) {
    const next = { start: attempt.sentAt, end: attempt.endedAt ?? 0, slowestMs: latencyOf(attempt) };
    const last = merged.at(-1);
    if (last === undefined || next.start > last.end) {
      merged.push(next);
      continue;
    }

    last.end = Math.max(last.end, next.end);
    last.slowestMs = Math.max(last.slowestMs, next.slowestMs);
  }
  return merged.map((period) => ({ ...toPeriod(period, span), slowestMs: Math.round(period.slowestMs) }));
}

/** Returns one period for each state (`fate`) of the connection that was kept open. A state lasts until the next one. */
export function toConnectionPeriods(states: readonly ConnectionState[], span: MeasuredSpan): ConnectionPeriod[] {
  return states.map(({ fate, at, why }, index) => {
    const end = Math.max(at, states[index + 1]?.at ?? span.to);
    return { fate, ...toPeriod({ start: at, end }, span), why };
  });
}

/**
 * Tells a failover (`changed`) from a restart, for two server processes that acknowledged writes one after the other.
 * If the second was already running while the first still answered, it is another server, even if NAT or a pooler gives
 * it the same name. If it started later under a new name, it may be another server, or the first at a new address.
 */
function classifySuccessor(previous: ServerSighting, { server, firstAt }: ServerSighting): ServerChange {
  const { name, uptimeMs } = server;
  // An uptime that is longer than this proves that both processes ran at the same time.
  const sincePreviousAnsweredMs = firstAt - previous.aliveAt;
  if (name === previous.server.name) return (uptimeMs ?? 0) > sincePreviousAnsweredMs ? 'changed' : 'restarted';
  // Without an uptime, the new name is the only evidence.
  if (uptimeMs === null) return 'changed';

  // An uptime in whole seconds may have been rounded down, so allow for one more second.
  const roundingMs = uptimeMs % 1_000 === 0 ? 1_000 : 0;
  return uptimeMs + roundingMs > sincePreviousAnsweredMs ? 'changed' : 'unknown';
}

/** If the writes moved several times, the result is the first of these that applies to any of the moves. */
const changesByPriority = ['changed', 'unknown', 'restarted'] as const;

/**
 * Returns whether the writes moved to another server at any time, even if they moved back later. `sightings` has the
 * server processes that acknowledged writes, in the order of their first acknowledgement. `final` is the one from which
 * the writes were read back.
 */
export function classifyServerChange(sightings: readonly ServerSighting[], final: ServerIdentity | null): ServerChange {
  const changes = sightings.slice(1).map((next, index) => classifySuccessor(sightings[index] ?? next, next));
  const strongest = changesByPriority.find((change) => changes.includes(change));
  if (strongest !== undefined) return strongest;

  // At most one server was seen. Without an `instance`, which changes with each start, a restart would go unnoticed.
  const [only] = sightings;
  if (only === undefined || final === null || final.instance === null) return 'unknown';
  return serverKeyOf(final) === serverKeyOf(only.server) ? 'stayed' : 'unknown';
}
