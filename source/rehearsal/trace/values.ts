/** Makes the values of two requests comparable: replaces ids and times, and measures how much their numbers differ. */
import { crc32 } from 'node:zlib';
import { timeValue } from '../../systems/contract/relay/effects.ts';

const maxValues = 128;
const maxValueLength = 256;
const dayMs = 86_400_000;
/** A time without a zone may be this far from UTC. */
const maxZoneOffsetMs = 15 * 3_600_000;
const maxExpiryMs = 32 * dayMs;

const isoTime = /(\d{4}-\d\d-\d\d)[T ](\d\d:\d\d:\d\d)(?:\.\d{1,9})?(?:Z| ?[+-]\d\d(?::?\d\d){0,2})?/g;
/** Seconds since 1970, or a finer unit. The lookbehind rules out a negative number, and the decimals of another. */
const unixTime = /(?<!^-|\d\.)\b(\d{10})(?:\d{3}){0,3}(?:\.\d{1,9})?\b/g;

/**
 * Formats a time's distance from now in days: `{time}` is now, and `{time}7` is in a week. An expiry of "now plus a
 * week" thus looks the same in every request, but a stored date that each request extends does not.
 */
function formatOffset(offsetMs: number): string {
  return Math.abs(offsetMs) < maxZoneOffsetMs ? timeValue : `${timeValue}${Math.round(offsetMs / dayMs)}`;
}

/** Replaces the times in a value, and shortens a long value to its beginning and a checksum. */
function normalize(value: string, nowMs: number): string {
  const text = value
    .replace(isoTime, (_, date: string, time: string) => formatOffset(Date.parse(`${date}T${time}Z`) - nowMs))
    .replace(unixTime, (number, seconds: string) => {
      const offsetMs = Number(seconds) * 1_000 - nowMs;
      return offsetMs > -dayMs && offsetMs < maxExpiryMs ? formatOffset(offsetMs) : number;
    });
  if (text.length <= maxValueLength) return text;
  // Copy the beginning, because a slice would keep the whole text in memory.
  const beginning = Buffer.from(text.slice(0, maxValueLength)).toString();
  return `${beginning}…${crc32(text)}`;
}

export const idValue = '{id}';

export const hideId = (text: string, id: string | undefined): string =>
  id ? text.replaceAll(id, idValue).replaceAll(id.replaceAll('-', ''), idValue) : text;

export const isNumber = (text: string): boolean => /^[\d.]+$/.test(text);
export const isShortened = (normalized: string): boolean => normalized.length > maxValueLength;

export const hideUuids = (text: string): string =>
  text.replace(/[\da-f]{8}(-?[\da-f]{4}){3}-?[\da-f]{12}/gi, (found) => (isNumber(found) ? found : '{uuid}'));

export const normalizeValues = (values: readonly string[], nowMs = Date.now()): readonly string[] =>
  values.slice(0, maxValues).map((value) => normalize(value, nowMs));

const dates = /\d{4}-\d\d-\d\d(?:[T ]\d\d:\d\d:\d\d(?:\.\d+)?(?:Z| ?[+-]\d\d(?::?\d\d)?)?)?/g;
/** As seconds since 1970, or a finer unit, such a number would be between 2020 and 2039. */
const timeLikeNumbers = /(?<!^-|\d\.)\b(?:1[6-9]|2[01])\d{8}(?:\d{3}){0,3}(?:\.\d+)?\b/g;
const possibleTimes = new RegExp(`${dates.source}|${timeLikeNumbers.source}`, 'g');
const numbers = /-?\d+(?:\.\d+)?/g;

/** Lists the dates, and the numbers that may be times. */
export const findTimes = (text: string): readonly string[] => text.match(possibleTimes) ?? [];

export const hideTimes = (text: string, includesNumbers: boolean): string =>
  text.replace(includesNumbers ? possibleTimes : dates, timeValue);

/** Converts a result of `findTimes` to seconds since 1970. */
export const toSeconds = (time: string): number =>
  isNumber(time) ? Number(`${time.slice(0, 10)}.${time.slice(10).replace('.', '')}`) : Date.parse(time) / 1_000;

export const listTimes = (values: readonly string[]): number[] =>
  values.slice(0, maxValues).flatMap(findTimes).slice(0, maxValues).map(toSeconds);

/** Subtracts with BigInt, because a double would lose a small step of a large number. */
function subtract(after: string, before: string): number {
  const decimals = Math.max(...[after, before].map((number) => number.split('.')[1]?.length ?? 0));
  function scale(number: string): bigint {
    const [whole = '', fraction = ''] = number.split('.');
    return BigInt(whole + fraction.padEnd(decimals, '0'));
  }
  return Number(`${scale(after) - scale(before)}e-${decimals}`);
}

/** Returns each number's change, such as `[5, 0]` from `10 of 20` to `15 of 20`; null if anything else differs. */
export function listSteps(before: string, after: string): number[] | null {
  if (before.replace(numbers, '0') !== after.replace(numbers, '0')) return null;
  const earlier = before.match(numbers) ?? [];
  return (after.match(numbers) ?? []).map((number, index) => subtract(number, earlier[index] ?? '0'));
}
