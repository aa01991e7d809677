import type { LogLevel, LogLineId } from '../../logs/types.ts';

export type TimestampStyle = 'none' | 'time' | 'full' | 'relative';

/** Log display options. They persist when the log is closed and reopened. */
export type LogDisplayOptions = {
  readonly timestamps: TimestampStyle;
  readonly wrap: boolean;
  /** Show the original lines instead of parsing them into a message and fields. */
  readonly raw: boolean;
  /** Keep the ANSI colours contained in the lines. */
  readonly ansi: boolean;
  /** Number of lines shown before and after each match in matches-only mode. */
  readonly context: number;
};

export type LogFilterMenuLayer = Extract<LogDialogLayer, { readonly index: number }>;

export type LogLayer = {
  readonly kind: 'log';
  /** The services that are shown and streamed, or null for all. */
  readonly services: readonly string[] | null;
  /** The line under the cursor, or null in follow mode. */
  readonly cursor: LogLineId | null;
  /** The first visible line when paused. Rendering scrolls from here as needed to show the cursor. */
  readonly top: LogLineId | null;
  /** The value of `counts.added` when following was paused, used to count new lines. */
  readonly pausedAt: number;
  /** Columns scrolled to the right. */
  readonly scrollX: number;
  /** The search pattern as typed, or '' for no search. */
  readonly filter: string;
  /** Show only matching lines and their context. */
  readonly onlyMatches: boolean;
  /** The levels that are shown, or null for all. Lines without a level count as info. */
  readonly levels: readonly LogLevel[] | null;
  /** Lines marked with Space, to be saved or copied. */
  readonly marked: readonly LogLineId[];
  /** The result of the last key press, for the status line: `saved 1 204 lines to /tmp/…`. The next key clears it. */
  readonly message: string | null;
};

/** The log's layout in the last frame, for key handling. All its functions skip lines that are filtered out. */
export type LogLayout = {
  /** The visible lines, oldest first. */
  readonly ids: readonly LogLineId[];
  /** Moves `by` lines from `from` (default: the newest), stopping at either end. Returns null if no line is shown. */
  step(from: LogLineId | null, by: number): LogLineId | null;
  first(): LogLineId | null;
  /** Returns where the log buffer stores each line that passes the filter, oldest first. Valid until it changes. */
  slots(): Int32Array;
  last(): LogLineId | null;
  /** Returns the next search match in a direction, or null if there is none. */
  nextMatch(from: LogLineId | null, direction: 1 | -1): LogLineId | null;
  /** Returns the first line at or after a time (epoch ms). */
  at(ms: number): LogLineId | null;
  /** Returns the timestamp of a line (epoch ms). */
  ms(line: LogLineId): number | null;
};

/** A dialog above a log. `error` is the validation error for the typed text. */
export type LogDialogLayer =
  /** A checkbox menu. `changed` is true once the user has toggled an item; Enter then only closes the menu. */
  | { readonly kind: 'log-levels' | 'log-services'; readonly index: number; readonly changed: boolean }
  | { readonly kind: 'log-time' | 'log-save'; readonly typed: string; readonly error: string | null };
