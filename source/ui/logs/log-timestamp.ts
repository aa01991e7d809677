import { formatDate, formatDuration, formatTimeOfDay } from '../../base/format.ts';
import type { LogBuffer } from '../../logs/types.ts';
import type { TimestampStyle } from './log-types.ts';

/** Formats the timestamp before each line and gives its width in columns. */
export type TimestampFormatter = { readonly columns: number; readonly of: (slot: number) => string };

/**
 * Returns a local time formatter, in a shorter form on narrow terminals. Relative timestamps count from `from` (epoch
 * ms): the current time in follow mode, or the cursor's line when paused. `exact` is true in the latter case, and adds
 * milliseconds.
 */
export function createTimestampFormatter(
  style: TimestampStyle,
  buffer: LogBuffer,
  options: { readonly narrow: boolean; readonly from: number; readonly exact: boolean },
): TimestampFormatter {
  const { narrow, from, exact } = options;
  switch (style) {
    case 'none':
      return { columns: 0, of: () => '' };
    case 'time':
      return { columns: narrow ? 8 : 12, of: (slot) => formatTimeOfDay(buffer.ms(slot), !narrow) };
    case 'full':
      return narrow
        ? { columns: 14, of: (slot) => `${formatDate(buffer.ms(slot)).slice(5)} ${formatTimeOfDay(buffer.ms(slot))}` }
        : { columns: 26, of: (slot) => fullStamp(buffer, slot) };
    case 'relative': {
      const columns = narrow ? 9 : 10;
      return { columns, of: (slot) => formatRelativeTime(buffer.ms(slot) - from, exact).padStart(columns) };
    }
    default:
      return style satisfies never;
  }
}

/** Formats the date and time with microseconds, because events in two systems can be less than 1 ms apart. */
function fullStamp(buffer: LogBuffer, slot: number): string {
  const ms = buffer.ms(slot);
  const micros = String(Math.floor(buffer.ns(slot) / 1000)).padStart(3, '0');
  return `${formatDate(ms)} ${formatTimeOfDay(ms, true)}${micros}`;
}

/** Formats a relative time: `-4.2 s`, `-12m`, or `+0.412 s` after the reference. `exact` adds milliseconds. */
function formatRelativeTime(ms: number, exact: boolean): string {
  if (ms === 0) return exact ? '0 s' : '-0.0 s';

  const size = Math.abs(ms);
  // A timestamp slightly in the future is only clock skew, so it gets no plus sign.
  const sign = ms > 0 && (exact || size > 1000) ? '+' : '-';
  if (size >= 600_000) return `${sign}${formatDuration(size)}`;
  if (size >= 100_000) return `${sign}${(size / 1000).toFixed(exact ? 1 : 0)} s`;
  return `${sign}${(size / 1000).toFixed(exact ? 3 : 1)} s`;
}
