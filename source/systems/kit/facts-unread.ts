import { toProblem } from '../../base/errors.ts';
import { withinDeadline } from './deadline.ts';

/** Timeout in ms for one query to one member. The whole doctor run has three seconds. */
export const askDeadlineMs = 1_500;

export type Unread = {
  /** Returns the work's result. On failure or timeout, records the message `what: reason` and returns null. */
  attempt<T>(what: string, work: () => Promise<T>, deadlineMs?: number): Promise<T | null>;
  say(sentence: string): void;
  /** Returns the recorded messages in alphabetical order. */
  said(): readonly string[];
};

/** Collects read failures, so that the doctor reports missing data instead of guessing. */
export function createUnread(usualMs = askDeadlineMs): Unread {
  const sentences = new Set<string>();
  return {
    async attempt(what, work, deadlineMs = usualMs) {
      try {
        return await withinDeadline(work(), deadlineMs + 100, what);
      } catch (error) {
        sentences.add(`${what}: ${toProblem(error).message}`);
        return null;
      }
    },
    say: (sentence) => void sentences.add(sentence),
    said: () => [...sentences].sort(),
  };
}
