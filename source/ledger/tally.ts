/** Derives a report's figures from the test writes: downtime, lost writes, split brain, and the histogram for the chart. */
import { median } from '../base/median.ts';
import type { Gap, Outage, WriteAvailability } from '../model/drills/client.ts';
import type { WriteAttempt, WriteCounts, WriteHistogram } from '../model/drills/ledger.ts';
import type { LossUnknown, TimedAttempt } from '../model/drills/outage.ts';
import type { SystemDrillResult } from '../model/drills/report.ts';
import { type Availability, assessAvailability, type FoundOutage, lengthOf, type OutageRules } from './outages.ts';

type WriteHistory = {
  readonly attempts: readonly WriteAttempt[];
  /** The write IDs returned by the final read; null if there was no final read. */
  readonly read: ReadonlySet<string> | null;
  /** Why missing writes may not be lost. If set, `read` is ignored, and all acknowledged writes count as stored. */
  readonly lossUnknown?: LossUnknown | undefined;
  /** null if no fault was injected; the whole period is then evaluated. */
  readonly injectedAt: number | null;
  /** When writing began and ended. */
  readonly from: number;
  readonly to: number;
  readonly perSecond?: number;
  /** The fault is intermittent: recovery is the first durable write, and later gaps count only toward the outage. */
  readonly isIntermittent?: boolean;
  /** When healing began; absent or null if there was nothing to undo. */
  readonly healingAt?: number | null;
  /** The user's command began at `injectedAt`, and may cause its fault at any later time, however briefly. */
  readonly isUserFault?: boolean;
  /** The writes take turns among members, so one member's error is no outage of the cluster. */
  readonly isMultiWriter?: boolean;
};

export type WriteTally = {
  readonly outageMs: number | null;
  readonly outages: readonly Outage[];
  /** The outages as an application saw them: an acknowledged write counts as a success even if it is lost later. */
  readonly serviceOutages: readonly FoundOutage[];
  readonly availability: WriteAvailability;
  /** Writes had resumed, but were failing again at the end. */
  readonly hasRelapsed: boolean;
  /** When writes recovered, in monotonic ms; null if they did not recover or the time is unknown. */
  readonly writableAt: number | null;
  readonly writes: Omit<SystemDrillResult['writes'], 'durability'>;
  readonly lost: readonly { readonly id: string; readonly member: string; readonly ackedAt: number }[];
  readonly twoPrimariesMs: number;
};

type Ack = { readonly id: string; readonly member: string; readonly at: number };

/** How long test writes must succeed to count as steady. */
const writeSteadyMs = 1_000;
const maxReportedOutages = 100;

/**
 * Computes downtime and data loss from the write attempts and the final read. An acknowledged write missing from the
 * read is lost and does not count as availability, so split brain shows up as data loss. A write is unexpected if it
 * was read but was never attempted or definitely failed. Without a final read, these counts and the downtime are null,
 * and every acknowledged write is assumed to have survived.
 */
