/** Finds the error that ended a program. The log's last line is usually only a stack frame or the runtime's version. */
import { sanitizeLine } from '../base/format.ts';
import { classifyError } from '../systems/advice/client-errors/classify.ts';
import { parseLogLevel } from './levels.ts';

/** The forms of the line that names an exception. */
const exceptionPatterns = [
  // Node.js, Python, Java and .NET: `TypeError: x is null`, possibly after a prefix
  /^(?:Caused by: | ?---> |Unhandled exception\. |Exception in thread "[^"]*" |Uncaught )?[\w.$:\\]*(?:[Ee]rror|Exception)\b[^:]{0,40}: \S/,
  /^\w+::[\w:]*Error \(/, // Ruby: `PG::Error (…`
  /^(?:PHP )?Fatal error: /, // PHP
  /^panic: /, // Go
  /panicked at /, // Rust
  /^\S+:\d+:in .*\([A-Z][\w:]*\)$/, // Ruby: `app.rb:3:in 'run': failed (RuntimeError)`
];
/** Matches stack frames (`  at main`, `#0 …`), and what package managers print after a script fails (`npm ERR!`). */
const ignoredPattern = /^\s+(?:at|from|File) |^#\d+ |^npm (?:ERR!|error)|^error Command failed|ELIFECYCLE|^Traceback/;
/** Matches the line that Python prints between two chained tracebacks. */
const chainPattern = /^(?:During handling of the above|The above exception was)/;

/** Takes a log's last lines, oldest first. Returns null if none reports an error. The result is not redacted. */
export function findLastError(lines: readonly string[]): string | null {
  const texts = lines.map(toText);
  const exceptions = listExceptions(texts);
  // Prefer an exception that paws-top recognizes, then any exception, then a line with the level of an error.
  const error =
    exceptions.findLast((line) => classifyError(line) !== null) ??
    exceptions.at(-1) ??
    texts.findLast((line) => !ignoredPattern.test(line) && ['error', 'fatal'].includes(parseLogLevel(line) ?? ''));
  return error?.trim() ?? null;
}

/** Returns the last `fatal` line, the last error, and that error's root cause, where present. They are not redacted. */
export function findErrorChain(lines: readonly string[]): readonly string[] {
  const texts = lines.map(toText);
  const fatal = texts.findLast((line) => parseLogLevel(line) === 'fatal');
  const chain = [fatal?.trim(), findLastError(lines), findInnermostError(texts)];
  return [...new Set(chain.filter((line) => line != null))];
}

/** Shortens and sanitizes a line. A leading tab becomes spaces, so that a stack frame stays indented. */
const toText = (line: string): string => sanitizeLine(line.slice(0, 2_000).replace(/^\t/, '  '));

/** Returns the lines that name an exception. In Python, that is the first line after the frames, whatever its class. */
function listExceptions(texts: readonly string[]): readonly string[] {
  let isInTraceback = false;
  return texts.filter((line) => {
    const endsTraceback = isInTraceback && /^[A-Za-z_][\w.]*(?::|$)/.test(line);
    isInTraceback = line.startsWith('Traceback (') || (isInTraceback && !endsTraceback);
    return endsTraceback || (exceptionPatterns.some((pattern) => pattern.test(line)) && !ignoredPattern.test(line));
  });
}

/**
 * Returns the root cause of chained errors: the last `[cause]:` line in Node.js, or the first exception of the chain in
 * Python. Other runtimes need no search, because they print the root cause last.
 */
function findInnermostError(texts: readonly string[]): string | undefined {
  const nodeCause = texts.map((line) => /^\s+\[cause\]: (.*?)(?: \{)?$/.exec(line)?.[1]).findLast(Boolean);
  if (nodeCause !== undefined) return nodeCause;

  const isChained = (index: number): boolean =>
    texts.slice(Math.max(0, index - 2), index).some((line) => chainPattern.test(line));
  const start = texts.findLastIndex((line, index) => line.startsWith('Traceback (') && !isChained(index));
  // A single exception is no chain, and so has no separate root cause.
  const [first, second] = start < 0 ? [] : listExceptions(texts.slice(start));
  return second === undefined ? undefined : first;
}
