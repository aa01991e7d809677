import type { Report } from '../stack/report.ts';
import { createAttention } from './attention.ts';

/** Timers fire a little before or after their time, ms. */
const slackMs = 50;

/**
 * Rounds at the usual interval, and closer ones in between while it matters. `quick`: one of those, for what happens and not
 * for figures. By the clock that nobody sets: a wall clock put back must not stop the polling.
 */
export function createRhythm(intervalMs: number, round: (quick: boolean) => void) {
  const attention = createAttention();
  let timer: NodeJS.Timeout | null = null;
  let dueAt = 0;
  let figuresAt = Number.NEGATIVE_INFINITY;

  const waitMs = (): number => attention.next(performance.now(), intervalMs);

  function tick(): void {
    const now = performance.now();
    const quick = now < figuresAt + intervalMs - slackMs;
    if (!quick) figuresAt = now;
    round(quick);
    schedule(dueAt + waitMs());
  }

  function schedule(at: number): void {
    dueAt = Math.max(at, performance.now());
    timer = setTimeout(tick, Math.max(0, dueAt - performance.now()));
  }

  /** Brings the next round forward where it is too far away. */
  function hurry(): void {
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
    /** From now on it matters when something happens. */
    wake(elected = false): void {
      attention.wake(performance.now(), elected);
      hurry();
    },
    /** What is seen now: where a verdict has changed, it matters too. */
    look(report: Report): void {
      attention.look(report, performance.now());
      hurry();
    },
    isFast: (): boolean => waitMs() < intervalMs,
    stop(): void {
      if (timer !== null) clearTimeout(timer);
      timer = null;
    },
  };
}
