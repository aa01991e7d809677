/** The one reading of a log entry, which the log view, the overview, `logs` and the diagnosis share. */
import { stripEscapeSequences } from '../ansi.ts';
import type { LogLevel } from '../types.ts';
import { flattenFields, type LogField } from './fields.ts';
import { type FirstLine, parseFirstLine } from './first-line.ts';
import { parseLogLevel } from './levels.ts';
import {
  isStackFrame,
  isThrowLocation,
  isTracebackStart,
  listExceptions,
  namesException,
  withoutTags,
} from './traces.ts';

/** An entry's time and service are those of its first line. Its texts are neither masked nor sanitized. */
export type LogEntry = {
  readonly level: LogLevel | null;
  /** One line, which may have colours. */
  readonly message: string;
  /** The message of the error that the entry carries in a field or a trace; null if it has none. */
  readonly error: string | null;
  /** Flattened, and without those that went into `body`. */
  readonly fields: readonly LogField[];
  /** The further lines, such as a stack trace or a DETAIL, also if they were logged inside a field. */
  readonly body: readonly string[];
  readonly firstLine: FirstLine;
};

/** How many of an entry's lines decide its level. */
export const levelLineCount = 12;

/** Returns the level of an entry's first line. Without one, an entry with a stack trace is an error. */
export function readEntryLevel(lines: readonly string[]): LogLevel | null {
  const level = parseLogLevel(lines[0] ?? '');
  if (level !== null || lines.length === 1) return level;
  const isFrame = (line: string): boolean => isStackFrame(stripEscapeSequences(line.slice(0, 1_000)));
  if (lines[0] === '{') return parseLogLevel(lines.slice(0, levelLineCount).join(''));
  return lines.slice(1, levelLineCount).some(isFrame) ? 'error' : null;
}

/** Reads the lines of one entry, as grouping.ts has joined them. */
export function readLogEntry(lines: readonly string[]): LogEntry {
  const { firstLine, rest } = splitFirstLine(lines.map(withoutOverwritten));
  const [title = '', ...messageRest] = firstLine.message.split(/\r?\n/);
  const all = flattenFields(firstLine.fields);
  const fields = all.filter((field) => !hasLines(field));
  const tag = fields.find(({ name }) => name === 'tag')?.value;
  const further = rest.map((line) => (tag !== undefined && line.includes(tag) ? withoutTags(line) : line));
  const body = trimBlankLines(
    [...messageRest, ...all.filter(hasLines).flatMap(toLines), ...further].map(stripEscapeSequences),
  );

  const error = findErrorField(fields) ?? findException(title, body);
  // These first lines only announce a trace.
  const isAnnouncement = isTracebackStart(title) || isThrowLocation(title) || title.trim() === '';
  const level = firstLine.level ?? readEntryLevel(lines);
  if (isAnnouncement && error !== null)
    return { level, message: error, error, fields, body: trimBlankLines([title, ...body]), firstLine };
  if (title.trim() === '' && body.length > 0)
    return { level, message: body[0] ?? '', error, fields, body: body.slice(1), firstLine };
  return { level, message: title, error, fields, body, firstLine };
}

/** A progress bar overwrites itself after each carriage return. Only its last state counts, as on a terminal. */
const withoutOverwritten = (line: string): string => line.slice(line.lastIndexOf('\r', line.length - 2) + 1);

function splitFirstLine(lines: readonly string[]): { readonly firstLine: FirstLine; readonly rest: readonly string[] } {
  const [first = '', ...rest] = lines;
  const indented = first === '{' && rest.length > 0 ? parseFirstLine(lines.join('')) : null;
  if (indented?.format === 'record') return { firstLine: indented, rest: [] };

  const firstLine = parseFirstLine(first);
  // .NET's console logs the level and the category, and the message on the next line.
  const category = rest.length > 0 ? /^[a-z]{4}: ([\w.]+)\[\d+\]$/.exec(stripEscapeSequences(first))?.[1] : undefined;
  if (category === undefined) return { firstLine, rest };
  const fields = [{ name: 'logger', value: category, isMinor: true }];
  return { firstLine: { ...firstLine, message: '', fields }, rest: rest.map((line) => line.replace(/^ {6}/, '')) };
}

const traceName = /(?:stack|trace|traceback|frames|exception|exc_info|@x)$/i;

const hasLines = ({ name, value, isJson }: LogField): boolean =>
  isJson ? value.startsWith('[') && value !== '[]' && traceName.test(name) : value.trimEnd().includes('\n');

function toLines({ name, value, isJson }: LogField): readonly string[] {
  if (isJson) return listFrames(value);
  const lines = value.trimEnd().split(/\r?\n/);
  return traceName.test(name) ? lines : [`${name}:`, ...lines.map((line) => `  ${line}`)];
}

/** Monolog logs a trace as a list of places, zerolog as a list of objects, and structlog as exceptions with frames. */
function listFrames(json: string): readonly string[] {
  const toText = (item: unknown): string[] => {
    if (typeof item !== 'object' || item === null) return [`    at ${String(item).replace(/^\s*at /, '')}`];
    const {
      exc_type,
      exc_value,
      frames,
      filename,
      file = filename,
      source = file,
      lineno,
      line,
      name,
      func = name,
    } = item as Record<string, unknown>;
    if (Array.isArray(frames)) return [`${exc_type}: ${exc_value}`, ...frames.toReversed().flatMap(toText)];
    return [source === undefined ? JSON.stringify(item) : `    at ${func ?? ''} (${source}:${lineno ?? line})`];
  };
  try {
    return (JSON.parse(json) as unknown[]).flatMap(toText);
  } catch {
    // The scanner does not validate lists, and one that is nested too deep cannot be printed.
    return [json];
  }
}

function trimBlankLines(lines: readonly string[]): readonly string[] {
  const hasText = (line: string): boolean => line.trim() !== '';
  return lines.slice(Math.max(0, lines.findIndex(hasText)), lines.findLastIndex(hasText) + 1);
}

const errorName = /^(?:\w+\.)?(?:err|errors?|exception)(?:[._](?:message|msg))?$/i;

/** Whether the field holds the message of an error. */
export const isErrorField = ({ name, value, isJson }: LogField): boolean =>
  !isJson && errorName.test(name) && !/^(?:|<nil>|nil|null|none|false|\d+)$/i.test(value);

const findErrorField = (fields: readonly LogField[]): string | null => fields.find(isErrorField)?.value ?? null;

/** Java and Python print the root cause last. pino-pretty indents the whole trace. */
function findException(title: string, body: readonly string[]): string | null {
  const last = listExceptions([isTracebackStart(title) ? title : '', ...body]).at(-1);
  if (last !== undefined) return last.trim();
  const firstFrame = body.findIndex(isStackFrame);
  const above = body[firstFrame - 1]?.trim() ?? '';
  return namesException(above) ? above : null;
}

/** Returns the message with its error, on one line. The colours of a message without an error are kept. */
export function formatHeadline({ message, error }: Pick<LogEntry, 'message' | 'error'>): string {
  if (error === null) return message;
  // winston appends the error's own message to that of the call, but not its class.
  const withoutClass = error.replace(/^[\w.$]+: /, '');
  if (message.includes(error) || (withoutClass.includes(' ') && message.endsWith(withoutClass))) return message;
  return message === '' ? error : `${message.replace(/[\s:.]{1,9}$/, '')}: ${error}`;
}

/** Removes what differs between the occurrences of a message: every word with a digit, such as a time or an ID. */
export const withoutNumbers = (text: string): string => text.replace(/\w+/g, (word) => (/\d/.test(word) ? '0' : word));
