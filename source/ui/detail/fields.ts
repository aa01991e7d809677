import { type MetricRowKind, trackedMetrics } from '../../monitor/tracked-metrics.ts';
import type { MetricUnit } from '../../systems/contract/metrics.ts';

/** A value's unit. `time` (in ms) and `seconds` are durations, `moment` is epoch ms, and `lsn` is a WAL position. */
export type FieldUnit = MetricUnit | 'time' | 'seconds' | 'moment' | 'lsn' | 'role' | 'flags' | null;
export type DetailField = { readonly name: string; readonly unit: FieldUnit };

/** Unit suffixes of status field names. The suffix is removed from the label, and the unit is shown with the value. */
const unitSuffixes: readonly (readonly [RegExp, FieldUnit])[] = [
  [/BytesPerSecond$/, 'bytes/s'],
  [/PerSecond$/, 'per-second'],
  [/Percent$/, 'percent'],
  [/Bytes$/, 'bytes'],
  [/Ms$/, 'time'],
  [/Seconds$/, 'seconds'],
  [/At$/, 'moment'],
];
const units: Readonly<Record<string, FieldUnit>> = {
  at: 'moment',
  dcsLastSeen: 'moment',
  receivedLsn: 'lsn',
  replayedLsn: 'lsn',
  role: 'role',
  flags: 'flags',
};
/** Maps words in field names to the spelling that is shown on screen. */
const displaySpellings: Readonly<Record<string, string>> = {
  db: 'database',
  dcs: 'DCS',
  lsn: 'LSN',
  odown: 'o_down',
  sdown: 's_down',
  urls: 'URLs',
};

/**
 * Returns the label and unit of a status field, from its metric or else its path (`memoryLimitBytes` becomes `memory
 * limit`). `kind` is the system that the status belongs to, or null for an item of a nested list.
 */
export function describeField(path: string, kind: MetricRowKind | null): DetailField {
  const metric = kind === null ? undefined : trackedMetrics[kind].find(({ field }) => field === path);
  if (metric !== undefined) return { name: metric.label, unit: metric.unit };
  // Tag names are user-defined, so they are shown unchanged.
  if (path.startsWith('tags.')) return { name: `tag ${path.slice('tags.'.length)}`, unit: null };

  const lastSegment = path.slice(path.lastIndexOf('.') + 1);
  const [suffix, suffixUnit] = unitSuffixes.find(([pattern]) => pattern.test(lastSegment)) ?? [];
  const withoutSuffix = suffix === undefined ? path : path.replace(suffix, '');
  const name = withoutSuffix
    .split(/\.|(?=[A-Z])/)
    .map((word) => displaySpellings[word.toLowerCase()] ?? word.toLowerCase())
    .join(' ');
  return { name, unit: suffixUnit ?? units[lastSegment] ?? null };
}
