/**
 * Defines outage and recovery, for test writes, reads and application checks. An outage is a gap between two successes
 * that contains an error or is longer than tolerated. Times are monotonic ms.
 * "Own trouble" is a problem of paws-top itself, such as expired credentials, that kept it from testing the service.
 */
import type { Ending, OwnTrouble, TimedAttempt } from '../model/drills/outage.ts';

export type Interval = { readonly start: number; readonly end: number };
export const lengthOf = ({ start, end }: Interval): number => end - start;

export type OutageRules = {
  /** Gaps that ended before this time are ignored. */
  readonly faultAt: number;
  /** When the attempts ended, or the present time while they go on. */
  readonly to: number;
  /** A gap without an error is an outage only if it is longer than this. */
  readonly toleratedGapMs: number;
  /** For how long attempts must succeed, after the fault and after the last failure, to count as steady. */
  readonly steadyMs: number;
};

export type FoundOutage = Interval & {
  /** No success followed it. */
  readonly isOngoing: boolean;
  /** The number of attempts that got an error, and the first error. With none, the attempts only waited. */
  readonly errors: number;
  readonly why: string | null;
  /** Own trouble that hid the outage's start or end. The outage then lasted between `minMs` and the whole interval. */
  readonly ownTrouble: OwnTrouble | null;
  readonly minMs: number;
};

/** The outages that a series of attempts shows, and how the series ended. */
export type Availability = {
  readonly outages: readonly FoundOutage[];
  /** The gaps that only paws-top's own trouble explains. They are neither outages nor proof of service. */
  readonly untested: readonly (Interval & { readonly ownTrouble: OwnTrouble })[];
  /**
   * The longest gap between successes, even if it is too short for an outage. Gaps with failed attempts add up until the
   * service is steady, because an occasional success is no recovery. Untested gaps are left out.
   */
  readonly downtimeMs: number;
  /** The gaps that add up to `downtimeMs`. */
  readonly downtimeGaps: readonly Interval[];
  readonly firstSuccessAt: number | null;
  /** The end of the last outage or, without one, the first success after the fault. Null unless the ending is steady. */
  readonly recoveredAt: number | null;
  readonly ending: Ending;
};

/** The time between two successes. `closedBy` is the second one, or null if the gap lasted until the end. */
type Gap = Interval & { readonly closedBy: TimedAttempt | null };

/** A final outage that is shorter than this may be a single failure, or a stall of a busy machine. */
const minDownMs = 1_000;

const budgetTrouble: OwnTrouble = {
  cause: 'connection-budget',
  text: 'every connection that paws-top allows itself was waiting for an answer',
};
const stallTrouble: OwnTrouble = { cause: 'stall', text: 'its own process was stalled' };

const endOf = ({ sentAt, endedAt }: TimedAttempt): number => endedAt ?? sentAt;
const isSuccess = ({ outcome }: TimedAttempt): boolean => outcome === 'acked';
const isError = ({ outcome, isUnanswered, ownTrouble }: TimedAttempt): boolean =>
  outcome !== null && outcome !== 'acked' && !isUnanswered && ownTrouble === undefined;

