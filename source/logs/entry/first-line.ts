/** Splits the first line of an entry into its level, its message and its fields. */
import { parsePostgresRecord } from '../../base/log-formats/postgres-json.ts';
import { stripEscapeSequences } from '../ansi.ts';
import type { LogLevel } from '../types.ts';
import { findInlineFields, type LogField, parseJsonFields, parseLogfmtFields } from './fields.ts';
import { jsonLevelKeys, parseJsonLevelValue, parseLogLevel } from './levels.ts';

/** Its texts are not yet sanitized for the terminal. */
export type FirstLine = {
  readonly level: LogLevel | null;
  /** Without the time and the level, if those were recognized with certainty. '' if the line has none. */
  readonly message: string;
  /** In their original order. Objects are not flattened. */
  readonly fields: readonly LogField[];
  /** `record` is JSON or logfmt. */
  readonly format: 'record' | 'text';
  /** zap's production encoder, which Caddy uses, writes `ts` and all durations in seconds. */
  readonly countsSeconds?: boolean;
};

const messageKeys = ['msg', 'message', 'Message', '@message', '@m', '@mt', 'event', 'text', 'log'];
const timeKeys = new Set('time ts t timestamp @timestamp @t datetime date asctime Timestamp'.split(' '));
const looksLikeTime = /^(?:\d{4}-\d\d-\d\d|\d{10})/;
/** Fields that pino and bunyan add to every line. A numeric level identifies those two. */
const boilerplateKeys = new Set(['pid', 'hostname', 'v']);

export function parseFirstLine(text: string): FirstLine {
  const record = parsePostgresRecord(text);
  if (record !== null) {
    const fields = record.fields.map(([name, value]) => ({ name, value }));
    return { level: parseLogLevel(text), message: record.message, fields, format: 'record' };
  }

  const plain = stripEscapeSequences(text);
  const fields = plain.startsWith('{') ? parseJsonFields(plain) : parseLogfmtFields(plain);
  return fields === null ? parseTextLine(text, plain) : toRecord(fields);
}

function toRecord(all: readonly LogField[]): FirstLine {
  const levelFields = all.filter(({ name, value }) => jsonLevelKeys.has(name) && parseJsonLevelValue(value) !== null);
  const [levelField] = levelFields;
  const messageKey = messageKeys.find((key) => all.some(({ name, isJson }) => name === key && !isJson));
  const message = all.find(({ name }) => name === messageKey);
  const isTime = ({ name, value }: LogField): boolean => timeKeys.has(name) && looksLikeTime.test(value);
  const isMinor = ({ name }: LogField) => name === 'caller' || (levelField?.isJson && boilerplateKeys.has(name));
  return {
    level: levelField === undefined ? null : parseJsonLevelValue(levelField.value),
    message: message?.value ?? '',
    fields: all
      .filter((field) => field !== message && !levelFields.includes(field) && !isTime(field))
      .map((field) => (isMinor(field) ? { ...field, isMinor: true } : field)),
    format: 'record',
    countsSeconds: all.some(({ name, value }) => name === 'ts' && /^\d{10}\./.test(value)),
  };
}

const time = String.raw`(?:\d{4}[-/]\d\d[-/]\d\d[ T])?\d\d:\d\d:\d\d(?:[.,]\d{1,9})?(?:Z| ?[+-]\d\d:?\d\d)?`;
const levelName = '(?:TRACE|DEBUG|INFO|NOTICE|WARN|WARNING|ERROR|SEVERE|CRITICAL|ALERT|FATAL)';
const level = String.raw`(?:\[(?i:${levelName}) *\]:?|${levelName}(?::|(?=\s|$)))`;

