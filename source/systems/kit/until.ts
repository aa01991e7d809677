import { setTimeout as sleep } from 'node:timers/promises';
import { StackError } from '../../base/errors.ts';

type Patience = { readonly everyMs: number; readonly deadlineMs: number; readonly what: string };

/**
 * Polls until the result is not null. Retries after any StackError except `rejected`.
 * @throws StackError `timeout`, which includes `what` in its message and has the last error as its cause
 */
export async function until<T>(ask: () => Promise<T | null>, { everyMs, deadlineMs, what }: Patience): Promise<T> {
  const startedAt = performance.now();
  let silence: unknown;
  for (;;) {
    try {
      const answer = await ask();
      if (answer !== null) return answer;
    } catch (error) {
      if (!(error instanceof StackError) || error.kind === 'rejected') throw error;
      silence = error;
    }
    if (performance.now() - startedAt > deadlineMs) {
      throw new StackError('timeout', `not within ${deadlineMs / 1_000} s: ${what}`, { cause: silence });
    }
    await sleep(everyMs);
  }
}

/** Retries once on failure, because a busy member can miss a timeout. @throws StackError from the second attempt */
export const twice = <T>(ask: () => Promise<T>): Promise<T> => ask().catch(ask);
