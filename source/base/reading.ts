import type { Problem, ProblemKind } from './errors.ts';

/**
 * ok: responded recently. stale: a response is overdue, so the last good one is shown with its age.
 * failed: the probe failed. absent: there is nothing to probe (container not running, missing or cut off from its network).
 */
export type ReadingStatus = 'ok' | 'stale' | 'failed' | 'absent';

/** A member's last response and how fresh it is. A missing response does not mean that the member is down. */
export type Reading<T> = {
  readonly status: ReadingStatus;
  /** The last good response; kept while stale, failed or absent, so that it can be shown as outdated. */
  readonly value: T | null;
  /** When the last good response arrived, epoch ms; null if there has been none. */
  readonly at: number | null;
  /** How long the last good poll took, with its login and all of its requests, ms. */
  readonly tookMs: number | null;
  /** The time of that poll's fastest request, ms. Absent if the probe does not time them. */
  readonly roundTripMs?: number;
  /** Why the last probe failed; null if it succeeded. */
  readonly problem: Problem | null;
};

export const emptyReading: Reading<never> = { status: 'absent', value: null, at: null, tookMs: null, problem: null };

const silentKinds: readonly ProblemKind[] = ['timeout', 'refused', 'closed', 'not-running'];

/**
 * Whether the poll had a definite result, so that there is no point in waiting for the member. A rejected login counts as
 * one, and so does the lack of a route, because waiting would change neither.
 */
export const isAnswer = (reading: Reading<unknown>): boolean =>
  reading.status === 'ok' || !silentKinds.includes(reading.problem?.kind ?? 'timeout');

/** The probe results kept for a member between polls. The status is derived from them and the current time. */
export type LastProbeResult<T> = Omit<Reading<T>, 'status'>;

/** Ages, in poll intervals, after which a response counts as stale and as failed. */
const staleAfter = 1.5;
const failedAfter = 2.5;

/** Derives the status from the last response's age. After any error other than a timeout, it is `failed` at once. */
export function toReading<T>(
  history: LastProbeResult<T>,
  now: number,
  intervalMs: number,
  isPresent: boolean,
): Reading<T> {
  return { ...history, status: isPresent ? deriveStatus(history, now, intervalMs) : 'absent' };
}

function deriveStatus({ at, problem }: LastProbeResult<unknown>, now: number, intervalMs: number): ReadingStatus {
  if (at === null) return problem === null ? 'stale' : 'failed';
  if (problem !== null && problem.kind !== 'timeout') return 'failed';
  const age = now - at;
  if (age < -intervalMs) return 'stale'; // the clock was set back, so the age is unknown
  if (age > failedAfter * intervalMs) return 'failed';
  return age > staleAfter * intervalMs || problem !== null ? 'stale' : 'ok';
}

/** Returns when the status will next change if no response arrives, epoch ms; null if it will not change. */
export function nextStatusChangeAt({ at }: LastProbeResult<unknown>, now: number, intervalMs: number): number | null {
  if (at === null) return null;
  const nextLimit = [staleAfter, failedAfter].find((limit) => now - at <= limit * intervalMs);
  return nextLimit === undefined ? null : at + nextLimit * intervalMs + 1;
}

/** Returns the age of the last good response in ms, or null if there has been none. */
export function readingAgeMs(reading: Reading<unknown>, now: number): number | null {
  return reading.at === null ? null : Math.max(0, now - reading.at);
}

/**
 * Keeps the items that were read at about the same time, so that a response from before a failover does not conflict
 * with one from after it. Drops responses received more than half an interval before the newest request was sent.
 */
export function filterReadAtSameTime<T>(
  items: readonly T[],
  readingOf: (item: T) => Reading<unknown>,
  intervalMs: number,
): readonly T[] {
  const requestedAt = (item: T) => (readingOf(item).at ?? 0) - (readingOf(item).tookMs ?? 0);
  const newest = Math.max(...items.map(requestedAt));
  return items.filter((item) => (readingOf(item).at ?? 0) >= newest - intervalMs / 2);
}
