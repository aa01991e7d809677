import { plural } from '../../base/format.ts';
import type { Spans } from '../../text/spans.ts';
import { hangingIndentSpans, paintLeftAndRight, paintLine, paintSelectedLine, span } from '../../text/spans.ts';
import type { Theme } from '../../text/theme.ts';

/** A panel at the bottom of the screen: its lines, and the sizes that the reducer needs for scrolling. */
export type Panel = {
  readonly lines: readonly string[];
  readonly lineCount: number;
  readonly page: number;
  readonly choiceAt: (line: number) => number | null;
};

/** `choice` is the index of the choice on this line, if the line is selectable. */
export type PanelLine = { readonly spans: Spans; readonly isSelected?: boolean; readonly choice?: number };

type Canvas = { readonly columns: number; readonly theme: Theme };

type Content = {
  readonly title: Spans;
  /** The body, which scrolls if it does not fit. */
  readonly text: readonly PanelLine[];
  /** Index of the first body line to show, or null to show the end. */
  readonly top: number | null;
  /** Lines that stay visible below the body at any height, such as a prompt or a result. */
  readonly footer: readonly PanelLine[];
};

/** Draws the title, body and footer in at most `maxLines` lines. A body that does not fit is shown from `top`. */
export function drawPanel(content: Content, { columns, theme }: Canvas, maxLines: number): Panel {
  const { title, text, top, footer } = content;
  const inner = columns - 4;
  // The number of body lines that fit. The rule and the title take the first two lines of the panel.
  const page = Math.max(1, maxLines - 2 - footer.length);
  const maxTop = Math.max(0, text.length - page);
  const from = Math.min(top ?? maxTop, maxTop);
  const overflow = text.length - page;

  // Separate the footer from the body with a blank line if there is room.
  const gap: readonly PanelLine[] = footer.length > 0 && text.length > 0 && overflow < 0 ? [{ spans: [] }] : [];
  const shown = [...text.slice(from, from + page), ...gap, ...footer].slice(-Math.max(1, maxLines - 2));
  const scrollHint = from === maxTop ? `${plural(from, 'line')} above` : `${plural(maxTop - from, 'more line')}: PgDn`;
  const corner = overflow > 0 ? [span(scrollHint, 'faint')] : [];
  const paint = ({ spans, isSelected }: PanelLine) => (isSelected ? paintSelectedLine : paintLine)(spans, inner, theme);

  return {
    lines: [
      theme.paint.faint('─'.repeat(columns)),
      `  ${paintLeftAndRight(title, corner, inner, theme)}  `,
      ...shown.map((line) => `  ${paint(line)}  `),
    ],
    lineCount: text.length,
    page,
    choiceAt: (line) => shown[line - 2]?.choice ?? null,
  };
}

/** Wraps text into panel lines, with a leading mark and a hanging indent. */
export const bulletedPanelLines = (mark: Spans, text: string, columns: number): readonly PanelLine[] =>
  hangingIndentSpans([...mark, span(' ')], text, columns).map((spans) => ({ spans }));
