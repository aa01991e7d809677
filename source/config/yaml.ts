import { isScalar, parseDocument, visit } from 'yaml';
import { logIgnoredError } from '../base/debug.ts';
import { isUnknownRecord } from '../base/fields.ts';

/**
 * Parses a third-party YAML file; null unless it is a valid mapping. The last duplicate key wins, as in Python. Errors
 * are not reported, because the parser's messages quote lines that may hold secrets. With `asTyped`, all values stay
 * strings.
 */
export function parseYamlMapping(
  text: string,
  { asTyped = false, maxAliasCount = 100 } = {},
): Readonly<Record<string, unknown>> | null {
  const document = parseDocument(text, {
    merge: true,
    prettyErrors: false,
    uniqueKeys: false,
    logLevel: 'error', // a warning would quote the file on the terminal
    schema: asTyped ? 'failsafe' : 'core',
  });
  if (document.errors.length > 0) return null;

  // YAML 1.2 takes the passwords 0189 and 12e4 for numbers, whereas Python keeps them as text.
  visit(document, {
    Pair(_, { key, value }) {
      if (String(key) === 'password' && isScalar(value) && typeof value.value === 'number') value.value = value.source;
    },
  });

  try {
    const tree: unknown = document.toJS({ maxAliasCount });
    return isUnknownRecord(tree) ? tree : null;
  } catch (error) {
    logIgnoredError('resolve the aliases in YAML', error);
    return null; // undefined or excessive aliases are detected only here
  }
}

/** Returns the line of the first syntax error, or null. An error at the very end belongs to the last line with text. */
export function findYamlErrorLine(text: string): number | null {
  const [error] = parseDocument(text.trimEnd(), { prettyErrors: false, logLevel: 'error' }).errors;
  return error === undefined ? null : text.slice(0, error.pos[0]).split('\n').length;
}
