import type { StackView } from '../model/view.ts';

/** Even while polls are being skipped, a full poll runs once in this many poll intervals. */
const intervalsPerFullPoll = 5;
/** Polling stays at full speed for this many normal poll intervals after the last event. */
const quietIntervals = 15;

/**
 * `partial` omits the systems' `slowProbes`, and the replicas that their primary reports on.
 * `quick` is an extra poll of the systems that are involved in a failure.
 */
export type PollKind = 'full' | 'partial' | 'quick';

/** `isAllowed` permits partial polls. If `isUnattended` is true as well, whole polls are skipped. */
export type SlowDownConditions = { isAllowed(): boolean; isUnattended(): boolean };

/**
 * Returns for how long polls were skipped on purpose after a response at `at` (epoch ms). Callers subtract that time
 * from the response's age, so that a member that was not asked does not look overdue.
 */
export type SkippedTime = (at: number | null, isSlowProbe?: boolean) => number;

type PollResults = { haveAllAnswered(): boolean; haveAllSucceeded(): boolean };

/** Tracks the latest period in which a group of probes was not polled. */
function createSkippedPeriod(now: () => number) {
  let polledAt = 0;
  let skipped = { from: 0, until: 0 };
  return {
    record(isSkipped: boolean): void {
      if (isSkipped) skipped = { from: polledAt, until: now() };
      else polledAt = now();
    },
    /** Returns how much of that period followed a response at `at`; 0 if the response lies outside it. */
    lengthAfter: (at: number | null): number =>
      at !== null && at >= skipped.from && at < skipped.until ? skipped.until - at : 0,
  };
}

/**
 * Saves polls while the stack is healthy: most polls of the slow probes while the screen is in use, and of all probes
 * while it is unattended. Pushed events and the heartbeat are not affected, and any event restores full speed.
 */
export function createIdlePolling(intervalMs: number, now: () => number) {
  let conditions: SlowDownConditions | null = null;
  /** True while the screen is unattended and whole polls are skipped. */
  let isIdle = false;
  let previousEvents: StackView['events'] | null = null;
  /** For how many intervals in a row the stack has been healthy, with no new event and no missing answer. */
  let quietCount = 0;
  let intervalsSinceFullPoll = 0;
  const slowProbes = createSkippedPeriod(now);
  const otherProbes = createSkippedPeriod(now);

  const skippedTime: SkippedTime = (at, isSlowProbe) => (isSlowProbe ? slowProbes : otherProbes).lengthAfter(at);

  function choosePoll(view: StackView | null, results: PollResults): PollKind | null {
    const isQuiet = results.haveAllAnswered() && view?.report.verdict.level === 'ok' && view.events === previousEvents;
    previousEvents = view?.events ?? null;
    quietCount = isQuiet ? quietCount + 1 : 0;

    const maySkip = quietCount >= quietIntervals && conditions?.isAllowed() === true;
    isIdle = maySkip && conditions?.isUnattended() === true;
    if (!maySkip || intervalsSinceFullPoll >= intervalsPerFullPoll - 1) return 'full';
    // When idle mode begins or ends, poll once more to publish the new interval. Otherwise the history shows a gap.
    if (isIdle !== view?.isIdle) return 'full';
    if (isIdle) return null;

    // While one probe fails, e.g. for lack of a password, a slow probe may be the only one that sees a change.
    return results.haveAllSucceeded() ? 'partial' : 'full';
  }

  return {
    skippedTime,
    slowDownWhen(when: SlowDownConditions): void {
      conditions = when;
    },
    /** Call this once per normal poll interval. Returns null if the poll is skipped. */
    nextPoll(view: StackView | null, results: PollResults): PollKind | null {
      const kind = choosePoll(view, results);
      intervalsSinceFullPoll = kind === 'full' ? 0 : intervalsSinceFullPoll + 1;
      slowProbes.record(kind !== 'full');
      otherProbes.record(kind === null);
      return kind;
    },
    isIdle: (): boolean => isIdle,
    intervalMs: (): number => (isIdle ? intervalsPerFullPoll * intervalMs : intervalMs),
  };
}