export function tallyWrites(history: WriteHistory): WriteTally {
  const { injectedAt, lossUnknown } = history;
  const read = lossUnknown === undefined ? history.read : null;
  // `ownTrouble` marks an attempt that failed because of paws-top itself, and so says nothing about the server.
  const attempts = history.attempts.filter(({ ownTrouble }) => ownTrouble === undefined);
  const acks = listAcks(attempts);
  const lost = read === null ? [] : acks.filter(({ id }) => !read.has(id));
  const lostIds = new Set(lost.map(({ id }) => id));

  const rules = chooseOutageRules(history.attempts, history);
  const firstAcks = listFirstAcks(acks);
  const relevant = history.attempts.map((attempt) => discountMemberError(attempt, history, firstAcks));
  const surviving = relevant.filter(({ id }) => !lostIds.has(id));
  // `served` is the availability that clients saw at the time. In `durable`, a write that was lost later is no success.
  const served = assessAvailability(relevant, rules);
  const durable = lost.length === 0 ? served : assessAvailability(surviving, rules);
  const outages = durable.outages.map((outage) => toOutage(outage, lost, rules));
  const writableAt = findWritableAt(durable, history, rules);
  const ownTrouble = summarizeOwnTrouble(durable);

  const wasRead = history.read !== null || lossUnknown !== undefined;
  // Downtime needs a starting point: either the start of the user's command, or a write that survived.
  const canMeasureDowntime = history.isUserFault || acks.length > lost.length;
  const mayHideLongerOutage = durable.untested.some((gap) => lengthOf(gap) > durable.downtimeMs);
  return {
    outageMs: wasRead && canMeasureDowntime && !mayHideLongerOutage ? Math.round(durable.downtimeMs) : null,
    outages,
    serviceOutages: served.outages,
    availability: {
      outages: outages.slice(0, maxReportedOutages),
      unavailableMs: Math.round(served.downtimeMs),
      lostSpanMs: read === null ? null : Math.round(measureLostSpanMs(acks, lostIds)),
      recoveredMs: durable.recoveredAt === null ? null : Math.round(durable.recoveredAt - rules.faultAt),
      ending: durable.ending,
      ...(ownTrouble && { ownTrouble }),
    },
    hasRelapsed: hasRelapsed(served, writableAt !== null, rules),
    writableAt,
    writes: {
      ...countAttempts(attempts),
      lost: read === null ? null : lost.length,
      ...(lossUnknown && { lossUnknown }),
      unexpected: read === null ? null : countUnexpected(read, attempts),
      recovered: read === null ? null : attempts.filter((write) => isIndeterminate(write) && read.has(write.id)).length,
      viaOldPrimary: countAttempts(
        attempts.filter((write) => write.isToOldPrimary && endedAfterInjection(write, injectedAt)),
      ),
    },
    lost: lost.map(({ id, member, at }) => ({ id, member, ackedAt: at })),
    twoPrimariesMs: measureSplitBrainMs(acks, injectedAt),
  };
}

/** Without an error, a gap is an outage only if it is this many times longer than usual, and exceeds a minimum. */
const unusualGap = { factor: 5, minDrillMs: 250, minUserFaultMs: 30 };

/** Derives the tolerated gap from the rate of the attempts, and from the usual gap between successes before the fault. */
export function chooseOutageRules(
  attempts: readonly TimedAttempt[],
  { injectedAt, from, to, perSecond = 20, isUserFault }: Omit<WriteHistory, 'attempts' | 'read'>,
): OutageRules {
  const faultAt = injectedAt ?? from;
  const ackTimes = attempts.filter(({ outcome }) => outcome === 'acked').map(({ endedAt }) => endedAt ?? faultAt);
  const before = ackTimes.filter((at) => at < faultAt).sort((a, b) => a - b);
  const gapsBeforeMs = before.slice(1).map((at, index) => at - (before[index] ?? at));
  const usualMs = median(gapsBeforeMs) ?? 0;
  const intervalMs = 1000 / perSecond;
  const minMs = isUserFault ? unusualGap.minUserFaultMs : unusualGap.minDrillMs;
  const toleratedGapMs = Math.max(minMs, unusualGap.factor * Math.max(intervalMs, usualMs));
  return { faultAt, to, toleratedGapMs, steadyMs: writeSteadyMs };
}

/** Treats a failed write as still pending if a client could have written to another member instead. */
function discountMemberError(
  attempt: WriteAttempt,
  { isMultiWriter }: WriteHistory,
  firstAcks: readonly Ack[],
): WriteAttempt {
  if (attempt.outcome === 'acked') return attempt;
  const { member, sentAt, endedAt } = attempt;
  // The last attempt on a dead leader may fail just after its successor's first write.
  const wasOvertaken = firstAcks.some(
    (ack) => ack.member !== member && ack.at >= sentAt && ack.at <= (endedAt ?? sentAt),
  );
  const hasAlternative = isMultiWriter || attempt.isToOldPrimary || wasOvertaken;
  return hasAlternative ? { ...attempt, outcome: null, isUnanswered: false } : attempt;
}

/** Returns each member's first acknowledgement, which marks the moment at which it took over. */
function listFirstAcks(acks: readonly Ack[]): readonly Ack[] {
  const byMember = new Map<string, Ack>();
  for (const ack of acks) if (!byMember.has(ack.member)) byMember.set(ack.member, ack);
  return [...byMember.values()];
}

export const toGap = (outage: FoundOutage, faultAt: number): Gap => ({
  startMs: Math.round(outage.start - faultAt),
  durationMs: Math.round(lengthOf(outage)),
  isOngoing: outage.isOngoing,
});