/** Examines each gap between two successes, and decides whether it was an outage. The attempts may be in any order. */
export function assessAvailability(attempts: readonly TimedAttempt[], rules: OutageRules): Availability {
  const successes = attempts.filter(isSuccess).sort((a, b) => endOf(a) - endOf(b));
  const errors = attempts.filter(isError);
  const unsuccessful = attempts.filter((attempt) => !isSuccess(attempt));
  const takeErrors = createSweep(errors, endOf);
  const takeUnanswered = createSweep(listFrequentlyUnanswered(attempts, rules), ({ sentAt }) => sentAt);
  const takeUnsuccessful = createSweep(unsuccessful, ({ sentAt }) => sentAt);

  const outages: FoundOutage[] = [];
  const untested: Availability['untested'][number][] = [];
  const failingGaps: Interval[] = [];
  let longestGap: readonly Interval[] = [];
  // Whether own trouble hid the state of the service at the end. Each gap overwrites it, so the last gap decides.
  let isEndHidden = false;
  for (const gap of listGaps(successes, rules)) {
    const { start, end } = gap;
    // Skip errors of requests that were sent well before this gap, because they belong to an earlier outage.
    const errorsInGap = takeErrors(gap).filter(({ sentAt }) => sentAt > start - rules.toleratedGapMs);
    const unanswered = takeUnanswered(gap);
    // In a short gap, frequent unanswered attempts count as errors. A longer gap is an outage even without errors.
    if (lengthOf(gap) <= rules.toleratedGapMs && gap.closedBy !== null) errorsInGap.push(...unanswered);
    const isOutage = (ms: number): boolean => errorsInGap.length > 0 || ms > rules.toleratedGapMs;
    const { tested, ownTrouble } = findTestedPart(gap, takeUnsuccessful(gap), rules);
    // If paws-top ran out of connections, the gap still counts, because they were all waiting for the server.
    const isExcused = ownTrouble !== null && ownTrouble.cause !== 'connection-budget';
    const isOngoing = gap.closedBy === null;
    isEndHidden = isOngoing && isExcused && tested.end < end;

    if (isExcused && !isOutage(lengthOf(tested))) {
      untested.push({ start, end, ownTrouble });
      continue;
    }

    longestGap = chooseLonger(longestGap, [gap]);
    if (!isOutage(lengthOf(gap))) continue;
    if (errorsInGap.length + unanswered.length > 0) failingGaps.push(gap);
    const why = errorsInGap[0]?.why ?? null;
    const outage = { start, end, isOngoing, errors: errorsInGap.length, why, ownTrouble, minMs: lengthOf(tested) };
    outages.push(discountStall(outage, gap.closedBy?.stalledMs ?? 0));
  }

  const firstSuccessAt = successes.find((success) => endOf(success) >= rules.faultAt)?.endedAt ?? null;
  const ending = isEndHidden ? 'unknown' : classifyEnding(outages.at(-1), successes, errors, rules);
  const recoveredAt = ending === 'steady' ? (outages.at(-1)?.end ?? firstSuccessAt) : null;
  const downtimeGaps = listSeries(failingGaps, rules).reduce(chooseLonger, longestGap);
  return { outages, untested, downtimeMs: sumLengths(downtimeGaps), downtimeGaps, firstSuccessAt, recoveredAt, ending };
}

const sumLengths = (gaps: readonly Interval[]): number => gaps.reduce((sum, gap) => sum + lengthOf(gap), 0);

const chooseLonger = (a: readonly Interval[], b: readonly Interval[]): readonly Interval[] =>
  sumLengths(b) > sumLengths(a) ? b : a;

/** Groups the gaps that are less than `steadyMs` apart. */
function listSeries(gaps: readonly Interval[], { steadyMs }: OutageRules): readonly (readonly Interval[])[] {
  const series: Interval[][] = [];
  let previousEnd = Number.NEGATIVE_INFINITY;
  for (const gap of gaps) {
    if (gap.start - previousEnd >= steadyMs) series.push([]);
    series.at(-1)?.push(gap);
    previousEnd = gap.end;
  }
  return series;
}

/** Unanswered attempts matter from this count and share within `steadyMs`. A busy machine explains fewer. */
const unansweredThreshold = { minCount: 3, minShare: 0.3 };

/** Lists the unanswered attempts that are too frequent for chance, as when one server behind a balancer is silent. */
function listFrequentlyUnanswered(attempts: readonly TimedAttempt[], { steadyMs }: OutageRules): TimedAttempt[] {
  const sent = attempts.filter(({ ownTrouble }) => ownTrouble === undefined).sort((a, b) => a.sentAt - b.sentAt);
  const frequent: TimedAttempt[] = [];
  // A sliding window holds the attempts of the last `steadyMs`. `count` is the number of unanswered ones in it.
  let windowStart = 0;
  let count = 0;
  for (const [index, attempt] of sent.entries()) {
    if (!attempt.isUnanswered) continue;
    count += 1;
    for (; (sent[windowStart] ?? attempt).sentAt < attempt.sentAt - steadyMs; windowStart++) {
      if (sent[windowStart]?.isUnanswered) count -= 1;
    }
    const share = count / (index - windowStart + 1);
    if (count >= unansweredThreshold.minCount && share >= unansweredThreshold.minShare) frequent.push(attempt);
  }
  return frequent;
}

