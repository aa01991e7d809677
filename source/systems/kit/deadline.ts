import { countdown } from '../../base/countdown.ts';
import { StackError } from '../../base/errors.ts';
import { timeoutMultiplier } from '../../base/timeout-multiplier.ts';

/**
 * Settles with `work`, or rejects with `timeout` after `deadlineMs` (longer on an overloaded machine) or with `closed`
 * on abort. The work is not cancelled; the caller must drop its connection. `subject` names the member in the message.
 */
export function withMemberTimeout<T>(
  work: Promise<T>,
  deadlineMs: number,
  subject: string,
  signal?: AbortSignal,
): Promise<T> {
  return new Promise((resolve, reject) => {
    const waitMs = deadlineMs * timeoutMultiplier();
    const stop = countdown(waitMs, () =>
      settle(() => reject(new StackError('timeout', `${subject} did not answer within ${seconds(waitMs)}`))),
    );
    const onAbort = () => settle(() => reject(new StackError('closed', `${subject} is no longer asked`)));
    const settle = (finish: () => void) => {
      stop();
      signal?.removeEventListener('abort', onAbort);
      finish();
    };
    if (signal?.aborted) return onAbort();
    signal?.addEventListener('abort', onAbort);
    work.then(
      (value) => settle(() => resolve(value)),
      (error) => settle(() => reject(error)),
    );
  });
}

/** For optional data: returns null if the work fails or takes longer than `deadlineMs`. */
export function nullOnFailure<T>(work: Promise<T>, deadlineMs: number): Promise<T | null> {
  return withMemberTimeout(work, deadlineMs, '').catch(() => null);
}

const seconds = (ms: number): string => `${Math.round(ms / 100) / 10} s`;
