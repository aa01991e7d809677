import { parseLogLevel } from './levels.ts';
import type { LogTimestamp } from './types.ts';

/** A line that follows the previous one by more than this many ms always starts a new entry. */
const maxGapMs = 1000;
const maxEntryLines = 10_000;
/** Number of leading bytes inspected to classify a line. */
const inspectedBytes = 160;

const tab = 0x09;
const carriageReturn = 0x0d;
const space = 0x20;
const dollar = 0x24;
const dot = 0x2e;
const underscore = 0x5f;
const digit0 = 0x30;
const digit9 = 0x39;
const colon = 0x3a;
const closeParen = 0x29;
const closeBracket = 0x5d;
const openBrace = 0x7b;
const closeBrace = 0x7d;

/** The kind of stack trace being read, which determines the unindented lines that may continue the entry. */
type TraceState = 'none' | 'in-python-traceback' | 'after-python-traceback' | 'go-panic';

/**
 * Groups lines into multi-line log entries. Continuation lines are indented lines, Python, Java, Node and Go stack
 * traces, and PostgreSQL's DETAIL and similar lines. The tracker returns `at` itself for an entry's first line,
 * otherwise the timestamp of that first line. Use one tracker per stream (stdout or stderr of one container).
 */
export function createMultilineEntryTracker(): (text: Uint8Array, at: LogTimestamp) => LogTimestamp {
  /** The start of the current entry's first line, from which its level is parsed when needed. */
  const head = new Uint8Array(inspectedBytes);
  let headLength = 0;
  let entry: LogTimestamp | null = null;
  let lastMs = 0;
  let lineCount = 0;
  let traceState: TraceState = 'none';
  /** Whether the entry already has an exception line. A second exception line starts a new entry. */
  let hasException = false;

  const startEntry = (text: Uint8Array, at: LogTimestamp): LogTimestamp => {
    headLength = Math.min(text.length, inspectedBytes);
    head.set(headLength === text.length ? text : text.subarray(0, headLength));
    entry = at;
    lineCount = 1;
    traceState = detectTraceState(text);
    hasException = isExceptionLine(text);
    return at;
  };

  const isEntryWarningOrWorse = (): boolean => {
    const level = parseLogLevel(Buffer.from(head.buffer, 0, headLength).toString('latin1'));
    return level === 'warning' || level === 'error' || level === 'fatal';
  };

  const continuesEntry = (text: Uint8Array): boolean => {
    const first = text[0];
    if (first === undefined || first === tab || first === space || first === carriageReturn) return true;
    // A digit usually begins a timestamp and so a new message, but PostgreSQL also timestamps its detail lines.
    if (first >= digit0 && first <= digit9) return isPostgresDetail(text);
    // A closing bracket ends a value that was printed over several lines. An opening brace begins a JSON log line.
    if (first === closeParen || first === closeBracket || first === closeBrace) return true;
    if (first === openBrace) return false;
    return wordContinuesEntry(text);
  };

  /** Whether an unindented line continues the entry. Also tracks the progress through a Python traceback. */
  const wordContinuesEntry = (text: Uint8Array): boolean => {
    if (traceState === 'in-python-traceback' && isPythonException(text)) {
      traceState = 'after-python-traceback';
      return true;
    }

    if (startsWith(text, 'Traceback (')) {
      // A traceback belongs to a preceding traceback, warning or error. After anything else, it starts an entry.
      if (traceState !== 'after-python-traceback' && !isEntryWarningOrWorse()) return false;
      traceState = 'in-python-traceback';
      return true;
    }

    if (isStackTraceLine(text, traceState) || isPostgresDetail(text)) return true;
    // The first exception below a warning or an error is that message's cause.
    if (hasException || !isExceptionLine(text)) return false;
    hasException = true;
    return isEntryWarningOrWorse();
  };

  return (text, at) => {
    const mayContinue = entry !== null && Math.abs(at.ms - lastMs) <= maxGapMs && lineCount < maxEntryLines;
    lastMs = at.ms;
    if (entry === null || !mayContinue || !continuesEntry(text)) return startEntry(text, at);
    lineCount += 1;
    return entry;
  };
}

