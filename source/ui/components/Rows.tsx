import { Box, Text } from 'ink';
import { memo, use } from 'react';
import { paintLine, type Spans } from '../../text/spans.ts';
import { ThemeContext, useArea } from './Area.tsx';
import { InkDrawsRowsContext, rowsByBox } from './Canvas.tsx';

/**
 * Draws tables, graphs and log lines quickly. Each line must already be padded to the box's width. Ink only lays out an
 * empty box, and `Canvas` inserts the lines into Ink's output. Ink draws them itself, as `<Text>`, if they overlap
 * something, are cut at a side, share a frame with a box that has a background colour, or if there is no `RowWriter`, as
 * with a screen reader. Avoid those layouts: while any `<Text>` is shown, a frame costs several times as much.
 */
export const Rows = memo(
  function Rows({ lines }: { readonly lines: readonly string[] }) {
    const encoded = lines.map(use(ThemeContext).encode);
    return (
      <Box ref={(box) => void (box && rowsByBox.set(box, encoded))} height={lines.length} flexShrink={0}>
        {use(InkDrawsRowsContext) && <Text>{encoded.map((line) => line.trimEnd()).join('\n')}</Text>}
      </Box>
    );
  },
  (before, { lines }) => before.lines.length === lines.length && lines.every((line, row) => line === before.lines[row]),
);

/** Lines outside any frame, such as the header. Each has a margin of one column on both sides. */
export function StatusLines({ lines }: { readonly lines: readonly Spans[] }) {
  const { columns } = useArea();
  const theme = use(ThemeContext);
  return <Rows lines={lines.map((line) => ` ${paintLine(line, columns - 2, theme)} `)} />;
}
