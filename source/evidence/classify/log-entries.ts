/** Joins the lines of a log into whole messages, and reduces a message to the wording that its repetitions share. */
import { sanitizeLine } from '../../base/format.ts';
import { parseLogLevel } from '../../logs/levels.ts';
import { parseLogLine } from '../../logs/parse-line.ts';
import type { LogLevel } from '../../logs/types.ts';
import type { TimedLine } from '../../platform/log-lines.ts';

/** One message of a log, which may have taken many lines. */
export type LogEntry = {
  readonly at: number;
  readonly level: LogLevel | null;
  /** The first line as it was logged, which the systems' rules are matched against. */
  readonly head: string;
  /** The message with its details, on one line. Of a traceback, only the last exception is kept. Not redacted. */
  readonly text: string;
  /** Its HINT, or the further fields of a structured line; empty if it has none. Not redacted. */
  readonly remark: string;
  /** It is about a client's statement, so it may quote the client's data. */
  readonly hasStatement: boolean;
};

/** The lines of one message are written at once, but the engine stamps each when it reads it. */
const sameWriteMs = 100;
/** Far more than is ever quoted. It bounds the time that patterns take. */
const maxTextLength = 2_000;
const maxTemplateLength = 240;
const maxFields = 4;

/** PostgreSQL and repmgr continue a message on lines with a label. */
const labelledPattern = /(?:^|[\s[])(DETAIL|HINT|QUERY|CONTEXT|LOCATION|BACKTRACE|STATEMENT)(?:: {2}|\] ?)/;
const tracebackStart = 'Traceback (most recent call last)';
const chainedExceptionPattern = /^(?:During handling of the above|The above exception was)/;
/** A new message begins with a timestamp, a bracket or a JSON object. */
const messageStartPattern = /^[\d[{]/;
/** `2026-02-11 09:14:05,402`, `[2026-02-11 09:14:05]` or PgBouncer's `2026-02-11 09:14:05.402 UTC [1] LOG C-0x5f:`. */
const leadingTimePattern = /^\[?\d{4}-\d\d-\d\d[ T][\d:.,]+Z?\]? *(?:[A-Z]+ \[\d+\] [A-Z]+ (?:[CS]-0x\w+: )?)?/;
/** `[ERROR]`, `ERROR:` or HAProxy's `[ALERT] (1) :`. */
const leadingLevelPattern = /^(?:\[[A-Z]+\](?: +\(\d+\) :)?|[A-Z]+:)(?: +|$)/;
/** Captures the text in `"message": "text"`. */
const jsonMessagePattern = /"message": ?"(.*?[^\\])"/;
/** The `urllib3.exceptions.` in `urllib3.exceptions.MaxRetryError: …`. */
const exceptionModulePattern = /^(?:\w+\.)+(?=[A-Z]\w*(?::|$))/;

const isIndented = (line: string): boolean => /^\s/.test(line);

/** Joins the lines of each message. */
export function assembleEntries(lines: readonly TimedLine[]): readonly LogEntry[] {
  const groups: TimedLine[][] = [];
  for (const line of lines) {
    if (line.text.trim() === '') continue;

    const group = groups.at(-1);
    if (group !== undefined && continuesMessage(line, group)) group.push(line);
    else groups.push([line]);
  }
  return groups.map(toEntry);
}

function continuesMessage({ at, text }: TimedLine, group: readonly TimedLine[]): boolean {
  if (isIndented(text) || chainedExceptionPattern.test(text)) return true;

  const previous = group.at(-1) ?? { at, text };
  const hasPrefix = messageStartPattern.test(text);
  // The line after a traceback's frames names the exception.
  const followsFrames = isIndented(previous.text) && group.some((line) => line.text.includes(tracebackStart));
  if (followsFrames && !hasPrefix) return true;

  const level = parseLogLevel(text);
  if (level === null && labelledPattern.test(text)) return true;
  if (hasPrefix || at - previous.at > sameWriteMs) return false;

  const firstLevel = parseLogLevel(group[0]?.text ?? '');
  const followsError = firstLevel === 'error' || firstLevel === 'fatal';
  if (text.startsWith(tracebackStart)) return followsError || firstLevel === 'warning';
  return level === null && followsError;
}

function toEntry(group: readonly TimedLine[]): LogEntry {
  const [head = '', ...rest] = group.map(({ text }) => text);
  const message = head.includes(tracebackStart) ? '' : withoutPrefix(summarizeLogLine(head));
  const hasTraceback = group.some(({ text }) => text.includes(tracebackStart));
  const parts = hasTraceback ? [message, describeException(rest)] : [message, joinDetails(rest)];
  const text = parts.filter((part) => part !== '').join(': ');

  return {
    at: group[0]?.at ?? 0,
    level: parseLogLevel(head),
    head: head.slice(0, maxTextLength),
    text: toOneLine(text),
    remark: toOneLine(findHint(rest) ?? listFields(head)),
    hasStatement: rest.some((line) => /STATEMENT: {2}|CONTEXT: {2}(?!WAL)/.test(line)),
  };
}

const toOneLine = (text: string): string => sanitizeLine(text.slice(0, maxTextLength)).replace(/ +/g, ' ').trim();

function findHint(lines: readonly string[]): string | undefined {
  const label = lines.map((line) => labelledPattern.exec(line)).find((match) => match?.[1] === 'HINT');
  return label ? `HINT: ${label.input.slice(label.index + label[0].length)}` : undefined;
}

/** etcd names the peer, the path or the alarm only in a field. Longer values are stack traces, or requests with data. */
function listFields(head: string): string {
  if (!head.startsWith('{')) return '';
  return parseLogLine(head)
    .fields.filter(([name, value]) => !/^(?:error|logger|local-member-id)$/.test(name) && /^\S{1,60}$/.test(value))
    .slice(0, maxFields)
    .map((field) => field.join('='))
    .join(' ');
}

/** Removes a leading time and level that `summarizeLogLine` does not know, such as repmgr's. */
const withoutPrefix = (message: string): string =>
  message.replace(leadingTimePattern, '').replace(leadingLevelPattern, '');

function joinDetails(lines: readonly string[]): string {
  const details: string[] = [];
  for (const line of lines) {
    const label = labelledPattern.exec(line);
    if (label !== null && label[1] !== 'DETAIL') break;
    details.push(label === null ? line : line.slice(label.index + label[0].length));
  }
  return details.join(' ');
}

/** Returns the last exception without its module. Of an HTTP response in it, only the server's message is kept. */
function describeException(lines: readonly string[]): string {
  const start = lines.findLastIndex((line) => line.includes(tracebackStart)) + 1;
  const [exception = '', ...more] = lines.slice(start).filter((line) => !isIndented(line));
  const details = more
    .filter((line) => !line.startsWith('HTTP response headers'))
    .map((line) => jsonMessagePattern.exec(line)?.[1]?.replaceAll('\\', '') ?? line);
  return [exception.replace(exceptionModulePattern, ''), ...details].join(' ');
}

/** Returns a line without its time and level. A structured line keeps its error field. */
export function summarizeLogLine(text: string): string {
  const { message, fields } = parseLogLine(text);
  return [message, ...fields.filter(([name]) => name === 'error').map(([, value]) => value)].join(': ');
}

/** Removes what differs between occurrences: every word with a digit, such as a time, an address or an ID. */
export const withoutNumbers = (text: string): string => text.replace(/\w+/g, (word) => (/\d/.test(word) ? '0' : word));

/** Returns a line's message without its numbers, so that repetitions of it are equal. */
export const toLineTemplate = (text: string): string =>
  withoutNumbers(parseLogLine(text).message.slice(0, maxTemplateLength));
