/** Groups the errors in one application's log. They are shown, and never judged. */
import { stripEscapeSequences } from '../../logs/ansi.ts';
import { findLastError } from '../../logs/last-error.ts';
import { parseLogLine } from '../../logs/parse-line.ts';
import type { TimedLine } from '../../platform/log-lines.ts';

/** `lines` are those of the last occurrence, and are not redacted. The times are by the engine's clock. */
export type ErrorGroup = Readonly<{ lines: readonly TimedLine[]; count: number; firstAt: number; lastAt: number }>;

const maxGroups = 20;

/**
 * Counts an error in its group, and moves that to the end of the map. If the map is full, its first group is dropped.
 */
export function countError(groups: Map<string, ErrorGroup>, lines: readonly TimedLine[]): void {
  const at = lines[0]?.at ?? 0;
  // Times, ids and addresses differ between the occurrences of one error.
  const signature = findHeadline(lines)
    .slice(0, 300)
    .replace(/[\w-]+/g, (word) => (/\d/.test(word) ? '0' : word));
  const previous = groups.get(signature);
  groups.delete(signature);
  groups.set(signature, { lines, count: (previous?.count ?? 0) + 1, firstAt: previous?.firstAt ?? at, lastAt: at });

  const [quietest] = groups.keys();
  if (groups.size > maxGroups && quietest !== undefined) groups.delete(quietest);
}

const errorField = /^(?:err|error|exception)$/i;

/** Returns the line that names the error. In Python, that is the last one. */
export function findHeadline(lines: readonly TimedLine[]): string {
  const texts = lines.map(({ text }) => stripEscapeSequences(text));
  const [first = '', ...rest] = texts;
  const { message, fields, format } = parseLogLine(first);
  if (format === 'json') {
    const cause = fields.find(([name]) => errorField.test(name))?.[1] ?? '';
    const parts = [message, parseLogLine(cause).message].map((part) => part.split('\n', 1)[0]);
    return [...new Set(parts.filter(Boolean))].join(': ') || first;
  }

  const isTraceback = texts.some((text) => text.startsWith('Traceback ('));
  return (isTraceback ? rest.findLast((text) => /^\w/.test(text)) : findLastError(rest)) ?? message;
}

/** Returns the whole entry, if it says more than its headline. A JSON logger escapes the line breaks of a stack. */
export function listStackLines(lines: readonly TimedLine[], redact: (text: string) => string): readonly string[] {
  const texts = lines.map(({ text }) => stripEscapeSequences(text));
  const { fields, format } = parseLogLine(texts[0] ?? '');
  if (format === 'json') return fields.flatMap(([name, value]) => redact(`${name}=${value}`).split(/\n|\\n/));
  return texts.length > 1 ? texts.map(redact) : [];
}
