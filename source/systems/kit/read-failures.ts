import { toProblem } from '../../base/errors.ts';
import { withMemberTimeout } from './timeout.ts';

/** Timeout in ms for one query to one member. The whole doctor run has three seconds. */
export const doctorQueryTimeoutMs = 1_500;

export type ReadFailures = {
  /** Returns the work's result. On failure or timeout, records the message `what: reason` and returns null. */
  attempt<T>(what: string, work: () => Promise<T>, deadlineMs?: number): Promise<T | null>;
  add(sentence: string): void;
  /** Returns the recorded messages in alphabetical order. */
  messages(): readonly string[];
};

/** Collects read failures, so that the doctor reports missing data instead of guessing. */
export function createReadFailures(defaultTimeoutMs = doctorQueryTimeoutMs): ReadFailures {
  const messages = new Set<string>();
  return {
    async attempt(what, work, deadlineMs = defaultTimeoutMs) {
      try {
        return await withMemberTimeout(work(), deadlineMs + 100, what);
      } catch (error) {
        messages.add(`${what}: ${toProblem(error).message}`);
        return null;
      }
    },
    add: (sentence) => void messages.add(sentence),
    messages: () => [...messages].sort(),
  };
}
