import { StackError } from '../../base/errors.ts';
import { lineMatchCodes, parseSearchPattern, type RegexSpec, searchFailureMessages } from './finder-jobs.ts';
import { createSearchThread } from './finder-thread.ts';

/** The approximate limit on UTF-16 code units per job. Jobs are limited because the worker has little memory. */
const batchLength = 1_000_000;

/** Runs a regular expression in a worker thread, so that no pattern can hang the process. */
export type RegexMatcher = {
  /** Takes each entry's lines, joined by line breaks, and returns whether the entry matches. Concurrent calls are queued. */
  test(texts: readonly string[]): Promise<readonly boolean[]>;
  close(): void;
};

/**
 * Creates a matcher for texts that are not in a log buffer. An all-lowercase pattern is case-insensitive, as in the UI
 * search. Throws StackError `usage` for an invalid pattern. `test` rejects with `timeout` if a line takes more than a
 * second of CPU time, with `rejected` if the expression cannot be run, and with `closed` after `close`. With
 * `hides`, an entry matches if the screen's `!` would hide it.
 */
export function createRegexMatcher(pattern: string, hides = false): RegexMatcher {
  const expression = parseSearchPattern(pattern);
  if ('error' in expression) throw new StackError('usage.invalid-regex', expression.error);
  const parsed: RegexSpec = { ...expression, isNegated: hides };
  const thread = createSearchThread({ keepsAlive: true });
  let previousCall: Promise<unknown> = Promise.resolve();

  async function testAll(texts: readonly string[]): Promise<readonly boolean[]> {
    const matches: boolean[] = [];
    while (matches.length < texts.length) {
      const from = matches.length;
      const to = findBatchEnd(texts, from);
      for (const matched of await testBatch(texts.slice(from, to))) matches.push(matched);
    }
    return matches;
  }

  async function testBatch(texts: readonly string[]): Promise<readonly boolean[]> {
    const startedAt = performance.now();
    const result = await thread.run(parsed, () => ({ kind: 'texts', texts }));
    if (result.kind === 'verdicts') return Array.from(result.results, (value) => value === lineMatchCodes.hit);

    const tookMs = performance.now() - startedAt;
    const failure = result.kind === 'failed' ? result.failure : 'too-complex';
    if (failure === 'closed') throw new StackError('closed', 'the search was cancelled', { tookMs });

    const code = failure === 'slow' ? 'timeout.slow-regex' : 'rejected.regex-too-complex';
    throw new StackError(code, `the pattern "${pattern}" ${searchFailureMessages[failure]}`, { tookMs });
  }

  return {
    test(texts) {
      const result = previousCall.then(() => testAll(texts));
      previousCall = result.catch(() => {});
      return result;
    },
    close: thread.close,
  };
}

/** Returns the index after the batch that begins at `from`. A batch has at least one text. */
function findBatchEnd(texts: readonly string[], from: number): number {
  let end = from + 1;
  let length = 0;
  while (end < texts.length && length < batchLength) {
    length += (texts[end - 1]?.length ?? 0) + 1;
    end += 1;
  }
  return end;
}
