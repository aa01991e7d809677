import { ignoreError } from './debug.ts';
import { StackError } from './errors.ts';
import { formatSeconds } from './format.ts';
import { timeoutMultiplier } from './timeout-multiplier.ts';
import { startWork, type Work, withTimeout } from './wait.ts';

/** Names the server in messages, such as `etcd1`. An `operation`, such as `list containers`, follows in parentheses. */
type Subject = string | { readonly name: string; readonly operation: string };

/**
 * The timeout of every request to a member, an engine or an API server. Rejects with a `timeout` error after `timeoutMs`
 * (longer on an overloaded machine), or a `closed` error on abort. If `work` is a promise, the caller must then drop its
 * connection.
 */
export async function withRequestTimeout<T>(
  work: Work<T>,
  timeoutMs: number,
  subject: Subject,
  signal?: AbortSignal,
): Promise<T> {
  const name = typeof subject === 'string' ? subject : subject.name;
  const detail = typeof subject === 'string' ? '' : ` (${subject.operation})`;
  const cancelled = Promise.withResolvers<never>();
  const onAbort = (): void => cancelled.reject(new StackError('closed', `the request to ${name} was cancelled`));
  if (signal?.aborted) onAbort();
  // A request that was cancelled before it began must not be sent.
  if (signal?.aborted && typeof work === 'function') return cancelled.promise;
  signal?.addEventListener('abort', onAbort);

  const waitMs = timeoutMs * timeoutMultiplier();
  const run = (givenUp: AbortSignal) => Promise.race([cancelled.promise, startWork(work, givenUp)]);
  try {
    return await withTimeout(run, waitMs, () => {
      throw new StackError('timeout', `${name} did not answer within ${formatSeconds(waitMs)}${detail}`);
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
export function nullOnFailureOrTimeout<T>(work: Work<T>, timeoutMs: number): Promise<T | null> {
  return withRequestTimeout(work, timeoutMs, '').catch(ignoreError('read optional data', null));
}
