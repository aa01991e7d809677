import type { EntrySelector, FieldValue, LogLevel, LogLineId } from '../../logs/types.ts';
import type { Style } from '../../text/theme.ts';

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
  /** The request or the field's value that is shown alone, in place of the levels, the mutes and `onlyMatches`. */
  readonly focus: LogFocus | null;
  /** Entries marked with Space, to be saved or copied. */
  readonly marked: readonly LogLineId[];
  /** The result of the last key press, for the status line: `saved 1 204 lines to /tmp/…`. The next key clears it. */
  readonly message: string | null;
};

/** `from` is the entry in which the selector was chosen. The cursor returns to it. */
export type LogFocus = { readonly selector: EntrySelector; readonly from: LogLineId };

/** An entry, opened above the log. It holds a copy, because the buffer may evict the entry. */
export type LogEntryLayer = {
  readonly kind: 'log-entry';
  readonly entry: OpenedEntry;
  /** The selected row. */
  readonly index: number;
};

export type OpenedEntry = {
  readonly id: LogLineId;
  readonly source: number;
  /** The service, the time and the level. */
  readonly title: readonly string[];
  readonly lines: readonly EntryLine[];
  readonly requestIds: readonly string[];
};

/** A line of an opened entry, before it is wrapped. `value` is what it lets the user show alone or mute. */
export type EntryLine = {
  readonly label: string;
  readonly text: string;
  readonly style: Style;
  readonly value?: FieldValue;
};

/** The log's layout in the last frame, for key handling. All its functions skip lines that are filtered out. */
export type LogLayout = {
  /** The visible lines, oldest first. */
  readonly ids: readonly LogLineId[];
  /** Moves `by` lines from `from` (default: the newest), stopping at either end. Returns null if no line is shown. */
  step(from: LogLineId | null, by: number): LogLineId | null;
  first(): LogLineId | null;
  /** Returns where the log buffer stores each line of the entries that pass the filter, oldest first. Valid until it changes. */
  slots(): Int32Array;
  last(): LogLineId | null;
  /** Returns the next search match in a direction, or null if there is none. */
  nextMatch(from: LogLineId | null, direction: 1 | -1): LogLineId | null;
  /** Returns the next error in a direction, or null if there is none. From null, the newest is the next older one. */
  nextError(from: LogLineId | null, direction: 1 | -1): LogLineId | null;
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
