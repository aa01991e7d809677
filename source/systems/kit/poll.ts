import { setTimeout as sleep } from 'node:timers/promises';
import { StackError } from '../../base/errors.ts';

type PollOptions = { readonly intervalMs: number; readonly timeoutMs: number; readonly what: string };

/** Polls until the result is not null, retrying after any StackError except `rejected`. `what` describes the condition. */
export async function pollUntil<T>(
  request: () => Promise<T | null>,
  { intervalMs, timeoutMs, what }: PollOptions,
): Promise<T> {
  const startedAt = performance.now();
  let lastError: unknown;
  for (;;) {
    try {
      const answer = await request();
      if (answer !== null) return answer;
    } catch (error) {
      if (!(error instanceof StackError) || error.kind === 'rejected') throw error;
      lastError = error;
    }
    if (performance.now() - startedAt > timeoutMs) {
      const message = `timed out after ${timeoutMs / 1_000} s waiting until ${what}`;
      throw new StackError('timeout.condition', message, { cause: lastError });
    }
    await sleep(intervalMs);
  }
}

/** Retries once on failure, because a busy member can miss a timeout. @throws StackError from the second attempt */
export const retryOnce = <T>(request: () => Promise<T>): Promise<T> => request().catch(request);
