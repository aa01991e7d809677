import { toProblem } from '../../base/errors.ts';
import { reportIfBug } from '../../base/internal-errors.ts';
import { withRequestTimeout } from '../../base/timeout.ts';

/** Timeout for one query to one member, so that a hung member does not hold up the doctor. */
const doctorQueryTimeoutMs = 1_500;

export type ReadFailureCollector = {
  /** Returns the work's result. On failure or timeout, records the message `what: reason` and returns null. */
  attempt<T>(what: string, work: () => Promise<T>, timeoutMs?: number): Promise<T | null>;
  add(message: string): void;
  /** Returns the recorded messages in alphabetical order. */
  messages(): readonly string[];
};

/** Collects read failures, so that the doctor reports missing data instead of guessing. */
export function createReadFailureCollector(defaultTimeoutMs = doctorQueryTimeoutMs): ReadFailureCollector {
  const messages = new Set<string>();
  return {
    async attempt(what, work, timeoutMs = defaultTimeoutMs) {
      try {
        // The extra 100 ms let the work's own timeout fire first.
        return await withRequestTimeout(work(), timeoutMs + 100, what);
      } catch (error) {
        reportIfBug('make a check', error);
        const { message } = toProblem(error);
        messages.add(message.startsWith(`${what} `) ? message : `${what}: ${message}`);
        return null;
      }
    },
    add: (message) => void messages.add(message),
    messages: () => [...messages].sort(),
  };
}
