/** Turns the entries of a log into texts to quote, and reduces a message to the wording that its repetitions share. */
import { sanitizeLine } from '../../base/format.ts';
import { formatHeadline, type LogEntry, readLogEntry, withoutNumbers } from '../../logs/entry/entry.ts';
import { parseFirstLine } from '../../logs/entry/first-line.ts';
import { groupLogLines } from '../../logs/entry/grouping.ts';
import { isStackFrame, isTracebackStart } from '../../logs/entry/traces.ts';
import type { LogLevel } from '../../logs/types.ts';
import type { TimedLine } from '../../platform/log-lines.ts';

/** An entry as the diagnosis ranks and quotes it. */
export type QuotableEntry = {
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

/** Far more than is ever quoted. It bounds the time that patterns take. */
const maxTextLength = 2_000;
const maxTemplateLength = 240;
const maxFields = 4;

/** PostgreSQL and repmgr continue a message on lines with a label. */
const labelledPattern = /(?:^|[\s[])(DETAIL|HINT|QUERY|CONTEXT|LOCATION|BACKTRACE|STATEMENT)(?:: {2}|\] ?)/;
/** `[ERROR]` or `ERROR:`. */
const leadingLevelPattern = /^(?:\[[A-Z]+\]|[A-Z]+:)(?: +|$)/;
/** Captures the text in `"message": "text"`. */
const jsonMessagePattern = /"message": ?"(.*?[^\\])"/;
/** The `urllib3.exceptions.` in `urllib3.exceptions.MaxRetryError: …`. */
const exceptionModulePattern = /^(?:\w+\.)+(?=[A-Z]\w*(?::|$))/;

export const assembleEntries = (lines: readonly TimedLine[]): readonly QuotableEntry[] =>
  groupLogLines(lines.filter(({ text }) => text.trim() !== '')).map(toQuotableEntry);

function toQuotableEntry(lines: readonly TimedLine[]): QuotableEntry {
  const texts = lines.map(({ text }) => text);
  const entry = readLogEntry(texts);
  const { level, body } = entry;
  return {
    at: lines[0]?.at ?? 0,
    level,
    head: texts[0]?.slice(0, maxTextLength) ?? '',
    text: toOneLine(
      entry.firstLine.format === 'record' ? formatHeadline(entry) || (texts[0] ?? '') : describeEntry(entry),
    ),
    remark: toOneLine(findHint(body) ?? listFields(entry)),
    hasStatement: body.some((line) => /STATEMENT: {2}|CONTEXT: {2}(?!WAL)/.test(line)),
  };
}

function describeEntry(entry: LogEntry): string {
  const { error, body } = entry;
  const message = entry.message.replace(leadingLevelPattern, '');
  if (error !== null && body.some(isTracebackStart)) {
    const exception = describeException(body.slice(body.findLastIndex((line) => line.trim() === error)));
    return entry.message === error || message === '' ? exception : `${message}: ${exception}`;
  }

  const details = body.some(isStackFrame) ? '' : joinDetails(body);
  return [formatHeadline({ message, error }), details].filter((part) => part !== '').join(': ');
}

const toOneLine = (text: string): string => sanitizeLine(text.slice(0, maxTextLength)).replace(/ +/g, ' ').trim();

function findHint(lines: readonly string[]): string | undefined {
  const label = lines.map((line) => labelledPattern.exec(line)).find((match) => match?.[1] === 'HINT');
  return label ? `HINT: ${label.input.slice(label.index + label[0].length)}` : undefined;
}

/** etcd names the peer, the path or the alarm only in a field. Longer values are stack traces, or requests with data. */
function listFields({ error, firstLine }: LogEntry): string {
  if (firstLine.format !== 'record') return '';
  return firstLine.fields
    .filter(
      ({ name, value, isMinor }) =>
        !isMinor && value !== error && !/^(?:logger|local-member-id)$/.test(name) && /^\S{1,60}$/.test(value),
    )
    .slice(0, maxFields)
    .map(({ name, value }) => `${name}=${value}`)
    .join(' ');
}

function joinDetails(lines: readonly string[]): string {
  const details: string[] = [];
  for (const line of lines) {
    const label = labelledPattern.exec(line);
    if (label !== null && label[1] !== 'DETAIL') break;
    details.push(label === null ? line : line.slice(label.index + label[0].length));
  }
  return details.join(' ');
}

/** Returns the exception without its module. Of an HTTP response in it, only the server's message is kept. */
function describeException(lines: readonly string[]): string {
  const [exception = '', ...more] = lines.filter((line) => !/^\s/.test(line));
  const details = more
    .filter((line) => !line.startsWith('HTTP response headers'))
    .map((line) => jsonMessagePattern.exec(line)?.[1]?.replaceAll('\\', '') ?? line);
  return [exception.replace(exceptionModulePattern, ''), ...details].join(' ');
}

/** Returns a line without its time and level. A structured line keeps its error field. */
export const summarizeLogLine = (text: string): string => formatHeadline(readLogEntry([text]));

/** Returns a line's message without its numbers, so that repetitions of it are equal. */
export const toLineTemplate = (text: string): string =>
  withoutNumbers(parseFirstLine(text).message.slice(0, maxTemplateLength));
