import { postgresSeverityIn } from '../../base/log-formats/postgres-json.ts';
import { forEachJsonPair, jsonValueText } from '../../base/log-formats/scan-json.ts';
import { type LogLevel, logLevels } from '../types.ts';

/** Lowercase level names used by known systems and libraries. PostgreSQL's LOG needs no action, so it maps to info. */
const namesByLevel: Readonly<Record<LogLevel, string>> = {
  debug: 'trace trac trc trce verbose silly finest finer fine debug debu dbug dbg debug1 debug2 debug3 debug4 debug5',
  info: 'info inf information informational log http',
  notice: 'notice success',
  warning: 'warn warning wrn',
  error: 'error erro err eror severe fail',
  fatal: 'fatal fata ftl panic pani dpanic crit critical alert emerg emergency',
};
const levelsByName = new Map(logLevels.flatMap((level) => namesByLevel[level].split(' ').map((name) => [name, level])));
const redisMarks: Readonly<Record<string, LogLevel>> = { '.': 'debug', '-': 'info', '*': 'notice', '#': 'warning' };
const klogLetters: Readonly<Record<string, LogLevel>> = { I: 'info', W: 'warning', E: 'error', F: 'fatal' };
export const jsonLevelKeys: ReadonlySet<string> = new Set(
  'level severity lvl levelname level_name loglevel log_level log.level LogLevel Level Severity @level @l'.split(' '),
);

/** A level name counts only within this many leading characters; later it is part of the message. */
const headLength = 160;
/** Only this many leading characters of a JSON object are searched for a level. */
const jsonLength = 4096;
const openBrace = 0x7b;

