/** Finds the error that ended a program. The log's last line is usually only a stack frame or the runtime's version. */

import { sanitizeLine } from '../base/format.ts';
import { classifyError } from '../systems/advice/client-errors/classify.ts';
import { formatHeadline, readLogEntry, withoutNumbers } from './entry/entry.ts';
import { groupLogLines } from './entry/grouping.ts';
import { isErrorLevel, parseLogLevel } from './entry/levels.ts';
import { isStackFrame, isTracebackLink, isTracebackStart, listExceptions } from './entry/traces.ts';

/** Matches stack frames (`  at main`, `#0 …`), and what package managers print after a script fails (`npm ERR!`). */
const ignoredPattern = /^\s+(?:at|from|File) |^#\d+ |^npm (?:ERR!|error)|^error Command failed|ELIFECYCLE|^Traceback/;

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

const maxErrorsInRow = 10;

/**
 * Returns the first of the error messages that were logged in a row up to `error`. A program that gives up says why
 * first, and then that it gives up. An exception needs no such search.
 */
export function findFirstErrorBefore(lines: readonly string[], error: string): string {
  const texts = lines.map(toText);
  const index = texts.findLastIndex((line) => line.trim() === error);
  if (index < 0 || listExceptions(texts).includes(texts[index] ?? '')) return error;

  const heads = toEntries(texts.slice(0, index + 1))
    .map(([head = '']) => head)
    .slice(-maxErrorsInRow);
  const run = heads.slice(
    heads.findLastIndex((head) => !isErrorLevel(parseLogLevel(head)) || ignoredPattern.test(head)) + 1,
  );
  // In a loop of restarts or attempts, the same messages come again.
  const last = withoutNumbers(run.at(-1) ?? '');
  const previousEnd = run.slice(0, -1).findLastIndex((head) => withoutNumbers(head) === last);
  return run.length > 1 && run.at(-1)?.trim() === error ? (run[previousEnd + 1]?.trim() ?? error) : error;
}

const toEntries = (texts: readonly string[]): readonly (readonly string[])[] =>
  groupLogLines(texts.map((text) => ({ at: 0, text }))).map((group) => group.map(({ text }) => text));

const maxDetailLines = 8;
/** From these labels on, a message quotes its statement. */
const statementPattern = /(?:^|\s)(?:STATEMENT|QUERY|CONTEXT|LINE \d+): |^\[SQL: /;
const detailName = /(?:^|\.)(detail|hint)$/i;

/**
 * Takes a line with an error and the lines after it. Returns the error's whole text, and then the lines of its entry that
 * explain it, such as DETAIL and HINT, but no stack frames. They are not redacted.
 */
export function readWholeError(lines: readonly string[]): readonly string[] {
  const [error = '', ...following] = lines.map(toText);
  const entry = readLogEntry([lines[0] ?? '']);
  if (entry.firstLine.format === 'record') {
    const fields = entry.fields.filter(({ name, value, isJson }) => detailName.test(name) && value !== '' && !isJson);
    return [
      formatHeadline(entry) || error,
      ...fields.map(({ name, value }) => `${detailName.exec(name)?.[1]?.toUpperCase()}: ${value}`),
    ];
  }

  const rest = toEntries([error, ...following])[0]?.slice(1) ?? [];
  const end = rest.findIndex(
    (line) =>
      isStackFrame(line) || isTracebackStart(line) || statementPattern.test(line) || listExceptions([line]).length > 0,
  );
  const properties = end < 0 ? [] : rest.slice(end).filter((line) => /^\s+(?:detail|hint): ['"`]/.test(line));
  const details = [...rest.slice(0, end < 0 ? undefined : end), ...properties]
    .map((line) => line.replace(/^.*?\b(DETAIL|HINT): +/, '$1: ').trim())
    .filter((line) => /\w/.test(line));
  return [error.trim(), ...details.slice(0, maxDetailLines)];
}

/** Does the same for the last of a log's lines that is this error. */
export function findWholeError(lines: readonly string[], error: string): readonly string[] {
  const index = lines.findLastIndex((line) => line === error || toText(line).trim() === error);
  return readWholeError(index < 0 ? [error] : lines.slice(index, index + 40));
}

/** Shortens and sanitizes a line. A leading tab becomes spaces, so that a stack frame stays indented. */
const toText = (line: string): string => sanitizeLine(line.slice(0, 2_000).replace(/^\t/, '  '));

/**
 * Returns the root cause of chained errors: the last `[cause]:` line in Node.js, or the first exception of the chain in
 * Python. Other runtimes need no search, because they print the root cause last.
 */
function findInnermostError(texts: readonly string[]): string | undefined {
  const nodeCause = texts.map((line) => /^\s+\[cause\]: (.*?)(?: \{)?$/.exec(line)?.[1]).findLast(Boolean);
  if (nodeCause !== undefined) return nodeCause;

  const isChained = (index: number): boolean => texts.slice(Math.max(0, index - 2), index).some(isTracebackLink);
  const start = texts.findLastIndex((line, index) => isTracebackStart(line) && !isChained(index));
  // A single exception is no chain, and so has no separate root cause.
  const [first, second] = start < 0 ? [] : listExceptions(texts.slice(start));
  return second === undefined ? undefined : first;
}
