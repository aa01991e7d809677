import { ignoreError } from './debug.ts';
import { StackError } from './errors.ts';
import { formatSeconds } from './format.ts';
import { timeoutMultiplier } from './timeout-multiplier.ts';
import { withTimeout } from './wait.ts';

/**
 * Waits for `work`. Rejects with a `timeout` error after `timeoutMs` (longer on an overloaded machine), or a `closed` error
 * on abort. The work is not cancelled, so the caller must drop its connection. `subject` names the member in messages.
 */
export async function withMemberTimeout<T>(
  work: Promise<T>,
  timeoutMs: number,
  subject: string,
  signal?: AbortSignal,
): Promise<T> {
  const cancelled = Promise.withResolvers<never>();
  const onAbort = (): void => cancelled.reject(new StackError('closed', `the request to ${subject} was cancelled`));
  if (signal?.aborted) onAbort();
  signal?.addEventListener('abort', onAbort);

  const waitMs = timeoutMs * timeoutMultiplier();
  try {
    return await withTimeout(Promise.race([cancelled.promise, work]), waitMs, () => {
      throw new StackError('timeout', `${subject} did not answer within ${formatSeconds(waitMs)}`);
    });
  } finally {
    signal?.removeEventListener('abort', onAbort);
  }
}

/** Every request has a far shorter timeout of its own, so work that takes this long is assumed never to end. */
const hungAfterMs = 60_000;

/** Gives up on recurring work that hangs, so that its last result does not stand for good, and it can run again. */
export function failIfHung<T>(work: Promise<T>, subject: string): Promise<T> {
  const waitMs = hungAfterMs * timeoutMultiplier();
  return withTimeout(work, waitMs, () => {
    throw new StackError('timeout.hung', `${subject} did not end within ${formatSeconds(waitMs)}`);
  });
}

/** For optional data: returns null if the work fails or takes longer than `timeoutMs`. */
export function nullOnFailureOrTimeout<T>(work: Promise<T>, timeoutMs: number): Promise<T | null> {
  return withMemberTimeout(work, timeoutMs, '').catch(ignoreError('read optional data', null));
}