function detectTraceState(firstLine: Uint8Array): TraceState {
  if (startsWith(firstLine, 'Traceback (')) return 'in-python-traceback';
  return isGoPanic(firstLine) ? 'go-panic' : 'none';
}

/** Matches the unindented lines within a Python, Go or Java stack trace, and PostgreSQL's error position. */
function isStackTraceLine(text: Uint8Array, traceState: TraceState): boolean {
  if (
    traceState === 'after-python-traceback' &&
    (startsWith(text, 'During handling of') || startsWith(text, 'The above exception'))
  )
    return true;
  if (traceState === 'go-panic' && isGoTrace(text)) return true;
  return startsWith(text, 'Caused by:') || startsWith(text, 'LINE ');
}

function startsWith(text: Uint8Array, literal: string): boolean {
  for (let index = 0; index < literal.length; index += 1) if (text[index] !== literal.charCodeAt(index)) return false;
  return true;
}

const isLetter = (byte: number): boolean => (byte >= 0x41 && byte <= 0x5a) || (byte >= 0x61 && byte <= 0x7a);
const isNamePart = (byte: number): boolean =>
  isLetter(byte) || (byte >= digit0 && byte <= digit9) || byte === dot || byte === underscore || byte === dollar;

/** Returns the end offset of the dotted identifier that starts the line, or 0 if there is none. */
function nameEnd(text: Uint8Array): number {
  const first = text[0] ?? 0;
  if (!isLetter(first) && first !== underscore) return 0;
  let end = 1;
  const limit = Math.min(text.length, inspectedBytes);
  while (end < limit && isNamePart(text[end] ?? 0)) end += 1;
  return end;
}

/** Matches the last line of a Python traceback, such as `ValueError: …` or `KeyboardInterrupt`. */
function isPythonException(text: Uint8Array): boolean {
  const end = nameEnd(text);
  return end > 0 && (end === text.length || text[end] === colon);
}

/** Matches an exception printed below its log message, such as `java.lang.IllegalStateException: …` or `TypeError: …`. */
function isExceptionLine(text: Uint8Array): boolean {
  const end = nameEnd(text);
  // A bare `Error` does not count.
  if (end <= 'Error'.length || (end < text.length && text[end] !== colon)) return false;
  return endsWith(text, end, 'Exception') || endsWith(text, end, 'Error');
}

function endsWith(text: Uint8Array, end: number, literal: string): boolean {
  const from = end - literal.length;
  if (from < 0) return false;
  for (let index = 0; index < literal.length; index += 1)
    if (text[from + index] !== literal.charCodeAt(index)) return false;
  return true;
}

const isGoPanic = (text: Uint8Array): boolean => startsWith(text, 'panic: ') || startsWith(text, 'fatal error: ');

/** Matches the unindented lines of a Go panic. One that ends in `)` is a call, such as `main.run(0x1)`. */
const isGoTrace = (text: Uint8Array): boolean =>
  text[text.length - 1] === closeParen ||
  startsWith(text, 'goroutine ') ||
  startsWith(text, 'created by ') ||
  startsWith(text, '[signal ') ||
  startsWith(text, 'panic: ');

const detailKeywords = ['DETAIL', 'HINT', 'QUERY', 'CONTEXT', 'LOCATION', 'STATEMENT', 'BACKTRACE'];

/**
 * Whether the line is a PostgreSQL detail line (DETAIL, HINT, ...) of the previous message. These lines also carry the
 * arbitrary log_line_prefix, but the keyword is always followed by a colon and two spaces:
 * https://www.postgresql.org/docs/15/runtime-config-logging.html, error_severity in elog.c.
 */
function isPostgresDetail(text: Uint8Array): boolean {
  const limit = Math.min(text.length, inspectedBytes) - 2;
  for (let at = 'HINT'.length; at < limit; at += 1) {
    if (text[at] !== colon || text[at + 1] !== space || text[at + 2] !== space) continue;
    for (const literal of detailKeywords) {
      if (!endsWith(text, at, literal)) continue;
      const before = at - literal.length - 1;
      return before < 0 || !isLetter(text[before] ?? 0);
    }
    return false;
  }
  return false;
}
