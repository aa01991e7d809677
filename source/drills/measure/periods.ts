/** Turns a client's records into periods. Pure. Input times are monotonic ms. */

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

/** From the start of the command until writing ended. */
export type MeasuredSpan = { readonly injectedAt: number; readonly to: number };

const unusualLatency = { factor: 5, minMs: 250 };

const toPeriod = (interval: Interval, { injectedAt }: MeasuredSpan): Period => ({
  startMs: Math.round(interval.start - injectedAt),
  durationMs: Math.round(lengthOf(interval)),
});

/** `acked` and `failed` are the times at which reads ended. They share their connections with the `writes`. */
export function findReadOutages(
  { acked, failed }: Readonly<Record<'acked' | 'failed', readonly number[]>>,
  writes: readonly WriteAttempt[],
  span: MeasuredSpan,
  periodMs: number,
): Gap[] {
  const toAttempts = (times: readonly number[], outcome: TimedAttempt['outcome']): TimedAttempt[] =>
    times.map((at) => ({ sentAt: at, endedAt: at, outcome, why: null }));
  const prevented = writes.filter(({ ownTrouble }) => ownTrouble !== undefined);
  const reads = [...toAttempts(acked, 'acked'), ...toAttempts(failed, 'failed'), ...prevented];
  const rules = chooseOutageRules(reads, {
    ...span,
    from: span.injectedAt,
    perSecond: 1000 / periodMs,
    isUserFault: true,
  });
  return assessAvailability(reads, rules).outages.map((outage) => toGap(outage, span.injectedAt));
}

/** Merges the slow writes that overlap. */
export function findSlowPeriods(attempts: readonly WriteAttempt[], span: MeasuredSpan): ClientResult['slowPeriods'] {
  const acked = attempts.filter(({ outcome }) => outcome === 'acked');
  const latencyOf = ({ sentAt, endedAt }: WriteAttempt): number => (endedAt ?? sentAt) - sentAt;
  const usualMs = median(acked.filter(({ sentAt }) => sentAt < span.injectedAt).map(latencyOf)) ?? 0;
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

export function toConnectionPeriods(states: readonly ConnectionState[], span: MeasuredSpan): ConnectionPeriod[] {
  return states.map(({ fate, at, why }, index) => {
    const end = Math.max(at, states[index + 1]?.at ?? span.to);
    return { fate, ...toPeriod({ start: at, end }, span), why };
  });
}

/**
 * A server that was already running while the previous one still answered cannot be its restart, even if NAT or a
 * pooler gives both the same address. One that started later at a new address may be either: a recreated pod has one.
 */
function classifySuccessor(previous: ServerSighting, { server, firstAt }: ServerSighting): ServerChange {
  const { name, uptimeMs } = server;
  const silentMs = firstAt - previous.aliveAt;
  if (name === previous.server.name) return (uptimeMs ?? 0) > silentMs ? 'changed' : 'restarted';
  if (uptimeMs === null) return 'changed';

  // An uptime in whole seconds was rounded down, which must not hide a replica that started shortly before.
  const roundingMs = uptimeMs % 1_000 === 0 ? 1_000 : 0;
  return uptimeMs + roundingMs > silentMs ? 'changed' : 'unknown';
}

/** A change counts even if the first server came back later. */
export function classifyServerChange(sightings: readonly ServerSighting[], final: ServerIdentity | null): ServerChange {
  const changes = sightings.slice(1).map((next, index) => classifySuccessor(sightings[index] ?? next, next));
  const strongest = (['changed', 'unknown', 'restarted'] as const).find((change) => changes.includes(change));
  if (strongest !== undefined) return strongest;

  const [only] = sightings;
  if (only === undefined || final === null || final.instance === null) return 'unknown';
  return serverKeyOf(final) === serverKeyOf(only.server) ? 'stayed' : 'unknown';
}
