import { harmless } from '../../logs/harmless.ts';
import { sourceName } from '../../logs/source-names.ts';
import type { Level, LogBuffer, Source } from '../../logs/types.ts';
import { columnsIn, within } from '../../text/cells.ts';
import { hueOf } from '../../text/service-hues.ts';
import { paintLine, type Span, type Spans, span } from '../../text/spans.ts';
import { clean, cut, fill, widthOf } from '../../text/text.ts';
import type { Style, Theme } from '../../text/theme.ts';
import type { Painter } from './log-painter.ts';
import type { Stamps } from './log-stamp.ts';

/** The columns before a line's text: mark, time, service and level, including the spaces between them. */
export type Gutter = {
  readonly columns: number;
  readonly stamps: Stamps;
  /** Width of the service column; 0 if it is hidden. */
  readonly service: number;
  readonly nameOf: (source: number) => string;
  /** Returns a service's colour. A single service gets none, which saves a tenth of the output bytes under heavy logging. */
  readonly hueOf: (name: string) => Style;
};

/** Truncates a long replica name but keeps its trailing number, the only part that distinguishes it. */
function gutterName(source: Source, columns: number): string {
  const name = clean(sourceName(source));
  const number = source.replica === undefined ? undefined : /[-_.]\d+$/.exec(name)?.[0];
  return number === undefined ? name : cut(name.slice(0, -number.length), columns - number.length) + number;
}

/** Builds the gutter for these sources. The service column fits their names, up to a limit. */
export function gutterFor(sources: readonly Source[], stamps: Stamps, columns: number): Gutter {
  const most = columns >= 100 ? 16 : columns >= 76 ? 11 : 9;
  const names = new Map(sources.map((source) => [source.index, gutterName(source, most)]));
  const alone = new Set(names.values()).size <= 1;
  const widest = Math.max(0, ...[...names.values()].map(widthOf));
  const service = alone && columns < 100 ? 0 : Math.min(most, widest);
  const blanks = (stamps.columns > 0 ? 1 : 0) + (service > 0 ? 1 : 0);
  return {
    columns: 1 + stamps.columns + service + blanks + 2,
    stamps,
    service,
    nameOf: (source) => names.get(source) ?? '?',
    hueOf: alone ? () => 'plain' : hueOf,
  };
}

/** Levels are shown as letters so that colour is never the only cue. Levels below warning have no letter. */
const levelLetters: Readonly<Partial<Record<Level, Span>>> = {
  warning: span('W', 'warning'),
  error: span('E', 'bad'),
  fatal: span('F', 'bad'),
};

export type LineFlags = {
  readonly marked: boolean;
  /** The line matches the search. */
  readonly hit: boolean;
  readonly cursor: boolean;
  /** The line is shown only as context for a nearby match. */
  readonly context: boolean;
};

/** Renders a log line as rows, each exactly as wide as the gutter plus the painter's columns. */
export function lineRows(
  slot: number,
  flags: LineFlags,
  { buffer, gutter, painter, theme, columns }: LineParts,
): readonly string[] {
  if (buffer.kind(slot) === 'note') return [noteRow(slot, flags, { buffer, gutter, painter, theme, columns })];
  const before = gutterSpans(slot, flags, buffer, gutter);
  const blank: Spans = [span(' '.repeat(gutter.columns))];
  const level = buffer.level(slot);
  const base: Style = flags.context || level === 'debug' ? 'faint' : 'plain';
  const texts = flags.cursor ? painter.picked(slot) : painter.rows(slot, base);
  return texts.map((text, index) => {
    const spans = index === 0 ? before : blank;
    if (!flags.cursor) return paintLine(spans, gutter.columns, theme) + text;
    const written = spans.map((part) => part.text).join('');
    return theme.paint.picked(written + ' '.repeat(Math.max(0, gutter.columns - widthOf(written)))) + text;
  });
}

export type LineParts = {
  readonly buffer: LogBuffer;
  readonly gutter: Gutter;
  readonly painter: Painter;
  readonly theme: Theme;
  /** Width of the whole row. */
  readonly columns: number;
};

const markSpan = ({ marked, hit }: LineFlags): Span =>
  marked ? span('*', 'strong') : hit ? span('›', 'strong') : span(' ');

function gutterSpans(slot: number, flags: LineFlags, buffer: LogBuffer, gutter: Gutter): Spans {
  const { stamps, service, nameOf } = gutter;
  const name = nameOf(buffer.source(slot));
  const continues = buffer.continues(slot);
  const letter = continues ? undefined : levelLetters[buffer.level(slot) ?? 'info'];
  return [
    markSpan(flags),
    ...(stamps.columns > 0 ? [span(`${stamps.of(slot)} `, 'faint')] : []),
    // In a multi-line entry, only the first line gets the service's colour.
    ...(service > 0 ? [span(fill(name, service), continues ? 'faint' : gutter.hueOf(name)), span(' ')] : []),
    letter ?? span(' '),
    span(' '),
  ];
}

/** Draws a note added by paws-top as a horizontal rule: `redis1 ── restarted ────`. User markers have no service. */
function noteRow(slot: number, flags: LineFlags, { buffer, gutter, theme, columns }: LineParts): string {
  const { stamps, service, nameOf } = gutter;
  const stamp = stamps.columns > 0 ? `${stamps.of(slot)} ` : '';
  const source = buffer.source(slot);
  const name = source >= 0 && service > 0 ? nameOf(source) : '';
  const before = name === '' ? 0 : service + 1;
  const said = harmless(buffer.bytes(slot).toString('utf8', 0, 400));
  const room = columns - 1 - stamp.length - before - 4;
  const text = said.slice(0, within(said, 0, room).to);
  const rule = '─'.repeat(Math.max(0, room - columnsIn(text)));
  const spans: Spans = [
    markSpan(flags),
    span(stamp, 'faint'),
    ...(name === '' ? [] : [span(fill(name, service), gutter.hueOf(name)), span(' ')]),
    span('── ', 'faint'),
    span(text, 'strong'),
    span(` ${rule}`, 'faint'),
  ];
  if (!flags.cursor) return paintLine(spans, columns, theme);
  return theme.paint.picked(paintLine([span(spans.map((part) => part.text).join(''))], columns, theme));
}