/** Subtracts a stall of paws-top from `minMs` if it makes up at least half of an outage without errors. */
function discountStall(outage: FoundOutage, stalledMs: number): FoundOutage {
  if (outage.errors > 0 || outage.ownTrouble !== null || stalledMs < lengthOf(outage) / 2) return outage;
  return { ...outage, ownTrouble: stallTrouble, minMs: Math.max(0, lengthOf(outage) - stalledMs) };
}

/** Yields the gaps between successes after the fault. If no success came before, the first starts at the fault. */
function* listGaps(successes: readonly TimedAttempt[], { faultAt, to }: OutageRules): Generator<Gap> {
  let start = faultAt;
  for (const success of successes) {
    const end = endOf(success);
    if (end > faultAt) yield { start, end, closedBy: success };
    if (end >= to) return;
    start = end;
  }
  yield { start, end: Math.max(start, to), closedBy: null };
}

/**
 * Returns a function that returns the attempts within an interval. The intervals must be asked for in order, because each
 * call discards the attempts up to its interval's end, so that no later call has to search them again.
 */
function createSweep(attempts: readonly TimedAttempt[], timeOf: (attempt: TimedAttempt) => number) {
  const latestFirst = attempts.toSorted((a, b) => timeOf(a) - timeOf(b)).reverse();
  return ({ start, end }: Interval): TimedAttempt[] => {
    const firstIndex = latestFirst.findLastIndex((attempt) => timeOf(attempt) > end) + 1;
    const taken = latestFirst.splice(firstIndex).reverse();
    return taken.filter((attempt) => timeOf(attempt) >= start);
  };
}

/**
 * Returns the part of a gap in which the service was really tested, by trimming own trouble from both ends. The service
 * counts as down between two real failures, and while the attempt that closed the gap was waiting.
 */
function findTestedPart({ start, end, closedBy }: Gap, unsuccessful: readonly TimedAttempt[], rules: OutageRules) {
  // While all of paws-top's connections hung, it made no attempt, so the service may have returned at any time since.
  const heldBack = closedBy?.heldBack;
  if (heldBack !== undefined && heldBack.end > start)
    return { tested: { start, end: Math.max(start, heldBack.start) }, ownTrouble: budgetTrouble };

  const attempts = unsuccessful.filter(({ sentAt }) => sentAt <= (closedBy?.sentAt ?? end));
  const isRealTest = ({ ownTrouble }: TimedAttempt): boolean => ownTrouble === undefined;
  const hasLongWait = closedBy !== null && end - closedBy.sentAt > rules.toleratedGapMs;
  const firstRealTest = attempts.find(isRealTest) ?? (hasLongWait ? closedBy : undefined);
  const leadingTrouble = attempts[0]?.ownTrouble;
  // Every attempt after the last real test failed because of own trouble.
  const afterLastRealTest = attempts[attempts.findLastIndex(isRealTest) + 1];

  const tested = {
    start: leadingTrouble === undefined ? start : (firstRealTest?.sentAt ?? start),
    end: hasLongWait ? end : (afterLastRealTest?.sentAt ?? end),
  };
  const hiddenMs = firstRealTest === undefined ? end - start : end - start - lengthOf(tested);
  if (hiddenMs <= rules.toleratedGapMs) return { tested: { start, end }, ownTrouble: null };
  return { tested, ownTrouble: afterLastRealTest?.ownTrouble ?? leadingTrouble ?? null };
}

function classifyEnding(
  lastOutage: FoundOutage | undefined,
  successes: readonly TimedAttempt[],
  errors: readonly TimedAttempt[],
  { faultAt, steadyMs }: OutageRules,
): Ending {
  if (lastOutage?.isOngoing) return lengthOf(lastOutage) >= minDownMs ? 'down' : 'unsteady';

  const healthySince = errors.reduce((latest, { sentAt }) => Math.max(latest, sentAt), lastOutage?.end ?? faultAt);
  return successes.some(({ sentAt }) => sentAt >= healthySince + steadyMs) ? 'steady' : 'unsteady';
}
