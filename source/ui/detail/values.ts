import {
  formatAge,
  formatCount,
  formatLsn,
  formatMoment,
  formatPreciseDuration,
  missingValue,
  roleDisplayName,
} from '../../base/format.ts';
import type { MetricRowKind } from '../../monitor/tracked-metrics.ts';
import { formatMetricValue } from './detail-graphs.ts';
import { describeField, type FieldUnit } from './fields.ts';

/** A name and value shown as one line of the detail screen. */
export type DetailEntry = readonly [name: string, value: string];
export type DetailTable = {
  readonly name: string;
  readonly fields: readonly string[];
  readonly rows: readonly (readonly string[])[];
};
/** A titled group of entries. `note` is shown next to the title. */
export type DetailBlock = {
  readonly title: string;
  readonly note?: string;
  readonly entries: readonly (DetailEntry | DetailTable)[];
};

/** `kind` is the system the status belongs to, or null for a nested list item. `note` is shown next to the title. */
type BlockOptions = { readonly now: number; readonly kind: MetricRowKind | null; readonly note?: string };

/**
 * Converts any object into blocks with readable labels, keeping the field order. A list of flat objects becomes a
 * table. A list of nested objects becomes one block per item.
 */
export function toDetailBlocks(title: string, value: object, { now, kind, note }: BlockOptions): DetailBlock[] {
  const entries: (DetailEntry | DetailTable)[] = [];
  const nestedBlocks: DetailBlock[] = [];

  const visit = (path: string, item: unknown): void => {
    const { name, unit } = describeField(path, kind);
    if (typeof item === 'object' && item !== null && !Array.isArray(item)) {
      for (const [key, inner] of Object.entries(item)) visit(`${path}.${key}`, inner);
    } else if (!Array.isArray(item) || item.every(isPrimitive)) {
      entries.push([name, formatFieldValue(item, unit, now)]);
    } else if (item.every(isFlat)) {
      entries.push(toDetailTable(name, item, now));
    } else {
      for (const [index, inner] of item.entries()) {
        nestedBlocks.push(
          ...toDetailBlocks(`${title} · ${name} · ${nameOf(inner, index)}`, inner, { now, kind: null }),
        );
      }
    }
  };

  for (const [key, item] of Object.entries(value)) visit(key, item);
  return [{ title, ...(note === undefined ? {} : { note }), entries }, ...nestedBlocks];
}

const isPrimitive = (item: unknown): boolean => typeof item !== 'object' || item === null;

const isFlat = (item: unknown): item is object =>
  typeof item === 'object' &&
  item !== null &&
  Object.values(item).every((inner) => isPrimitive(inner) || (Array.isArray(inner) && inner.every(isPrimitive)));

const nameOf = (item: object, index: number): string =>
  'name' in item && typeof item.name === 'string' ? item.name : String(index + 1);

function toDetailTable(name: string, items: readonly object[], now: number): DetailTable {
  const keys = [...new Set(items.flatMap((item) => Object.keys(item)))];
  const fields = keys.map((key) => ({ key, ...describeField(key, null) }));
  const rows = items.map((item) =>
    fields.map(({ key, unit }) => formatFieldValue((item as Record<string, unknown>)[key], unit, now)),
  );
  return { name, fields: fields.map((field) => field.name), rows };
}

/** A smaller number would be a time before 1973, so it is not taken for epoch ms. */
const minTimestampMs = 1e11;

/** Formats a field value: `192M`, `3.9 %`, `yes`. Timestamps are followed by their age. */
export function formatFieldValue(value: unknown, unit: FieldUnit, now: number): string {
  if (value === null || value === undefined) return missingValue;
  if (value === '') return '(empty)';
  if (Array.isArray(value))
    return value.length === 0 ? 'none' : value.map((item) => formatFieldValue(item, unit, now)).join(', ');
  if (typeof value === 'boolean') return value ? 'yes' : 'no';
  if (typeof value !== 'number') {
    const isRole = unit === 'role' || (unit === 'flags' && value === 'slave');
    return isRole ? roleDisplayName(String(value)) : String(value);
  }

  switch (unit) {
    case 'moment':
      return value > minTimestampMs ? `${formatMoment(value, now)} (${formatAge(now - value)} ago)` : String(value);
    case 'time':
      return formatPreciseDuration(value);
    case 'seconds':
      return formatPreciseDuration(value * 1_000);
    case 'lsn':
      return formatLsn(value);
    case 'role':
    case 'flags':
    case null:
      return Number.isInteger(value) ? formatCount(value) : String(Number(value.toPrecision(3)));
    default:
      return formatMetricValue(value, unit);
  }
}
