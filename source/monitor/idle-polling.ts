import type { StackView } from '../model/view.ts';

/** The idle interval, in normal poll intervals. */
const idleFactor = 5;
/** Polling stays at full speed for this many normal poll intervals after the last event. */
const quietIntervals = 15;

/** Returns for how long a response from `at` (epoch ms) was deliberately not renewed. That time does not age it. */
export type SkippedTime = (at: number | null) => number;

/**
 * Skips most polls while nobody is looking at a healthy stack. Pushed events and the heartbeat are not affected, and
 * any event restores full speed.
 */
export function createIdlePolling(intervalMs: number, now: () => number) {
  let isUnattended = (): boolean => false;
  let isIdle = false;
  let knownEvents: StackView['events'] | null = null;
  let quietFor = 0;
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
      quietFor = isQuiet ? quietFor + 1 : 0;
      isIdle = quietFor >= quietIntervals && isUnattended();
      // A snapshot announces the longer interval first, so that the history does not take the wait for a gap.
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
