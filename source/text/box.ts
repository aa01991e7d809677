import { paintLine, type Spans, span, spansWidth } from './spans.ts';
import type { Style, Theme } from './theme.ts';

/** A pane's border: `boxed` if there is room, or `ruled` (only a title line) if lines are scarce. */
export type FrameStyle = 'boxed' | 'ruled';

export type FrameOptions = {
  readonly frame: FrameStyle;
  readonly columns: number;
  readonly lines: number;
  /** The style of the border. */
  readonly edge?: Style;
  readonly title: Spans;
  readonly corner: Spans;
  readonly gutter?: readonly string[];
};

export const frameInnerSize = (frame: FrameStyle, columns: number, lines: number) =>
  frame === 'boxed'
    ? { columns: columns - 4, lines: Math.max(0, lines - 2) }
    : { columns: columns - 2, lines: Math.max(0, lines - 1) };

/**
 * Renders a pane as exactly `lines` lines, with `title` at the top left and `corner` at the top right. Content lines
 * must be painted to the exact width from `frameInnerSize`. `gutter` optionally gives the one character before each line.
 */
export function drawFrame(options: FrameOptions, content: readonly string[], theme: Theme): string[] {
  const { frame, columns, lines } = options;
  const edge = theme.paint[options.edge ?? 'plain'];
  const inside = frameInnerSize(frame, columns, lines);
  const blank = ' '.repeat(Math.max(0, inside.columns));
  const rows = Array.from({ length: inside.lines }, (_, index) => content[index] ?? blank);
  const gutterAt = (index: number) => options.gutter?.[index] ?? ' ';
  if (frame === 'ruled') {
    return [topLine(options, ' ', ' ', theme), ...rows.map((row, index) => `${gutterAt(index)}${row} `)];
  }

  const side = edge('│');
  return [
    topLine(options, '╭', '╮', theme),
    ...rows.map((row, index) => `${side}${gutterAt(index)}${row} ${side}`),
    edge(`╰${'─'.repeat(columns - 2)}╯`),
  ];
}

function topLine(options: FrameOptions, left: string, right: string, theme: Theme): string {
  const { columns, title, corner } = options;
  const edge = theme.paint[options.edge ?? 'plain'];
  const room = columns - 2;
  const paddedCorner = corner.length > 0 ? [span(' '), ...corner, span(' ')] : [];
  // If space is short, truncate the title rather than the corner text, and keep one border character between them.
  const cornerRoom = Math.max(0, Math.min(spansWidth(paddedCorner), room - 1));
  const titleRoom = Math.max(0, Math.min(spansWidth(title) + 1, room - cornerRoom - 1));
  const rule = edge('─'.repeat(Math.max(0, room - titleRoom - cornerRoom)));
  return (
    edge(left) + paintLine(title, titleRoom, theme) + rule + paintLine(paddedCorner, cornerRoom, theme) + edge(right)
  );
}
