import { StackError } from '../../base/errors.ts';
import { parseTimeInput } from '../../logs/time-input.ts';
import { type LogLevel, type LogTimestamp, logLevels } from '../../logs/types.ts';
import type { Flags } from '../flags.ts';

type RawLogFlags = Readonly<
  Partial<Record<'since' | 'tail' | 'level' | 'archive' | 'from' | 'grep', string | undefined>>
> &
  Readonly<Record<'archiveSize' | 'logBytes', string>> &
  Pick<Flags, 'context' | 'json' | 'timestamps'>;

/** Validates and parses the log flags, some of which other commands share. @throws StackError `usage` */
export function checkLogFlags(
  command: string | null,
  typed: RawLogFlags,
): Pick<Flags, 'since' | 'tail' | 'level' | 'archiveSize' | 'logBytes'> {
  const conflicting = (['from', 'grep', 'level', 'json', 'timestamps'] as const).find((name) => typed[name]);
  if (typed.archive !== undefined && conflicting !== undefined) {
    throw new StackError(
      'usage',
      `--archive keeps all lines and prints none; leave out --${conflicting}, or --archive`,
    );
  }
  for (const name of ['archive', 'from'] as const) {
    const what = name === 'archive' || command === 'logs' ? 'a directory' : 'the file of a recording';
    if (typed[name] === '') throw new StackError('usage', `--${name} takes ${what}`);
  }
  if (typed.context > 0 && typed.grep === undefined) {
    throw new StackError('usage', '--context takes lines around what --grep finds; leave it out, or add --grep');
  }
  if (typed.since !== undefined) parseSince(typed.since, Date.now());
  return {
    since: typed.since,
    tail: typed.tail === undefined || typed.tail === 'all' ? undefined : parseTail(typed.tail),
    level: typed.level === undefined ? undefined : parseLevel(typed.level),
    archiveSize: parseSize('--archive-size', typed.archiveSize, 2 ** 20),
    logBytes: parseSize('--log-bytes', typed.logBytes, 2 ** 20),
  };
}

/** Parses the value of `--since`; see `parseTimeInput` for the syntax. */
export function parseSince(text: string, now: number): LogTimestamp {
  const moment = parseTimeInput(text, now);
  if (moment !== null) return moment;
  throw new StackError('usage', `--since takes 10m, 2h, 1h30m, 21:10 or an ISO time, not "${text}"`);
}

const factors: Readonly<Record<string, number>> = { '': 1, k: 2 ** 10, m: 2 ** 20, g: 2 ** 30 };

/** Parses a size such as `64M` into bytes, using powers of 1024. */
function parseSize(flag: string, text: string, minBytes: number): number {
  const [, digits = '', unit = ''] = /^(\d+)([kmg]?)i?b?$/i.exec(text) ?? [];
  const bytes = Number(digits) * (factors[unit.toLowerCase()] ?? 1);
  if (digits !== '' && bytes >= minBytes) return bytes;
  throw new StackError('usage', `${flag} takes a size such as 64M or 1G, 1M at least`);
}

function parseTail(text: string): number {
  if (/^\d{1,9}$/.test(text)) return Number(text);
  throw new StackError('usage', '--tail takes a number of lines, or all');
}

const levelAliases: Readonly<Record<string, LogLevel>> = {
  warn: 'warning',
  err: 'error',
  critical: 'fatal',
  panic: 'fatal',
};

function parseLevel(text: string): LogLevel {
  const wanted = text.toLowerCase();
  const level = logLevels.find((name) => name === wanted) ?? levelAliases[wanted];
  if (level !== undefined) return level;
  throw new StackError('usage', `--level takes one of ${logLevels.join(', ')}`);
}
