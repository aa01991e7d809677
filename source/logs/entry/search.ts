/** What a search for a regular expression sees of an entry, on the screen and in `logs`. */
import { stripEscapeSequences } from '../ansi.ts';
import { readLogEntry } from './entry.ts';
import { formatField, joinSummary, summarizeEntry } from './summary.ts';

/**
 * Returns a test of whether the expression matches one of an entry's lines as logged, its row, a field or its body. A
 * search that `hides` entries ignores their further lines, or a library's frame would hide the error above it.
 */
export function createEntrySearch(expression: RegExp, hides = false): (lines: readonly string[]) => boolean {
  const matches = (text: string): boolean => expression.test(stripEscapeSequences(text));
  const mayShowMatch = createWordTest(expression);
  // The screen shows a level as a letter, so that an ordinary search must not find its name.
  const asksForLevel = expression.source.includes('level=');
  // Some fields were never logged, such as the `role=master` of every line of a Redis master.
  const asksForField = expression.source.includes('=');

  return (lines) => {
    if (hides ? matches(lines[0] ?? '') : lines.some(matches)) return true;
    if (!asksForLevel && !lines.some(mayShowMatch)) return false;

    const entry = readLogEntry(lines);
    return (
      matches(joinSummary(summarizeEntry(entry))) ||
      (asksForField &&
        entry.fields.some((field) => matches(formatField(field)) || matches(`${field.name}=${field.value}`))) ||
      (!hides && entry.body.some(matches)) ||
      (asksForLevel && matches(`level=${entry.level}`))
    );
  };
}

/** The words that the reading of an entry may add to those that were logged. */
const addedWords =
  'pid session app role master replica child sentinel connection caller logger thread tag client method path status database statement user nested more than deep';

/**
 * Reading an entry takes ten times as long as searching it. So if the expression is plain text, an entry is read only
 * if it has that text's longest word, or an escape that may hide the word.
 */
function createWordTest({ source, flags }: RegExp): (line: string) => boolean {
  const words = /[|?*[{\\]/.test(source.replaceAll('\\/', '/')) ? [] : (source.match(/[a-z]{3,}/gi) ?? []);
  const [word] = words.filter((text) => !addedWords.includes(text.toLowerCase())).sort((a, b) => b.length - a.length);
  if (word === undefined) return () => true;
  const pattern = new RegExp(String.raw`${word}|\\u|\x1b`, flags);
  return (line) => pattern.test(line);
}