function toOutage(outage: FoundOutage, lost: readonly Ack[], { faultAt }: OutageRules): Outage {
  const { start, end, errors, why, ownTrouble, minMs } = outage;
  // The only writes that were acknowledged during an outage are those that were lost. They split the outage into parts
  // without any acknowledgement, and `unavailableMs` is the longest part.
  const times = [...lost.filter(({ at }) => at > start && at < end).map(({ at }) => at), end];
  const unavailableMs = times.reduce((max, at, index) => Math.max(max, at - (times[index - 1] ?? start)), 0);
  return {
    ...toGap(outage, faultAt),
    unavailableMs: Math.round(unavailableMs),
    errors,
    why,
    ...(ownTrouble && { minMs: Math.round(minMs) }),
  };
}

/** Returns the longest span of consecutive lost writes on one member. In a split brain, other members lose none. */
function measureLostSpanMs(acks: readonly Ack[], lostIds: ReadonlySet<string>): number {
  const firstLostAt = new Map<string, number>();
  let longestMs = 0;
  for (const { id, member, at } of acks) {
    if (!lostIds.has(id)) firstLostAt.delete(member);
    else if (!firstLostAt.has(member)) firstLostAt.set(member, at);
    longestMs = Math.max(longestMs, at - (firstLostAt.get(member) ?? at));
  }
  return longestMs;
}

function summarizeOwnTrouble({ outages, untested }: Availability): WriteAvailability['ownTrouble'] {
  const troubles = [...outages, ...untested].flatMap(({ ownTrouble }) => ownTrouble ?? []);
  // Prefer any cause to a stall, which the report's note on the host's load already mentions.
  const trouble = troubles.findLast(({ cause }) => cause !== 'stall') ?? troubles[0];
  if (!trouble) return undefined;
  return {
    ...trouble,
    minOutageMs: Math.round(outages.reduce((max, { minMs }) => Math.max(max, minMs), 0)),
    untestedMs: Math.round(untested.reduce((sum, gap) => sum + lengthOf(gap), 0)),
  };
}

/** A gap up to `maxStallMs` long that begins later than `lateStallAfterMs` after the fault is a stall of a busy machine. */
const maxStallMs = 1_000;
const lateStallAfterMs = 5_000;

/** Whether writes had resumed after the fault, but were failing again when the measurement ended. */
function hasRelapsed({ outages, ending }: Availability, hasResumed: boolean, { to, steadyMs }: OutageRules): boolean {
  const serious = outages.filter((outage) => outage.errors > 0 || lengthOf(outage) > maxStallMs);
  const last = serious.at(-1);
  if (last === undefined || ending === 'unknown') return false;

  const hasEarlierOutage = serious.length > 1;
  if (last.isOngoing) return hasResumed || hasEarlierOutage;
  // A last write that was slow, but acknowledged, is no relapse.
  return hasEarlierOutage && last.errors > 0 && last.start > to - steadyMs;
}

/**
 * Writes resumed at the end of the longest outage that the fault caused. A later one, as when the old leader returns,
 * counts only toward the downtime, unless it lasts until the end.
 */
function findWritableAt(found: Availability, history: WriteHistory, rules: OutageRules): number | null {
  if (found.ending === 'down') return null;

  function isCausedByFault(outage: FoundOutage): boolean {
    if (outage.isOngoing || history.isUserFault) return true;
    const isLateStall = lengthOf(outage) <= maxStallMs && outage.start > rules.faultAt + lateStallAfterMs;
    return !isLateStall && outage.start < (history.healingAt ?? Number.POSITIVE_INFINITY);
  }

  const [longest] = found.outages.filter(isCausedByFault).sort((a, b) => lengthOf(b) - lengthOf(a));
  if (longest?.isOngoing) return null;
  return longest === undefined || history.isIntermittent ? found.firstSuccessAt : longest.end;
}

/** Counts attempts by outcome. Attempts still in flight count as indeterminate. */
function countAttempts(attempts: readonly WriteAttempt[]): WriteCounts {
  const count = (wanted: (attempt: WriteAttempt) => boolean) => attempts.filter(wanted).length;
  return {
    attempted: attempts.length,
    acked: count(({ outcome }) => outcome === 'acked'),
    failed: count(({ outcome }) => outcome === 'failed'),
    indeterminate: count(isIndeterminate),
  };
}

const isIndeterminate = ({ outcome }: WriteAttempt): boolean => outcome === null || outcome === 'indeterminate';

