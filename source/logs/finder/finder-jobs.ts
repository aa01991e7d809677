/** The protocol between the main thread and the search worker. One job runs at a time. */
import type { SharedLogMemory } from '../types.ts';

/** Indexes into the shared Int32Array (of size `length`) through which the threads communicate during a job. */
export const searchControlIndex = {
  /** Incremented by the main thread to cancel the current job. */
  generation: 0,
  /** Written by the worker: the 1-based number of the line being tested; 0: not started; -1: done. */
  line: 1,
  length: 2,
} as const;

export type SearchControlArray = Int32Array<SharedArrayBuffer>;

/** Result per line. `none`: not tested, e.g. because the text was moved meanwhile; `miss`: no match; `hit`: match. */
export const lineMatchCodes = { none: 0, miss: 1, hit: 2 } as const;

/** With `isNegated`, the search hides entries, and those in the buffer that do not match are the hits. */
export type RegexSpec = { readonly source: string; readonly flags: string; readonly isNegated?: boolean };

export type MatchRanges = readonly (readonly [number, number])[];

/** Shared memory for searching a log buffer. It is sent to a worker once and reused, so that jobs allocate no memory. */
export type SearchWorkspace = {
  readonly lines: Pick<SharedLogMemory, 'chunk' | 'offset' | 'length' | 'next'>;
  /** The slots to test; `results` receives the result for each. */
  readonly slots: Int32Array<SharedArrayBuffer>;
  readonly results: Uint8Array<SharedArrayBuffer>;
};

/**
 * `slots` tests buffered entries by their first line, and is answered by `tested`. `texts` tests entries whose lines
 * are joined by line breaks, and is answered by `verdicts`. `marks` finds the ranges to highlight in strings, and is answered by `marks`.
 */
export type SearchJobInput =
  | {
      /** Tests the first `count` slots in the shared workspace. */
      readonly kind: 'slots';
      readonly count: number;
      /** Null if the worker already has the workspace. Likewise, `chunks` holds only the chunks that it does not have yet. */
      readonly workspace: SearchWorkspace | null;
      readonly chunks: readonly SharedArrayBuffer[];
    }
  | { readonly kind: 'texts'; readonly texts: readonly string[] }
  | { readonly kind: 'marks'; readonly texts: readonly string[] };

export type SearchJob = { readonly generation: number; readonly expression: RegexSpec; readonly work: SearchJobInput };

/** Why a job failed. `too-complex`: the regular expression is too large, or runs out of memory on a line. */
export type SearchFailure = 'slow' | 'too-complex' | 'superseded' | 'closed';

/** The message for each failure. It is shown after the search pattern. */
export const searchFailureMessages: Record<SearchFailure, string> = {
  slow: 'takes too long to match a line',
  'too-complex': 'needs too much memory',
  superseded: 'was replaced by a newer search',
  closed: 'was cancelled',
};

/** The outcome of a job. If it covers fewer lines than were requested, the caller must resubmit the others. */
export type SearchJobResult =
  | { readonly kind: 'tested'; readonly count: number }
  | { readonly kind: 'verdicts'; readonly results: Uint8Array }
  | { readonly kind: 'marks'; readonly ranges: readonly MatchRanges[] }
  | { readonly kind: 'failed'; readonly failure: SearchFailure };

/** Regex syntax in which uppercase is not a literal letter: `\S`, `\x4A`, `\cJ` and group names. */
const notLetters = /\\(?:x[\da-f]{2}|u[\da-f]{4}|c[a-z]|k<\w*>|.)|\(\?<\w+>/gis;

/**
 * Parses a search pattern or returns why it is invalid. An all-lowercase pattern is case-insensitive. The `u` and `v`
 * flags are not set: they reject `\-`, `\"` and a bare `{` (as in `{"level"`), which users commonly type.
 */
export function parseSearchPattern(pattern: string): RegexSpec | { readonly error: string } {
  const flags = /\p{Lu}/u.test(pattern.replace(notLetters, '')) ? '' : 'i';
  try {
    new RegExp(pattern, flags);
    return { source: pattern, flags };
  } catch (error) {
    // "Invalid regular expression: /(/i: Unterminated group"
    const reason = /: ([^:]+)$/.exec(error instanceof Error ? error.message : '')?.[1] ?? 'syntax error';
    return { error: `invalid regular expression (${reason.charAt(0).toLowerCase()}${reason.slice(1)})` };
  }
}
