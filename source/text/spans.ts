import { sanitizeText, truncateEnd, widthOf, wrapText } from './text.ts';
import type { Style, Theme } from './theme.ts';

/** A piece of text with a semantic style. Lines are built from spans so that widths can be measured without escape codes. */
export type TextSpan = {
  readonly text: string;
  readonly style: Style;
  readonly link?: string;
  /** In a line's first span: the line begins in the terminal's first column, and has no border on either side. */
  readonly isFlush?: true;
};
export type Spans = readonly TextSpan[];

export const span = (text: string, style: Style = 'plain'): TextSpan => ({ text, style });

export const spansWidth = (spans: Spans): number => spans.reduce((sum, { text }) => sum + widthOf(text), 0);

export const areSpansEqual = (a: Spans, b: Spans): boolean =>
  a.length === b.length &&
  a.every(
    ({ text, style, link }, index) => b[index]?.text === text && b[index].style === style && b[index].link === link,
  );

/** Puts a separator between groups of spans, leaving out empty groups. */
export const joinSpans = (groups: readonly Spans[], separator: string): Spans =>
  groups
    .filter((group) => group.some(({ text }) => text !== ''))
    .flatMap((group, index) => (index === 0 ? group : [span(separator), ...group]));

/** Builds a title such as `Drill ── patroni-leader-kill`, with the first part in bold. */
export const titleSpans = (...[name = '', ...details]: readonly string[]): Spans => [
  span(sanitizeText(name), 'strong'),
  ...details.flatMap((text) => [span(' ── ', 'faint'), span(sanitizeText(text))]),
];

/** Wraps text to `columns` after a prefix such as a mark or a name, with a hanging indent. */
export function hangingIndentSpans(before: Spans, text: string, columns: number, style: Style = 'plain'): Spans[] {
  const indent = spansWidth(before);
  return wrapText(sanitizeText(text, 2_000), columns - indent).map((line, index) => [
    ...(index === 0 ? before : [span(' '.repeat(indent))]),
    span(line, style),
  ]);
}

/** The columns between the terminal's edge and the text of a page or a dialog. */
export const flushMargin = 2;

/** Wraps each text beside a faint label, which is shown once. */
export const labelledLines = (
  label: string,
  texts: readonly string[],
  columns: number,
  style?: Style,
  wrap = hangingIndentSpans,
): Spans[] =>
  texts.flatMap((text, index) =>
    wrap([span(index === 0 ? label : ' '.repeat(widthOf(label)), 'faint')], text, columns, style),
  );

/** Truncates or pads spans to exactly `columns` columns. */
export function fitSpans(spans: Spans, columns: number): Spans {
  const fitted: TextSpan[] = [];
  let remaining = columns;
  for (const part of spans) {
    const text = truncateEnd(part.text, remaining);
    fitted.push({ ...part, text });
    remaining -= widthOf(text);
    if (text !== part.text) break;
  }
  return [...fitted, span(' '.repeat(remaining))];
}

/** Renders spans to exactly `columns` columns, truncating or padding as needed. */
export function paintLine(spans: Spans, columns: number, theme: Theme): string {
  let line = '';
  let remaining = columns;
  // Merge adjacent spans of the same style, which saves escape codes.
  let run = '';
  let runStyle: Style = 'plain';

  for (const { text, style, link } of spans) {
    if (remaining <= 0) break;

    const fitted = truncateEnd(text, remaining);
    remaining -= widthOf(fitted);
    if (style !== runStyle) {
      line += run === '' ? '' : theme.paint[runStyle](run);
      run = '';
      runStyle = style;
    }

    run += link === undefined ? fitted : theme.link(fitted, link);
    if (fitted !== text) break;
  }
  return line + (run === '' ? '' : theme.paint[runStyle](run)) + ' '.repeat(Math.max(0, remaining));
}

/** Renders the selected row: like `paintLine`, but in inverse video. Only a failure keeps its style. */
export function paintSelectedLine(spans: Spans, columns: number, theme: Theme): string {
  const isUniform = spans.every(({ link, style }) => link === undefined && style !== 'bad');
  const restyled: Spans = isUniform
    ? [span(spans.map(({ text }) => text).join(''))]
    : spans.map((part) => (part.style === 'bad' ? part : { ...part, style: 'plain' }));
  return theme.paint.inverse(paintLine(restyled, columns, theme));
}

/** Joins a left-aligned and a right-aligned part. The right part is dropped if both do not fit. */
export function alignLeftAndRight(left: Spans, right: Spans, columns: number): Spans {
  const room = columns - spansWidth(left) - spansWidth(right);
  return room < 1 ? left : [...left, span(' '.repeat(room)), ...right];
}