/** Whether the attempt ended after the injection. Before that, its target was still the current primary. */
const endedAfterInjection = ({ endedAt }: WriteAttempt, injectedAt: number | null): boolean =>
  endedAt === null || injectedAt === null || endedAt >= injectedAt;

function listAcks(attempts: readonly WriteAttempt[]): Ack[] {
  const acks: Ack[] = [];
  for (const { id, member, endedAt, outcome } of attempts) {
    if (outcome === 'acked' && endedAt !== null) acks.push({ id, member, at: endedAt });
  }
  return acks.sort((a, b) => a.at - b.at);
}

function countUnexpected(read: ReadonlySet<string>, attempts: readonly WriteAttempt[]): number {
  const possible = new Set(attempts.filter(({ outcome }) => outcome !== 'failed').map(({ id }) => id));
  return [...read].filter((id) => !possible.has(id)).length;
}

/**
 * Returns the duration of the longest split brain. It runs from the new primary's first acknowledgement to the old
 * primary's last. Acknowledgements after the new primary's last one are ignored, since they indicate a switch back.
 * Returns 0 if several members accepted writes before the injection (as in etcd), because there is no single primary.
 */
function measureSplitBrainMs(acks: readonly Ack[], injectedAt: number | null): number {
  const earlierWriters = new Set(
    acks.filter(({ at }) => injectedAt === null || at < injectedAt).map(({ member }) => member),
  );
  if (earlierWriters.size > 1) return 0;

  const members = [...new Set(acks.map(({ member }) => member))]; // in the order of their first acknowledgement
  let longestMs = 0;
  for (const [index, oldPrimary] of members.entries()) {
    for (const successor of members.slice(index + 1)) {
      const firstAt = acks.find(({ member }) => member === successor)?.at ?? 0;
      const lastAt = acks.findLast(({ member }) => member === successor)?.at ?? 0;
      const staleAck = acks.findLast(({ member, at }) => member === oldPrimary && at > firstAt && at < lastAt);
      if (staleAck !== undefined) longestMs = Math.max(longestMs, staleAck.at - firstAt);
    }
  }
  return longestMs;
}

type HistogramOptions = {
  readonly from: number;
  /** Pads the histogram with empty slices up to this time. */
  readonly to?: number;
  readonly sliceMs: number;
  readonly injectedAt: number;
};

/**
 * Counts attempts per time slice as an application would see them: acknowledged writes by arrival time, others by send
 * time. Writes to the old primary are ignored once another member acknowledges, as they no longer reflect availability.
 */
export function buildWriteHistogram(
  attempts: readonly WriteAttempt[],
  { from, to = from, sliceMs, injectedAt }: HistogramOptions,
): WriteHistogram {
  const histogram = { acked: [] as number[], failed: [] as number[], indeterminate: [] as number[] };

  const padTo = (slices: number) => {
    for (const counts of Object.values(histogram)) while (counts.length < slices) counts.push(0);
  };

  padTo(Math.ceil((to - from) / sliceMs));
  const oldPrimaries = new Set(attempts.filter(({ isToOldPrimary }) => isToOldPrimary).map(({ member }) => member));
  const successor = listAcks(attempts).find(({ member, at }) => at >= injectedAt && !oldPrimaries.has(member));
  const takeoverAt = successor?.at ?? Number.POSITIVE_INFINITY;

  for (const { outcome, sentAt, endedAt, isToOldPrimary, ownTrouble } of attempts) {
    if (ownTrouble !== undefined) continue;
    const at = outcome === 'acked' ? (endedAt ?? sentAt) : sentAt;
    if (outcome === null || at < from || (isToOldPrimary && at > takeoverAt)) continue;
    const slice = Math.floor((at - from) / sliceMs);
    padTo(slice + 1);
    histogram[outcome][slice] = (histogram[outcome][slice] ?? 0) + 1;
  }
  return { sliceMs, fromMs: from - injectedAt, ...histogram };
}

/** Adds the lost writes to a histogram, each in the time slice in which it was acknowledged. */
export function markLostWrites(lane: WriteHistogram, tally: WriteTally, injectedAt: number): WriteHistogram {
  if (tally.lost.length === 0) return lane;

  const lost = lane.acked.map(() => 0);
  for (const { ackedAt } of tally.lost) {
    const slice = Math.floor((ackedAt - injectedAt - lane.fromMs) / lane.sliceMs);
    if (slice in lost) lost[slice] = (lost[slice] ?? 0) + 1;
  }
  return { ...lane, lost };
}
