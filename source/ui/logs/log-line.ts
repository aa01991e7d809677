import { sanitizeForTerminal } from '../../logs/sanitize.ts';
import { logSourceName } from '../../logs/source-names.ts';
import type { LogBuffer, LogSource } from '../../logs/types.ts';
import type { StackView } from '../../model/view.ts';
import { chooseServiceColour } from '../../systems/contract/pane.ts';
import { paintLine, paintSelectedLine, type Spans, span, type TextSpan } from '../../text/spans.ts';
import {
  codePointsWidth,
  fitToColumns,
  padToWidth,
  sanitizeText,
  shortenSimilarNames,
  widthOf,
} from '../../text/text.ts';
import type { Style, Theme } from '../../text/theme.ts';
import { levelLetters } from './level-letters.ts';
import type { LogPainter } from './log-painter.ts';
import type { TimestampFormatter } from './log-timestamp.ts';

/** The columns before a line's text: mark, time, service and level, including the spaces between them. */
export type LogGutter = {
  readonly columns: number;
  readonly timestamps: TimestampFormatter;
  /** Width of the service column; 0 if it is hidden. */
  readonly service: number;
  readonly nameOf: (source: number) => string;
  /** Returns a service's colour. If only one service is shown, it is not coloured, which reduces the output by 10 %. */
  readonly colourOf: (source: number) => Style;
};

function maxServiceColumns(screenColumns: number): number {
  if (screenColumns >= 100) return 16;
  return screenColumns >= 76 ? 11 : 9;
}

/** Builds the gutter for these sources. The service column fits their names, up to a limit. */
export function createLogGutter(
  sources: readonly LogSource[],
  timestamps: TimestampFormatter,
  columns: number,
  view: StackView | null,
): LogGutter {
  const maxColumns = maxServiceColumns(columns);
  const names = new Map(sources.map((source) => [source.index, sanitizeText(logSourceName(source))]));
  const shortNames = shortenSimilarNames([...names.values()], maxColumns);
  for (const [index, name] of names) names.set(index, shortNames.get(name) ?? name);
  const colours = new Map(sources.map((source) => [source.index, chooseServiceColour(logSourceName(source), view)]));
  const isSingleService = new Set(names.values()).size <= 1;
  const widest = Math.max(0, ...[...names.values()].map(widthOf));
  const service = isSingleService && columns < 100 ? 0 : Math.min(maxColumns, widest);
  const blanks = (timestamps.columns > 0 ? 1 : 0) + (service > 0 ? 1 : 0);

  return {
    // The mark takes one column, and the level's letter and its space take two.
    columns: 1 + timestamps.columns + service + blanks + 2,
    timestamps,
    service,
    nameOf: (source) => names.get(source) ?? '?',
    colourOf: (source) => (isSingleService ? 'plain' : (colours.get(source) ?? 'plain')),
  };
}

export type LogLineFlags = {
  readonly marked: boolean;
  /** The line matches the search. */
  readonly hit: boolean;
  readonly cursor: boolean;
  /** The line is shown only as context for a nearby match. */
  readonly context: boolean;
};

/** Renders the line at the buffer's `slot` as rows, each as wide as the gutter plus the painter's columns. */
export function drawLogLine(slot: number, flags: LogLineFlags, context: LogLineContext): readonly string[] {
  const { buffer, gutter, painter, theme } = context;
  if (buffer.kind(slot) === 'note') return [noteRow(slot, flags, context)];

  const firstGutter = gutterSpans(slot, flags, buffer, gutter);
  const blankGutter: Spans = [span(' '.repeat(gutter.columns))];
  const level = buffer.level(slot);
  const base: Style = flags.context || level === 'debug' ? 'faint' : 'plain';
  const texts = flags.cursor ? painter.selectedRows(slot) : painter.rows(slot, base);

  return texts.map((text, index) => {
    const spans = index === 0 ? firstGutter : blankGutter;
    return (flags.cursor ? paintSelectedLine : paintLine)(spans, gutter.columns, theme) + text;
  });
}

export type LogLineContext = {
  readonly buffer: LogBuffer;
  readonly gutter: LogGutter;
  readonly painter: LogPainter;
  readonly theme: Theme;
  /** Width of the whole row. */
  readonly columns: number;
};

function markSpan({ marked, hit }: LogLineFlags): TextSpan {
  if (marked) return span('*', 'strong');
  return hit ? span('›', 'strong') : span(' ');
}

function gutterSpans(slot: number, flags: LogLineFlags, buffer: LogBuffer, gutter: LogGutter): Spans {
  const { timestamps, service, nameOf } = gutter;
  const source = buffer.source(slot);
  const name = nameOf(source);
  const continues = buffer.head(slot) !== slot;
  const letter = continues ? undefined : levelLetters[buffer.level(slot) ?? 'info'];

  return [
    markSpan(flags),
    ...(timestamps.columns > 0 ? [span(`${timestamps.of(slot)} `, 'faint')] : []),
    // In a multi-line entry, only the first line gets the service's colour.
    ...(service > 0 ? [span(padToWidth(name, service), continues ? 'faint' : gutter.colourOf(source)), span(' ')] : []),
    letter ?? span(' '),
    span(' '),
  ];
}

/** Draws a note added by paws-top as a horizontal rule: `redis1 ── restarted ────`. User markers have no service. */
function noteRow(slot: number, flags: LogLineFlags, { buffer, gutter, theme, columns }: LogLineContext): string {
  const { timestamps, service, nameOf } = gutter;
  const stamp = timestamps.columns > 0 ? `${timestamps.of(slot)} ` : '';
  const source = buffer.source(slot);
  const name = source >= 0 && service > 0 ? nameOf(source) : '';
  const nameWidth = name === '' ? 0 : service + 1;
  const noteText = sanitizeForTerminal(buffer.bytes(slot).toString('utf8', 0, 400));
  // The mark takes one column. The dashes and spaces around the text take four.
  const width = columns - 1 - stamp.length - nameWidth - 4;
  const text = noteText.slice(0, fitToColumns(noteText, 0, width).to);
  const rule = '─'.repeat(Math.max(0, width - codePointsWidth(text)));
  const spans: Spans = [
    markSpan(flags),
    span(stamp, 'faint'),
    ...(name === '' ? [] : [span(padToWidth(name, service), gutter.colourOf(source)), span(' ')]),
    span('── ', 'faint'),
    span(text, 'strong'),
    span(` ${rule}`, 'faint'),
  ];
  return (flags.cursor ? paintSelectedLine : paintLine)(spans, columns, theme);
}
