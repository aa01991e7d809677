import { clean, cut, widthOf, wrap } from './text.ts';
import type { Style, Theme } from './theme.ts';

/** A piece of a line with its meaning. Lines are made of spans, so that widths are counted without escape codes. */
export type Span = { readonly text: string; readonly style: Style; readonly link?: string };
export type Spans = readonly Span[];

export const span = (text: string, style: Style = 'plain'): Span => ({ text, style });

export const spansWidth = (spans: Spans): number => spans.reduce((sum, { text }) => sum + widthOf(text), 0);

/** Puts a separator between groups of spans, leaving out empty groups. */
export const joinSpans = (groups: readonly Spans[], separator: string): Spans =>
  groups
    .filter((group) => group.some(({ text }) => text !== ''))
    .flatMap((group, index) => (index === 0 ? group : [span(separator), ...group]));

/** A text behind a mark or a name, over as many lines of `columns` as it takes, the further ones under the first. */
export function hung(before: Spans, text: string, columns: number, style: Style = 'plain'): Spans[] {
  const indent = spansWidth(before);
  return wrap(clean(text, 2_000), columns - indent).map((line, index) => [
    ...(index === 0 ? before : [span(' '.repeat(indent))]),
    span(line, style),
  ]);
}

/** Spans painted in exactly `columns`: cut where they are too long, blank where too short. */
export function paintLine(spans: Spans, columns: number, theme: Theme): string {
  let line = '';
  let left = columns;
  // Neighbours of one style are painted together: every escape code is one more thing for Ink to take apart.
  let run = '';
  let runStyle: Style = 'plain';
  for (const { text, style, link } of spans) {
    if (left <= 0) break;
    const fitted = cut(text, left);
    left -= widthOf(fitted);
    if (style !== runStyle) {
      line += run === '' ? '' : theme.paint[runStyle](run);
      run = '';
      runStyle = style;
    }
    run += link === undefined ? fitted : theme.link(fitted, link);
    if (fitted !== text) break;
  }
  return line + (run === '' ? '' : theme.paint[runStyle](run)) + ' '.repeat(Math.max(0, left));
}

/** The same without its styles, inverted: the row of the selection. */
export function paintPicked(spans: Spans, columns: number, theme: Theme): string {
  const whole = { ...spans.find(({ link }) => link !== undefined), ...span(spans.map(({ text }) => text).join('')) };
  return theme.paint.picked(paintLine([whole], columns, theme));
}

/** A left and a right part of one line; where both don't fit, the right one is left out. */
export function paintEnds(left: Spans, right: Spans, columns: number, theme: Theme): string {
  const room = columns - spansWidth(left) - spansWidth(right);
  if (room < 1) return paintLine(left, columns, theme);
  return paintLine([...left, span(' '.repeat(room)), ...right], columns, theme);
}
