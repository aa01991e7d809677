import type { Report } from '../stack/report.ts';
import { createAdaptivePolling } from './adaptive-polling.ts';

/** Tolerance for timers that fire slightly early or late. */
const slackMs = 50;

/**
 * Schedules polls at the normal interval, plus extra ones while fast polling is active. `quick` marks an extra poll,
 * which looks for state changes rather than metrics. Uses the monotonic clock, so setting the clock back cannot stall
 * it.
 */
export function createPollScheduler(intervalMs: number, poll: (quick: boolean) => void) {
  const adaptivePolling = createAdaptivePolling();
  let timer: NodeJS.Timeout | null = null;
  let dueAt = 0;
  let lastFullPollAt = Number.NEGATIVE_INFINITY;

  const waitMs = (): number => adaptivePolling.next(performance.now(), intervalMs);

  function tick(): void {
    const now = performance.now();
    const quick = now < lastFullPollAt + intervalMs - slackMs;
    if (!quick) lastFullPollAt = now;
    poll(quick);
    schedule(dueAt + waitMs());
  }

  function schedule(at: number): void {
    dueAt = Math.max(at, performance.now());
    timer = setTimeout(tick, Math.max(0, dueAt - performance.now()));
  }

  /** Reschedules the next poll if it should now happen sooner. */
  function rescheduleIfSooner(): void {
    const soon = performance.now() + waitMs();
    if (timer === null || soon >= dueAt) return;
    clearTimeout(timer);
    schedule(soon);
  }

  return {
    start(): void {
      if (timer !== null) return;
      dueAt = performance.now();
      tick();
    },
    /** Starts fast polling. */
    wake(elected = false): void {
      adaptivePolling.wake(performance.now(), elected);
      rescheduleIfSooner();
    },
    /** Processes the latest report. Starts fast polling if a verdict has changed. */
    look(report: Report): void {
      adaptivePolling.look(report, performance.now());
      rescheduleIfSooner();
    },
    isFast: (): boolean => waitMs() < intervalMs,
    stop(): void {
      if (timer !== null) clearTimeout(timer);
      timer = null;
    },
  };
}
