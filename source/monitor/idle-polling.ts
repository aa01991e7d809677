import type { StackView } from '../model/view.ts';

/** The idle interval, in normal poll intervals. */
const idleFactor = 5;
/** Polling stays at full speed for this many normal poll intervals after the last event. */
const quietIntervals = 15;

/** Returns how long polls were skipped after a response at `at` (epoch ms). This time is excluded from its age. */
export type SkippedTime = (at: number | null) => number;

/**
 * Skips most polls while the stack is healthy and the screen is unattended. Pushed events and the heartbeat are not
 * affected, and any event restores full speed.
 */
export function createIdlePolling(intervalMs: number, now: () => number) {
  let isUnattended = (): boolean => false;
  let isIdle = false;
  let knownEvents: StackView['events'] | null = null;
  let quietCount = 0;
  let skips = 0;
  let polledAt = 0;
  let skipped = { from: 0, until: 0 };

  const skippedTime: SkippedTime = (at) =>
    at !== null && at >= skipped.from && at < skipped.until ? skipped.until - at : 0;

  return {
    skippedTime,
    slowDownWhen(condition: () => boolean): void {
      isUnattended = condition;
    },
    /**
     * Call this once per normal poll interval.
     * @param haveAllAnswered whether the last poll has ended without a timeout
     */
    shouldSkip(view: StackView | null, haveAllAnswered: boolean): boolean {
      const isQuiet = haveAllAnswered && view?.report.verdict.level === 'ok' && view.events === knownEvents;
      knownEvents = view?.events ?? null;
      quietCount = isQuiet ? quietCount + 1 : 0;
      isIdle = quietCount >= quietIntervals && isUnattended();
      // Skip only after a snapshot with the longer interval is published; otherwise the history would show a gap.
      const isSkipped = isIdle && view?.isIdle === true && skips < idleFactor - 1;
      skips = isSkipped ? skips + 1 : 0;
      if (isSkipped) skipped = { from: polledAt, until: now() };
      else polledAt = now();
      return isSkipped;
    },
    isIdle: (): boolean => isIdle,
    intervalMs: (): number => (isIdle ? idleFactor * intervalMs : intervalMs),
  };
}
