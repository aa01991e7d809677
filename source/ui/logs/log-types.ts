import type { LogLevel, LogLineId, LogPipeline } from '../../logs/types.ts';
import type { Menu } from '../frame/menu.ts';
import type { AreaSize, RenderedScreen, ScreenModel } from '../frame/screen.ts';
import type { LogDialogLayer } from '../layers.ts';
import type { simpleLogIntents } from './feature.ts';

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
  /** Returns the slots of all lines that pass the filter, oldest first. They are valid until the buffer changes. */
  slots(): Int32Array;
  last(): LogLineId | null;
  /** Returns the next search match in a direction, or null if there is none. */
  nextMatch(from: LogLineId | null, direction: 1 | -1): LogLineId | null;
  /** Returns the first line at or after a time (epoch ms). */
  at(ms: number): LogLineId | null;
  /** Returns the timestamp of a line (epoch ms). */
  ms(line: LogLineId): number | null;
};

/** The log data and the functions that draw it. It is loaded when the first log is opened. */
export type LogsModel = {
  readonly logs: LogPipeline;
  readonly screen: (layer: LogLayer, model: ScreenModel, body: AreaSize) => RenderedScreen;
  readonly menu: (layer: LogFilterMenuLayer, model: ScreenModel, room: number) => Menu;
};

export type LogIntent =
  /** Go to the next (1) or previous (-1) match, show more or less context, or scroll right or left. */
  | { readonly ui: 'log-hit' | 'log-context' | 'log-shift'; readonly by: 1 | -1 }
  | { readonly ui: (typeof simpleLogIntents)[number] };
