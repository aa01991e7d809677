/** Makes the values of two requests comparable, by replacing what differs merely because time passes. */
import { crc32 } from 'node:zlib';
import { timeValue } from '../../systems/kit/relay/effects.ts';

const maxValues = 128;
const maxValueLength = 256;
const dayMs = 86_400_000;
/** A time without a zone may be this far from UTC. */
const maxZoneOffsetMs = 15 * 3_600_000;
const maxExpiryMs = 32 * dayMs;

const isoTime = /(\d{4}-\d\d-\d\d)[T ](\d\d:\d\d:\d\d)(?:\.\d{1,9})?(?:Z| ?[+-]\d\d(?::?\d\d){0,2})?/g;
/** Seconds since 1970, or a finer unit. */
const unixTime = /\b(\d{10})(?:\d{3}){0,3}(?:\.\d{1,9})?\b/g;

/** An expiry keeps its distance from the present, whereas a date that each request extends does not. */
function formatOffset(offsetMs: number): string {
  return Math.abs(offsetMs) < maxZoneOffsetMs ? timeValue : `${timeValue}${Math.round(offsetMs / dayMs)}`;
}

function normalize(value: string, nowMs: number): string {
  const text = value
    .replace(isoTime, (_, date: string, time: string) => formatOffset(Date.parse(`${date}T${time}Z`) - nowMs))
    .replace(unixTime, (number, seconds: string) => {
      const offsetMs = Number(seconds) * 1_000 - nowMs;
      return offsetMs > -dayMs && offsetMs < maxExpiryMs ? formatOffset(offsetMs) : number;
    });
  if (text.length <= maxValueLength) return text;
  // A slice would keep the whole text in memory.
  const beginning = Buffer.from(text.slice(0, maxValueLength)).toString();
  return `${beginning}…${crc32(text)}`;
}

export const idValue = '{id}';

export const hideId = (text: string, id: string | undefined): string =>
  id ? text.replaceAll(id, idValue).replaceAll(id.replaceAll('-', ''), idValue) : text;

export const hideUuids = (text: string): string => text.replace(/[\da-f]{8}(-?[\da-f]{4}){3}-?[\da-f]{12}/gi, '{uuid}');

export const normalizeValues = (values: readonly string[], nowMs = Date.now()): readonly string[] =>
  values.slice(0, maxValues).map((value) => normalize(value, nowMs));
