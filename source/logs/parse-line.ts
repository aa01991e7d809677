import { parsePostgresRecord } from '../base/log-formats/postgres-json.ts';
import { forEachJsonPair, jsonValueText } from '../base/log-formats/scan-json.ts';
import { jsonLevelKeys, parseJsonLevelValue, parseLogLevel } from './levels.ts';
import type { LogLevel } from './types.ts';

/** A log line parsed for display. Its text is not yet sanitized for the terminal. */
export type ParsedLogLine = {
  readonly level: LogLevel | null;
  /** The message, without the time and level if those were recognized with certainty. '' for JSON without a message. */
  readonly message: string;
  /** The remaining fields as name-value pairs, in their original order. Nested values are JSON text. */
  readonly fields: readonly (readonly [string, string])[];
  readonly format: 'json' | 'text';
};

/** Longer JSON objects are treated as plain text: their fields are unreadable anyway, and parsing would delay a frame. */
const maxJsonLength = 16_384;
const messageKeys = ['msg', 'message', '@message', '@m', 'event', 'text', 'log'];
const timeKeys = new Set('time ts t timestamp @timestamp @t datetime date asctime Timestamp'.split(' '));
const looksLikeTime = /^"?(?:\d{4}-\d\d-\d\d|\d{10})/;
/** Fields with the source code location. They are hidden; a developer can read them in the raw line. */
const locationKeys = new Set(['caller']);
/** Fields that pino and bunyan add to every line. */
const boilerplateKeys = new Set(['pid', 'hostname', 'v']);

const openBrace = 0x7b;
const doubleQuote = 0x22;

/** Parses a log line. It takes about 10 µs, so call it only for lines that are displayed. */
export function parseLogLine(text: string): ParsedLogLine {
  if (text.charCodeAt(0) === openBrace && text.length <= maxJsonLength) {
    const record = parsePostgresRecord(text);
    if (record !== null)
      return { level: parseLogLevel(text), message: record.message, fields: record.fields, format: 'json' };

    const object = parseJsonObjectLine(text);
    if (object !== null) return object;
  }
  return parsePlainTextLine(text);
}

type Pair = { readonly key: string; readonly value: string };

function parseJsonObjectLine(text: string): ParsedLogLine | null {
  const pairs: Pair[] = [];
  let level: LogLevel | null = null;
  // A numeric level identifies pino and bunyan, whose boilerplate fields are hidden.
  let hasNumericLevel = false;
  // Collect all pairs but the level, the time and the location. Returning false continues the scan.
  const isComplete = forEachJsonPair(text, (key, from, to) => {
    if (jsonLevelKeys.has(key)) {
      const parsedLevel = parseJsonLevelValue(jsonValueText(text, from, to));
      level ??= parsedLevel;
      hasNumericLevel ||= text.charCodeAt(from) !== doubleQuote;
      if (parsedLevel !== null) return false;
    }
    if (timeKeys.has(key) && looksLikeTime.test(text.slice(from, Math.min(to, from + 12)))) return false;

    if (!locationKeys.has(key)) pairs.push({ key, value: jsonValueText(text, from, to) });
    return false;
  });
  if (!isComplete) return null;

  const messageKey = messageKeys.find((name) => pairs.some(({ key }) => key === name));
  const message = pairs.find(({ key }) => key === messageKey);
  const fields = pairs
    .filter((pair) => pair !== message && !(hasNumericLevel && boilerplateKeys.has(pair.key)))
    .map(({ key, value }) => [key, value] as const);
  return { level, message: message?.value ?? '', fields, format: 'json' };
}

// Matches the log_line_prefix of the included stack, `%m [%p] %q%u@%d app=%a `, which older clusters have without
// `app`: `2026-11-23 21:10:57.123 UTC [42] shop@orders app=api `. Lines with other prefixes are left unchanged.
const postgres =
  /^\d{4}-\d\d-\d\d \d\d:\d\d:\d\d(?:\.\d{3})? [A-Z]{1,5} \[(\d+)\] (?:(\S+)@(\S+) (?:app=(.{0,64}?) (?=[A-Z]+\d?: {2}))?)?/;
const postgresLevel = /(?:DEBUG[1-5]?|LOG|INFO|NOTICE|WARNING|ERROR|FATAL|PANIC): {2}/y;
const postgresDetail = /(?:DETAIL|HINT|QUERY|CONTEXT|LOCATION|BACKTRACE|STATEMENT): {2}/y;
// Python logging as configured by Patroni. The `,123` milliseconds are Python's default.
const python = /^\d{4}-\d\d-\d\d \d\d:\d\d:\d\d(?:,\d{3})? (?:DEBUG|INFO|WARNING|ERROR|CRITICAL): /;
// 1:M 23 Nov 2026 21:10:57.123 * Ready to accept connections
const redis = /^(\d+):([A-Z]) \d{1,2} [A-Z][a-z]{2} \d{4} \d\d:\d\d:\d\d\.\d{3} [.\-*#] /;
const redisRoles: Readonly<Record<string, string>> = { M: 'master', S: 'replica', C: 'child', X: 'sentinel' };

function parsePlainTextLine(text: string): ParsedLogLine {
  const level = parseLogLevel(text);
  const toParsedLine = (message: string, fields: ParsedLogLine['fields'] = []): ParsedLogLine =>
    message === '' ? { level, message: text, fields: [], format: 'text' } : { level, message, fields, format: 'text' };

  const postgresMatch = postgres.exec(text);
  if (postgresMatch !== null) {
    const [prefix, pid = '', user, database, application = '[unknown]'] = postgresMatch;
    // These two patterns are sticky, so they match only directly after the prefix.
    postgresLevel.lastIndex = prefix.length;
    postgresDetail.lastIndex = prefix.length;

    const fields: [string, string][] = [['pid', pid]];
    if (user !== undefined) fields.push(['session', `${user}@${database}`]);
    if (application !== '[unknown]') fields.push(['app', application]);
    if (postgresLevel.test(text)) return toParsedLine(text.slice(postgresLevel.lastIndex), fields);
    if (postgresDetail.test(text)) return toParsedLine(text.slice(prefix.length));
    return toParsedLine(text);
  }

  const pythonMatch = python.exec(text);
  if (pythonMatch !== null) return toParsedLine(text.slice(pythonMatch[0].length));

  const redisMatch = redis.exec(text);
  if (redisMatch === null) return toParsedLine(text);

  const role = redisRoles[redisMatch[2] ?? ''];
  return toParsedLine(text.slice(redisMatch[0].length), role === undefined ? [] : [['role', role]]);
}
