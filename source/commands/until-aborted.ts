import { StackError } from '../base/errors.ts';
import type { Progress, ProgressOutput } from './stack/progress.ts';

/** Resolves with the result of `work`, or rejects with the signal's reason on abort. Pending work is abandoned. */
export async function runUntilAborted<T>(signal: AbortSignal | undefined, work: () => Promise<T>): Promise<T> {
  if (signal === undefined) return work();
  signal.throwIfAborted();
  const ended = new AbortController();
  const aborted = new Promise<never>((_, reject) => {
    signal.addEventListener('abort', () => reject(signal.reason), { once: true, signal: ended.signal });
  });
  try {
    return await Promise.race([work(), aborted]);
  } finally {
    ended.abort();
  }
}

type StackCommandRun = {
  readonly stderr: ProgressOutput;
  readonly signal?: AbortSignal | undefined;
  readonly progress: Progress;
  /** After an interrupt, the command waits until this has reverted its temporary changes. */
  readonly mover?: { settled(): Promise<void> };
  readonly interruptHint: string;
  /** Error kinds that indicate a problem with the stack rather than with the invocation. Other errors are rethrown. */
  readonly failureKinds?: readonly StackError['kind'][];
};

/** Runs the work of `up` or `down` and closes `progress`. Prints a failure and returns 1, or 130 if interrupted. */
export async function runStackCommand(run: StackCommandRun, work: () => Promise<number>): Promise<number> {
  const { stderr, signal, progress, mover, failureKinds = ['precondition', 'rejected', 'timeout'] } = run;
  try {
    return await runUntilAborted(signal, work);
  } catch (error) {
    progress.close('failed');
    if (signal?.aborted) {
      await mover?.settled();
      stderr.write(`interrupted; ${run.interruptHint}\n`);
      return 130;
    }
    if (!(error instanceof StackError) || !failureKinds.includes(error.kind)) throw error;
    stderr.write(`${error.message}\n`);
    return 1;
  } finally {
    progress.close('done');
  }
}
