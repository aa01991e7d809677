import type { RegexSpec } from './finder-jobs.ts';

/** Regex syntax in which uppercase is not a literal letter: `\S`, `\x4A`, `\cJ` and group names. */
const notLetters = /\\(?:x[\da-f]{2}|u[\da-f]{4}|c[a-z]|k<\w*>|.)|\(\?<\w+>/gis;

/**
 * Parses a search pattern or returns why it is invalid. An all-lowercase pattern is case-insensitive. The `u` and `v`
 * flags are not set: they reject `\-`, `\"` and a bare `{` (as in `{"level"`), which users bring from grep and JSON.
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
