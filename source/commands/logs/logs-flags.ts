import { parseTimeInput } from '../../logs/time-input.ts';
import { type LogLevel, type LogTimestamp, logLevels } from '../../logs/types.ts';
import { optional } from '../declare.ts';
import { invalidValueError } from '../flags.ts';

export const since = optional(
  'T',
  'start at this time: a duration before now (10m, 1h30m), a time of day (21:10) or an ISO time',
  (text) => parseSince(text, Date.now()) && text,
);

/** Parses the value of `--since`; see `parseTimeInput` for the syntax. */
export function parseSince(text: string, now: number): LogTimestamp {
  const moment = parseTimeInput(text, now);
  if (moment !== null) return moment;
  const expected = 'a duration (10m, 1h30m), a time of day (21:10) or an ISO time';
  throw invalidValueError(`invalid --since "${text}": expected ${expected}`);
}

/** Returns undefined for all lines. */
export function parseTail(text: string): number | undefined {
  if (text === 'all') return undefined;
  if (/^\d{1,9}$/.test(text)) return Number(text);
  throw invalidValueError('--tail must be a number of lines or "all"');
}

const levelAliases = new Map<string, LogLevel>([
  ['warn', 'warning'],
  ['err', 'error'],
  ['critical', 'fatal'],
  ['panic', 'fatal'],
]);

export function parseLevel(text: string): LogLevel {
  const wanted = text.toLowerCase();
  const level = logLevels.find((name) => name === wanted) ?? levelAliases.get(wanted);
  if (level !== undefined) return level;
  throw invalidValueError(`--level must be one of: ${logLevels.join(', ')}`);
}
