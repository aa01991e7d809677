// Helpers for reading fields of untyped responses. They never throw: a missing value becomes null or empty.

export type UnknownRecord = Readonly<Record<string, unknown>>;

export const isUnknownRecord = (value: unknown): value is UnknownRecord =>
  typeof value === 'object' && value !== null && !Array.isArray(value);

export const recordOrEmpty = (value: unknown): UnknownRecord => (isUnknownRecord(value) ? value : {});

export const arrayOrEmpty = (value: unknown): readonly unknown[] => (Array.isArray(value) ? value : []);

/** Also accepts numeric strings, because protocols send 64-bit integers as strings. */
export function numberOrNull(value: unknown): number | null {
  if (typeof value === 'number') return Number.isFinite(value) ? value : null;
  if (typeof value !== 'string' || value.trim() === '') return null;
  const number = Number(value);
  return Number.isFinite(number) ? number : null;
}

export const numberOrZero = (value: unknown): number => numberOrNull(value) ?? 0;

export const stringOrNull = (value: unknown): string | null => (typeof value === 'string' ? value : null);

export const stringOrEmpty = (value: unknown): string => stringOrNull(value) ?? '';

/** Parses an ISO time, or Patroni's `2026-11-23 15:20:58.953925+00:00`, to epoch ms. */
export function timeOrNull(value: unknown): number | null {
  const at = typeof value === 'string' ? Date.parse(value) : Number.NaN;
  return Number.isNaN(at) ? null : at;
}

/** Removes the properties that are null or undefined. */
export const omitNullish = <T extends object>(values: T) =>
  Object.fromEntries(Object.entries(values).filter(([, value]) => value != null)) as {
    readonly [Key in keyof T]?: NonNullable<T[Key]>;
  };

/** Compares versions such as `3.0.2` or `3.0.2-1` numerically. */
export const isOlderVersion = (version: string, than: string): boolean =>
  version.localeCompare(than, 'en', { numeric: true }) < 0;