/** What loggers put before a message. The first match counts, and its named groups become fields. */
const prefixPatterns = [
  // PostgreSQL with `%m [%p] %q%u@%d app=%a ` or a beginning of that. A label such as DETAIL stays in the message.
  String.raw`${time} [A-Z]{1,5} \[(?<pid>\d+)\] (?:(?<session>\S+@\S+) (?:app=(?:\[unknown\]|(?<app>.{0,64}?)) )?)?(?:(?:DEBUG[1-5]?|LOG|INFO|NOTICE|WARNING|ERROR|FATAL|PANIC): {2}|(?=[A-Z]{4,9}: {2}))`,
  // PgBouncer: 2026-02-11 09:14:05.402 UTC [1] LOG C-0x5f:
  String.raw`${time} [A-Z]{1,5} \[(?<pid>\d+)\] [A-Z]{3,7} (?:[CS]-0x\w+: )?`,
  // Redis: 1:M 23 Nov 2026 21:10:57.123 *
  String.raw`\d+:(?<role>[A-Z]) \d{1,2} [A-Z][a-z]{2} \d{4} ${time} [.\-*#] `,
  // nginx: 2027/01/04 23:28:49 [error] 7#7: *12
  String.raw`${time} \[[a-z]+\] (?<pid>\d+)#\d+: (?:\*(?<connection>\d+) )?`,
  // Ruby's Logger: E, [2027-01-04T23:28:49.123456 #7] ERROR -- :
  String.raw`[A-Z], \[${time} ?#(?<pid>\d+)\] +[A-Z]+ -- (?<logger>\S+)?: ?(?:\[(?<tag>[\w-]{16,})\] ?)?`,
  // Spring Boot: 2027-01-04T23:28:49.123Z ERROR 7 --- [shop] [exec-1] c.e.Orders :
  String.raw`${time} +${levelName} (?<pid>\d+) --- (?:\[[^\]]*\] )??\[ *(?<thread>[^\]]*)\] (?<logger>\S+) +: `,
  // Logback and Log4j: 23:28:49.123 [main] ERROR com.example.Orders -
  String.raw`${time} \[(?<thread>[^\]]+)\] ${levelName} +(?:(?<logger>\S+) -{1,2} )?`,
  // PHP's error log and its own web server
  String.raw`\[(?:\d\d-[A-Z][a-z]{2}-\d{4} ${time} [\w/]+|[A-Z][a-z]{2} [A-Z][a-z]{2} [ \d]\d ${time} \d{4})\] `,
  // HAProxy: [ALERT]    (1) :
  String.raw`\[${levelName}\] +\((?<pid>\d+)\) : `,
  // Monolog: [2027-01-04 23:28:49] app.ERROR:
  String.raw`\[${time}\] (?<logger>[\w-]+)\.[A-Z]{4,9}: `,
  // loguru: 2027-01-04 23:28:49.123 | ERROR    | shop:total:11 -
  String.raw`${time} \| [A-Z]+ *\| (?<caller>\S+) - `,
  // pino-pretty: [23:28:49.123] ERROR (7):
  String.raw`\[${time}\] ${levelName} \((?<pid>[^)]+)\): `,
  // logrus at a terminal: ERRO[0000]
  String.raw`[A-Z]{4}\[\d[^\]]*\] `,
  // zap's console, whose parts are separated by tabs
  String.raw`${time}\t${levelName}\t(?<caller>\S+\.go:\d+)\t`,
  // Any time, with or without a level. A word in capitals may be a time zone.
  String.raw`(?:${time}|\[${time}\])\s+(?!UTC)(?:${level}\s*)?`,
  // Rails, with its default tag
  String.raw`\[(?<tag>[\da-f-]{32,36})\] `,
].map((source) => new RegExp(`^${source}`));

const redisRoles: Readonly<Record<string, string>> = { M: 'master', S: 'replica', C: 'child', X: 'sentinel' };
/** The fields of a prefix that tell its lines apart. The others rarely change, or are long. */
const majorPrefixFields = new Set(['session', 'app']);

/** The Common Log Format of nginx and Apache, which morgan and Gunicorn write too. */
const accessPattern =
  /^(?<client>[\w.:-]+) \S+ \S+ \[[^\]]+\] "(?<method>[A-Z]{3,7}) (?<path>\S+) HTTP\/[\d.]+" (?<status>\d{3}) /;

/** `plain` is the line without its colours. They are kept if nothing is taken out of the line. */
function parseTextLine(text: string, plain: string): FirstLine {
  const access = accessPattern.exec(plain);
  const prefix = access ?? matchPrefix(plain);
  const { method, path, status } = access?.groups ?? {};
  const rest = plain.slice(prefix?.[0].length ?? 0);
  const { message, fields } = splitOffJson(access === null ? rest : `${method} ${path} ${status}  ${rest}`);

  const prefixFields = Object.entries<string | undefined>(prefix?.groups ?? {})
    .filter((pair): pair is [string, string] => pair[1] !== undefined)
    .map(([name, value]) => ({
      name,
      value: name === 'role' ? (redisRoles[value] ?? value) : value,
      isMinor: !majorPrefixFields.has(name),
    }));
  return {
    level: parseLogLevel(text),
    message: message === plain ? text : message,
    fields: [...prefixFields, ...findInlineFields(message), ...fields],
    format: 'text',
  };
}

function matchPrefix(line: string): RegExpExecArray | null {
  if (!/^(?:[\d[]|[A-Z], |[A-Z]{4}\[)/.test(line)) return null;
  for (const pattern of prefixPatterns) {
    const match = pattern.exec(line);
    if (match !== null) return match;
  }
  return null;
}

/** zap's console, winston's simple format and Monolog put the fields after the message, as JSON. After a colon, it is part of the sentence. */
function splitOffJson(line: string): Pick<FirstLine, 'message' | 'fields'> {
  const start = line.search(/(?<=[^:]\s)\{"/);
  // Monolog ends its lines with a list of extras.
  const fields = start < 0 ? null : parseJsonFields(line.slice(start).replace(/ \[\] ?$/, ''));
  return fields === null ? { message: line, fields: [] } : { message: line.slice(0, start).trimEnd(), fields };
}