// 1:M 23 Nov 2026 21:10:57.123 * Ready to accept connections
const redisHead = /^\d{1,7}:[A-Z] \d{1,2} [A-Z][a-z]{2} \d{4} [\d:.]{8,15} ([.\-*#]) /;
// PostgreSQL always writes two spaces after the colon, regardless of log_line_prefix.
const postgresHead = /(?:^|[\s>|\]])(DEBUG[1-5]?|LOG|INFO|NOTICE|WARNING|ERROR|FATAL|PANIC): {2}/;
const postgresDetail = /(?:^|[\s>|\]])(?:DETAIL|HINT|QUERY|CONTEXT|LOCATION|BACKTRACE|STATEMENT): {2}/;
// E1123 21:10:57.123456, as Kubernetes components write it
const klogHead = /^([IWEF])\d{4} \d\d:\d\d:\d\d/;
// PHP Fatal error:  Uncaught …, which PHP-FPM passes on as a NOTICE
const phpHead = /(?:^|\] |PHP message: )PHP (?:(Fatal|Parse) error|(Warning|Notice)|Deprecated): /;
// The formats of Monolog (`] app.ERROR: `), of .NET's console (`fail: Shop.Orders[0]`), of logrus (`ERRO[0000]`) and
// of Ruby's Logger
const namedLevelHead =
  /^\[[^\]]+\] [\w-]+\.([A-Z]{4,9}): |^([a-z]{4}): [\w.]+\[\d+\]$|^[A-Z], \[[^\]]+\] +([A-Z]+) -- |^([A-Z]{4})\[\d/;
// level=warn
const logfmt = /(?:^|\s)(?:level|lvl|severity|loglevel)="?([A-Za-z]{3,13})"?(?:\s|$)/;
const levelNames =
  'TRACE|DEBUG|VERBOSE|INFO|NOTICE|WARN|WARNING|ERROR|ERR|SEVERE|CRIT|CRITICAL|FATAL|PANIC|ALERT|EMERG|EMERGENCY';
// Matches a level in brackets or bars, such as `[WARN]`, `<error>` or `|info|`.
const bracketed = new RegExp(`[[(<|] ?(${levelNames}) {0,6}[\\])>|:]`, 'i');
// A level in capitals as a word of its own, such as `21:10:57 ERROR failed`.
const inCapitals = new RegExp(`(?:^|[\\s\\]|:])(${levelNames})(?=[\\s:|\\],!]|$)`);
// A level that opens the line, such as `error: …`, `psql: error: …` or `npm ERR! …`.
const opening = new RegExp(`^(?:[\\w./-]{1,40}: )?(${levelNames}): |^npm (err)(?:or|!) `, 'i');
// Matches what may precede a level: a time, or a thread or program name such as `[main] ` or `app: `.
const allowedPrefix = /^(?:[^A-Za-z]|[A-Z][a-z]{2} +\d|\S{1,60}[:|\]] *$)/;
// Two lowercase words in a row, as in `job ended `. A level name after those is part of a sentence.
const prose = /[a-z]{2,} +[a-z]{2,} /;
// An exception, such as `TypeError: …` or `java.io.IOException` or `Net::ReadError (…)`.
const thrown =
  /^(?:Uncaught |Unhandled |\[)?(?:[\w.$]{0,100}(?:Error|Exception)(?:: | \[|$)|\w{1,40}::[\w:]{0,100}Error \()/;
const colourCodes = /\x1b\[[0-9;:]{0,40}m/g;

export const isErrorLevel = (level: LogLevel | null): boolean => level === 'error' || level === 'fatal';

/** Parses the log level from the start of a line. Returns null if the line has none. */
export function parseLogLevel(text: string): LogLevel | null {
  const first = text.charCodeAt(0);
  if (first === openBrace) return parseJsonLevel(text);
  const head = text.length > headLength ? text.slice(0, headLength) : text;
  return parseTextLevel(head.includes('\x1b') ? head.replace(colourCodes, '') : head);
}

/** Tries the formats of particular programs, and then the level's name. */
function parseTextLevel(head: string): LogLevel | null {
  const redis = redisHead.exec(head);
  if (redis !== null) return redisMarks[redis[1] ?? ''] ?? null;

  const postgres = postgresHead.exec(head);
  if (postgres !== null) return levelOfName(postgres[1]);
  // A detail line has no level of its own, whatever words it quotes.
  if (postgresDetail.test(head)) return null;

  const klog = klogHead.exec(head);
  if (klog !== null) return klogLetters[klog[1] ?? ''] ?? null;

  const php = head.includes('PHP ') ? phpHead.exec(head) : null;
  if (php !== null) return php[1] === undefined ? (levelOfName(php[2]) ?? 'notice') : 'fatal';

  const named = namedLevelHead.exec(head);
  if (named !== null) return levelOfName(named.slice(1).find(Boolean));

  return findLevelName(head);
}

function findLevelName(head: string): LogLevel | null {
  const pair = logfmt.exec(head);
  if (pair !== null) return levelOfName(pair[1]);

  const match =
    requireLevelPosition(bracketed.exec(head)) ?? requireLevelPosition(inCapitals.exec(head)) ?? opening.exec(head);
  if (match !== null) return levelOfName(match[1] ?? match[2]);
  if (head.startsWith('Traceback (most recent call last)') || head.startsWith('Exception in ')) return 'error';
  return thrown.test(head) ? 'error' : null;
}

/** Discards a match that is part of a sentence, as in `the job ended with ERROR`. */
function requireLevelPosition(match: RegExpExecArray | null): RegExpExecArray | null {
  if (match === null || match.index === 0) return match;
  const prefix = match.input.slice(0, match.index + 1);
  return allowedPrefix.test(prefix) && !prose.test(prefix) ? match : null;
}

function levelOfName(name: string | undefined): LogLevel | null {
  return levelsByName.get(name?.toLowerCase() ?? '') ?? null;
}

function parseJsonLevel(text: string): LogLevel | null {
  const head = text.length > jsonLength ? text.slice(0, jsonLength) : text;
  let level = levelOfName(postgresSeverityIn(head));
  if (level !== null) return level;

  // Monolog's `level` is a number on a scale of its own, and `level_name` follows. So the first known value decides.
  forEachJsonPair(head, (key, from, to) => {
    if (!jsonLevelKeys.has(key)) return false;
    level = parseJsonLevelValue(jsonValueText(text, from, to));
    return level !== null;
  });
  return level;
}

/** Parses a JSON level value: a name, or a pino/bunyan number from 10 (trace) to 60 (fatal). */
export function parseJsonLevelValue(value: string): LogLevel | null {
  const level = levelOfName(value);
  if (level !== null) return level;

  const number = /^\d{2,3}$/.test(value) ? Number(value) : 0;
  if (number < 10 || number >= 100) return null;
  if (number < 30) return 'debug';
  if (number < 40) return 'info';
  if (number < 50) return 'warning';
  return number < 60 ? 'error' : 'fatal';
}
