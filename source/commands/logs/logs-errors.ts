import { StackError } from '../../base/errors.ts';
import type { HeadlessLogFollower } from '../../logs/follow/following.ts';
import { isLogSourceSelected } from '../../logs/source-names.ts';

/** Reports each engine or log error once, however often reading is retried. */
export type LogErrorReporter = {
  /** Reports a reader's errors whenever its state changes. Only these services count for the timeout. */
  watch(reading: HeadlessLogFollower, services: readonly string[] | null): void;
  /** Rejects with StackError `no-engine` if a one-off read makes no progress for too long. Never rejects when following. */
  readonly timedOut: Promise<never>;
  stop(): void;
};

/** How long the engine may be unreachable before a one-off read gives up. */
const engineTimeoutMs = 10_000;

export function createLogErrorReporter(say: (line: string) => void, follow: boolean): LogErrorReporter {
  const timeout = Promise.withResolvers<never>();
  timeout.promise.catch(() => {}); // avoids an unhandled rejection if no caller awaits it
  let lastReported: string | null = null;
  let giveUp: NodeJS.Timeout | null = null;

  /** Whether a lost source could still deliver lines. Sources that the engine refuses never will, so they do not count. */
  function isStuck({ sources, isRejected, error }: HeadlessLogFollower, services: readonly string[] | null): boolean {
    const wanted = sources.filter(({ source }) => isLogSourceSelected(source, services));
    if (wanted.length === 0) return error !== null;
    return wanted.some(({ source, state }) => state === 'lost' && !isRejected(source.index));
  }

  function updateTimeout(reading: HeadlessLogFollower, services: readonly string[] | null): void {
    if (follow || !isStuck(reading, services)) {
      if (giveUp !== null) clearTimeout(giveUp);
      giveUp = null;
    } else {
      giveUp ??= setTimeout(() => {
        timeout.reject(new StackError('no-engine', reading.error ?? 'the container engine did not answer'));
      }, engineTimeoutMs);
    }
  }

  return {
    watch(reading, services) {
      let lastError: string | null = null;
      reading.subscribe(() => {
        updateTimeout(reading, services);
        if (reading.error === lastError) return;
        lastError = reading.error;
        if (lastError === lastReported) return;
        lastReported = lastError;
        say(lastReported ?? 'all logs can be read again');
      });
    },
    timedOut: timeout.promise,
    stop() {
      if (giveUp !== null) clearTimeout(giveUp);
    },
  };
}
