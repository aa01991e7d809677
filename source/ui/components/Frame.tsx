import { Box } from 'ink';
import { type PropsWithChildren, use } from 'react';
import { drawFrame, type FrameOptions, frameInnerSize } from '../../text/box.ts';
import { paintLine, paintSelectedLine, type Spans, span } from '../../text/spans.ts';
import { sanitizeText } from '../../text/text.ts';
import { AreaContext, type AreaSize, FrameStyleContext, ThemeContext, useArea } from './Area.tsx';
import { MouseArea, type TargetLookup, toLayerTarget } from './MouseArea.tsx';
import { Rows } from './Rows.tsx';

type FrameProps = Pick<FrameOptions, 'title' | 'corner' | 'edge' | 'gutter'> & {
  /** A string is already painted to the width of `useFrameInside`. */
  readonly rows: readonly (Spans | string)[];
  readonly isSelected?: (row: number) => boolean;
  /** Returns the mouse target at a position within `rows`. If omitted, the frame ignores the mouse. */
  readonly targetAt?: TargetLookup;
};

/** The columns that the widest style of frame takes for its border and padding. */
export const maxFrameColumns = 4;

/** Returns the room inside a frame that fills the area. */
export function useFrameInside(): AreaSize {
  const { columns, lines } = useArea();
  return frameInnerSize(use(FrameStyleContext), columns, lines);
}

/** A titled border around dense rows, which fills its area. */
export function Frame({ rows, isSelected, targetAt, ...options }: FrameProps) {
  const area = useArea();
  const inside = useFrameInside();
  const { columns } = inside;
  const theme = use(ThemeContext);
  const leftBorderColumns = (area.columns - columns) / 2;
  const painted = rows.map((row, index) =>
    typeof row === 'string' ? row : (isSelected?.(index) ? paintSelectedLine : paintLine)(row, columns, theme),
  );
  const lines = drawFrame({ ...options, ...area, frame: use(FrameStyleContext) }, painted, theme);
  for (const [index, row] of rows.slice(0, inside.lines).entries())
    if (typeof row !== 'string' && row[0]?.isFlush) lines[index + 1] = paintLine(row, area.columns, theme);
  return (
    <MouseArea targetAt={(row, column) => targetAt?.(row - 1, column - leftBorderColumns) ?? null}>
      <Rows lines={lines} />
    </MouseArea>
  );
}

/** The same border around any Ink components. */
export function TextFrame({ children, ...options }: PropsWithChildren<Pick<FrameProps, 'title' | 'corner'>>) {
  const area = useArea();
  const frame = use(FrameStyleContext);
  const border = frame === 'boxed' ? 'round' : undefined;
  return (
    <MouseArea targetAt={() => toLayerTarget()}>
      <Rows lines={drawFrame({ ...options, ...area, frame }, [], use(ThemeContext)).slice(0, 1)} />
      <Box flexDirection="column" height={area.lines - 1} paddingX={1} borderStyle={border} borderTop={false}>
        <AreaContext value={useFrameInside()}>{children}</AreaContext>
      </Box>
    </MouseArea>
  );
}

/** Names the active filter in a frame's corner. */
export const filterSpans = (filter: string): Spans =>
  filter === '' ? [] : [span('filter ', 'faint'), span(`${sanitizeText(filter)} `, 'strong')];
