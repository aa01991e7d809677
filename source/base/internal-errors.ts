/**
 * Reports the errors that nothing was written to handle, so that a process that watches a stack can outlive them. A
 * `task` completes the word "cannot", as in `poll the members`. Errors are kept by task, so it must be a fixed text.
 *
 * An uncaught error is reported too, but nothing restarts the task that it has ended. So use one of these:
 * - the monitor's `Supervisor`, for a recurring task that the verdict depends on
 * - `failIfHung` (timeout.ts), for recurring work that could hang
 * - `restartOnError`, for a background loop
 * - `containError`, for a step that the rest can do without
 * - `reportIfBug`, in a `catch` for the failures of an outside system
 * - `<Boundary>`, for a part of the screen
 */
import process from 'node:process';
import { debug } from './debug.ts';
import { StackError } from './errors.ts';
import { clip, sanitizeLine } from './format.ts';
import { extractSafeMessage } from './redact/error-message.ts';
import { findSecrets, maskSpans } from './redact/find-secrets.ts';
import { pause } from './wait.ts';
import { warnOnce } from './warnings.ts';

/** `added` is the text of an error in a task that had no recent one, and null after any other change. */
type Listener = (added: string | null) => void;

/** An error stays listed for this long after it last occurred. */
const listedMs = 30_000;
const restartDelayMs = 1_000;
const maxMessageLength = 200;
const maxLoggedFrames = 6;

const listeners = new Set<Listener>();
const recentByTask = new Map<string, { readonly text: string; readonly expiry: NodeJS.Timeout }>();
let recent: readonly string[] = [];

/** The texts of the recent errors, oldest first. They are kept only while there is a listener. */
export const internalErrors = {
  get: (): readonly string[] => recent,
  subscribe(listener: Listener): () => void {
    listeners.add(listener);
    return () => {
      listeners.delete(listener);
      if (listeners.size === 0) internalErrors.clear();
    };
  },
  clear(): void {
    for (const task of recentByTask.keys()) forget(task);
  },
};

/** Whether an internal error ends the process. The tests set this, so that none can pass in spite of one. */
export const areInternalErrorsFatal = (): boolean => process.env.PAWS_TOP_STRICT === '1';

/** Writes the error to the debug log, and tells the user. Returns its text, which is one line without secrets. */
export function reportInternalError(task: string, error: unknown): string {
  const text = `internal error: cannot ${task}: ${describe(error)}`;
  const previous = recentByTask.get(task);
  // The same error has occurred again. It is not reported twice, but stays listed for longer.
  if (previous?.text === text) {
    previous.expiry.refresh();
    return text;
  }

  debug?.write('run', [text, ...listStackFrames(error)].join('; '));
  if (areInternalErrorsFatal()) {
    // The caller goes on, so the error is thrown where nothing can catch it.
    process.nextTick(() => {
      throw error;
    });
  } else if (listeners.size === 0) {
    warnOnce(text);
  } else {
    clearTimeout(previous?.expiry);
    recentByTask.set(task, { text, expiry: setTimeout(() => forget(task), listedMs).unref() });
    notify(previous === undefined ? text : null);
  }
  return text;
}

/**
 * Whether JavaScript itself threw the error, or the one that it wraps, at a mistake in the code. The errors of the same
 * classes that Node.js throws for invalid input have a `code`, and those of a failed `fetch` have a `cause`.
 */
export function isBug(error: unknown): boolean {
  if (error instanceof StackError) return error.kind === 'internal' && isBug(error.cause);
  const isOfBugClass = error instanceof TypeError || error instanceof ReferenceError || error instanceof RangeError;
  return isOfBugClass && !('code' in error) && error.cause === undefined;
}

/** For a `catch` that expects the failures of an outside system, and must not take our own mistake for one. */
export function reportIfBug(task: string, error: unknown): void {
  if (isBug(error)) reportInternalError(task, error);
}

/** Returns the result of `work`. If it throws, reports the error and returns undefined. */
export function containError<T>(task: string, work: () => T): T | undefined {
  try {
    return work();
  } catch (error) {
    reportInternalError(task, error);
    return undefined;
  }
}

/** Runs a background loop until it returns, and starts it again after an error. Never rejects. */
export async function restartOnError(task: string, loop: () => Promise<void>, signal: AbortSignal): Promise<void> {
  while (!signal.aborted) {
    try {
      return await loop();
    } catch (error) {
      reportInternalError(task, error);
      await pause(restartDelayMs, signal);
    }
  }
}

/** Handles an uncaught exception, an unhandled rejection, or an `error` event without a listener. */
export function reportUncaughtError(error: unknown): void {
  reportInternalError('finish a background task', error);
}

function describe(error: unknown): string {
  const message = error instanceof Error ? extractSafeMessage(error) : 'an unknown error';
  return clip(sanitizeLine(maskSpans(message, findSecrets(message), '***')), maxMessageLength);
}

function listStackFrames(error: unknown): readonly string[] {
  if (!(error instanceof Error)) return [];
  if (error instanceof StackError && error.cause instanceof Error) return listStackFrames(error.cause);

  // The stack begins with the whole message, which may quote data.
  const frames = (error.stack ?? '').replace(error.message, '').split('\n').slice(1);
  return frames.slice(0, maxLoggedFrames).map((frame) => frame.trim());
}

function forget(task: string): void {
  clearTimeout(recentByTask.get(task)?.expiry);
  recentByTask.delete(task);
  notify(null);
}

/** The listeners run later, because the error may have occurred while React renders or the monitor publishes. */
function notify(added: string | null): void {
  recent = [...recentByTask.values()].map(({ text }) => text);
  queueMicrotask(() => {
    for (const listener of listeners) containError('report an error', () => listener(added));
  });
}
