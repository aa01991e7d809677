import { StackError } from '../../base/errors.ts';
import type { HeadlessLogFollower } from '../../logs/follow/following.ts';
import { isLogSourceSelected } from '../../logs/source-names.ts';

/** Reports each engine or log error once, however often reading is retried. */
export type LogErrorReporter = {
  /** Prints the follower's errors as they occur. Only errors in `services` (null for all) can cause `timedOut` to reject. */
  watch(follower: HeadlessLogFollower, services: readonly string[] | null): void;
  /** Rejects with StackError `no-engine` if a one-off read makes no progress for too long. Never rejects when following. */
  readonly timedOut: Promise<never>;
  stop(): void;
};

/** How long the engine may be unreachable before a one-off read gives up. */
const engineTimeoutMs = 10_000;

export function createLogErrorReporter(print: (line: string) => void, follow: boolean): LogErrorReporter {
  const timeout = Promise.withResolvers<never>();
  timeout.promise.catch(() => {}); // avoids an unhandled rejection if no caller awaits it
  let lastReported: string | null = null;
  let timer: NodeJS.Timeout | null = null;

  /** Whether reading is held up by an error that a retry may fix. Logs that the engine refuses to send do not count. */
  function isStuck({ sources, isRejected, error }: HeadlessLogFollower, services: readonly string[] | null): boolean {
    const wanted = sources.filter(({ source }) => isLogSourceSelected(source, services));
    if (wanted.length === 0) return error !== null;
    return wanted.some(({ source, state }) => state === 'lost' && !isRejected(source.index));
  }

  function updateTimeout(follower: HeadlessLogFollower, services: readonly string[] | null): void {
    if (follow || !isStuck(follower, services)) {
      if (timer !== null) clearTimeout(timer);
      timer = null;
    } else {
      timer ??= setTimeout(() => {
        timeout.reject(new StackError('no-engine', follower.error ?? 'the container engine did not answer'));
      }, engineTimeoutMs);
    }
  }

  return {
    watch(follower, services) {
      // One reporter can watch several followers in turn. `lastError` is this follower's, and `lastReported` is shared.
      let lastError: string | null = null;
      follower.subscribe(() => {
        updateTimeout(follower, services);
        if (follower.error === lastError) return;
        lastError = follower.error;
        if (lastError === lastReported) return;
        lastReported = lastError;
        print(lastReported ?? 'all logs are readable again');
      });
    },
    timedOut: timeout.promise,
    stop() {
      if (timer !== null) clearTimeout(timer);
    },
  };
}
