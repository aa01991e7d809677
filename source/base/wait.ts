/** Timers, timeouts and polling. Use these instead of a loop with its own deadline. */
import { StackError } from './errors.ts';

const tickMs = 100;

/**
 * Calls `done` after `ms` and returns a cancel function. It counts short ticks instead of elapsed time, so the countdown
 * slows down while the process is starved of CPU, and responses that are waiting to be read do not time out.
 */
export function startCountdown(ms: number, done: () => void): () => void {
  let remainingMs = ms;
  let timer: NodeJS.Timeout;

  const next = () => {
    const tick = Math.min(remainingMs, tickMs);
    remainingMs -= tick;
    timer = setTimeout(remainingMs > 0 ? next : done, tick);
  };

  next();
  return () => clearTimeout(timer);
}

/** Calls `run` after `ms` and returns a function that cancels the call. */
export function setCancellableTimeout(ms: number, run: () => void): () => void {
  const timer = setTimeout(run, ms);
  return () => clearTimeout(timer);
}

export function whenAborted(signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    if (signal.aborted) resolve();
    signal.addEventListener('abort', () => resolve(), { once: true });
  });
}

/** Waits for `ms`, or until the signal aborts. Unlike Node's `setTimeout` promise, it never rejects. */
export function pause(ms: number, signal?: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    if (signal?.aborted) return resolve();

    const done = (): void => {
      clearTimeout(timer);
      signal?.removeEventListener('abort', done);
      resolve();
    };

    const timer = setTimeout(done, ms);
    signal?.addEventListener('abort', done);
  });
}

/** A promise is not cancelled. A function gets a signal, which aborts once its work has failed or is given up. */
export type Work<T> = Promise<T> | ((signal: AbortSignal) => Promise<T>);

export const startWork = <T>(work: Work<T>, signal: AbortSignal): Promise<T> =>
  typeof work === 'function' ? work(signal) : work;

const late = Symbol('late');

/** Settles like `work`. After `ms`, it settles with what `onTimeout` returns or throws. */
export async function withTimeout<T, Late = never>(
  work: Work<T>,
  ms: number,
  onTimeout: () => Late,
): Promise<T | Late> {
  const givenUp = new AbortController();
  const expired = Promise.withResolvers<typeof late>();
  const stop = startCountdown(ms, () => expired.resolve(late));
  try {
    const outcome = await Promise.race([startWork(work, givenUp.signal), expired.promise]);
    if (outcome !== late) return outcome;
  } catch (error) {
    givenUp.abort();
    throw error;
  } finally {
    stop();
  }
  givenUp.abort();
  return onTimeout();
}

type WaitOptions = {
  /** A function gets the number of pauses so far. */
  readonly intervalMs: number | ((pauses: number) => number);
  readonly timeoutMs: number;
  readonly signal?: AbortSignal | undefined;
};
type PollOptions = Omit<WaitOptions, 'signal'> & { readonly what: string };

/** Makes an attempt at once, and then at every interval until `isDone`. Returns the last result, also on timeout or abort. */
export async function repeatUntil<T>(
  attempt: () => T | Promise<T>,
  isDone: (result: T) => boolean,
  { intervalMs, timeoutMs, signal }: WaitOptions,
): Promise<T> {
  const deadline = performance.now() + timeoutMs;
  for (let pauses = 0; ; pauses++) {
    const result = await attempt();
    if (isDone(result) || performance.now() >= deadline) return result;
    await pause(typeof intervalMs === 'number' ? intervalMs : intervalMs(pauses), signal);
    if (signal?.aborted) return result;
  }
}

/** Checks the condition at once and then at every interval. Returns false on timeout or abort. */
export async function waitUntil(isMet: () => boolean | Promise<boolean>, options: WaitOptions): Promise<boolean> {
  return !options.signal?.aborted && repeatUntil(isMet, Boolean, options);
}

/**
 * Polls until the result is not null, retrying after any StackError except `rejected`. `what` describes the condition.
 * @throws StackError `timeout.condition`
 */
export async function pollUntil<T>(
  request: () => Promise<T | null>,
  { intervalMs, timeoutMs, what }: PollOptions,
): Promise<T> {
  let cause: unknown;

  async function ask(): Promise<T | null> {
    try {
      return await request();
    } catch (error) {
      if (!(error instanceof StackError) || error.kind === 'rejected') throw error;
      cause = error;
      return null;
    }
  }

  const answer = await repeatUntil(ask, (result) => result !== null, { intervalMs, timeoutMs });
  if (answer !== null) return answer;
  throw new StackError('timeout.condition', `timed out after ${timeoutMs / 1_000} s waiting until ${what}`, { cause });
}

/** Like `pollUntil`, for a condition that has no result. */
export async function pollUntilTrue(isMet: () => Promise<boolean>, options: PollOptions): Promise<void> {
  await pollUntil(async () => ((await isMet()) ? true : null), options);
}

/** Retries once on failure, because a busy member can miss a timeout. @throws StackError from the second attempt */
export const retryOnce = <T>(request: () => Promise<T>): Promise<T> => request().catch(request);

const obstacleIntervalMs = 10_000;

/** Returns a function that logs what is being waited for: after 10 s, and then on a change, at most every 10 s. */
export function createObstacleReporter(log: (text: string) => void): (obstacle: string) => void {
  let reportedAt = performance.now();
  let reported: string | null = null;
  return (obstacle) => {
    if (obstacle === reported || performance.now() - reportedAt < obstacleIntervalMs) return;
    reportedAt = performance.now();
    reported = obstacle;
    log(`still waiting: ${obstacle}`);
  };
}
